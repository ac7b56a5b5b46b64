// Routes a list query either to this thread or, if the cluster is large, to the read replica's thread.
import type { Chunks } from "../../contract/codec/composer.ts";
import { parseAddress } from "../../kernel/address.ts";
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import type { BaseContext } from "../base-context.ts";
import { READ_REPLICA_OBJECTS_MIN } from "../limits.ts";
import type { Feed, ListRequest, OwnMasterInfo, ReadReplica } from "../types.ts";
import type { BuildResult } from "./build-queue.ts";
import type { ViewFilter } from "./filter-list.ts";
import type { Freshness } from "./follower-reads.ts";
import type { LeaderCommit } from "./leader-commit.ts";
import { Lists } from "./lists.ts";
import type { ListQuery } from "./queries.ts";

const CONFIRMED = Promise.resolve(true);
/** Streams whose heartbeats fall within this interval share one request to the leader. */
const CATCH_UP_CHECK_AGE_MS = 1_000;

/** Per-request options for a list query. */
export interface ReadOptions {
  /** Null if the client may view everything. */
  readonly filter: ViewFilter | null;
  /** The maximum age of a follower read in milliseconds, or null if the leader must respond. */
  readonly ageMsMax: number | null;
  /** Whether a long response is compressed. */
  readonly wantsCompressed: boolean;
}

/** A subscription to the events that follow the response. */
export interface FollowUp {
  readonly feed: Feed;
  /** Called if this thread builds the response instead of the replica. The feed then receives nothing. */
  onLocalBuild(): void;
}

export class Reads {
  readonly #context: BaseContext;
  readonly #reader: ReadReplica | null;
  readonly #commit: LeaderCommit;
  readonly #lists: Lists;
  readonly #options: ReadOptions;
  #isFiltered = false;
  #freshness: Freshness | null = null;

  /** @param reader null if there is no read replica */
  constructor(
    context: BaseContext,
    reader: ReadReplica | null,
    commit: LeaderCommit,
    lists: Lists = new Lists(context),
    options: ReadOptions = { filter: null, ageMsMax: null, wantsCompressed: false },
  ) {
    this.#context = context;
    this.#reader = reader;
    this.#commit = commit;
    this.#lists = lists;
    this.#options = options;
  }

  /** Returns a copy for one request. */
  withOptions(options: ReadOptions): Reads {
    return new Reads(this.#context, this.#reader, this.#commit, this.#lists, options);
  }

  /** Whether the last response is already filtered for its client. */
  get isFiltered(): boolean {
    return this.#isFiltered;
  }

  /** The freshness of the last response to `?from=here`, otherwise null. */
  get freshness(): Freshness | null {
    return this.#freshness;
  }

  get allowsFollowerRead(): boolean {
    return this.#options.ageMsMax !== null;
  }

  /** Returns null if this master is not the leader and cannot serve a follower read. */
  async query(query: ListQuery, followUp?: FollowUp): Promise<BuildResult<Chunks> | null> {
    const { master, limits, isLeading } = this.#context;
    const feed = followUp?.feed;
    if (this.allowsFollowerRead && !isLeading()) return await this.#queryAsFollower(query, feed);
    if (this.allowsFollowerRead) this.#freshness = { index: master.status().commitIndex, ageMs: 0 };
    const objectsMin = limits.readReplicaObjectsMin ?? READ_REPLICA_OBJECTS_MIN;
    if (
      this.#reader !== null &&
      (feed?.survivesFailover === true || isLong(query, master.state(), objectsMin))
    ) {
      if (!(await master.confirmRead())) return null;
      // Every write acknowledged before the request is now committed, and the replica waits until it has applied them.
      const result = await this.#queryReplica(query, master.status().commitIndex, null, feed);
      if (result !== null) return result;
    }
    followUp?.onLocalBuild();
    return await this.#lists.query(query);
  }

  /**
   * Whether this master is the leader, or can still reach the leader and has reached the commit index from the previous
   * check.
   */
  async isCaughtUp(): Promise<boolean> {
    const { master, isLeading } = this.#context;
    if (isLeading()) return true;
    const before = this.#freshness?.index ?? 0;
    return (
      (await this.#leaderCommitIndex(CATCH_UP_CHECK_AGE_MS)) !== null && master.status().commitIndex >= before
    );
  }

  /** Aborts all builds and clears the caches after this master loses leadership. */
  close(): void {
    this.#lists.close();
  }

  async #queryAsFollower(query: ListQuery, feed?: Feed): Promise<BuildResult<Chunks> | null> {
    const committed = await this.#leaderCommitIndex(this.#options.ageMsMax ?? 0);
    const leader = this.#leader();
    if (committed === null || leader === null) return null;
    return await this.#queryReplica(query, committed, leader, feed);
  }

  /** Returns the leader's commit index, or null if it does not respond. */
  async #leaderCommitIndex(ageMsMax: number): Promise<LogIndex | null> {
    const requestedAt = this.#context.clock.monotonicMs();
    const committed = await this.#commit.commitIndexWithin(ageMsMax);
    if (committed === null) return null;
    this.#freshness = { index: committed.index, ageMs: Math.max(0, requestedAt - committed.requestedAt) };
    return asIndex(committed.index);
  }

  async #queryReplica(
    query: ListQuery,
    asOf: LogIndex,
    leader: ListRequest["leader"],
    feed?: Feed,
  ): Promise<BuildResult<Chunks> | null> {
    const { filter, wantsCompressed } = this.#options;
    const request = { query, asOf, self: this.#ownInfo(), filter, leader, wantsCompressed };
    const result = (await this.#reader?.list(request, feed)) ?? null;
    if (result === null) return null;
    this.#isFiltered = filter !== null;
    return { value: result, confirmed: CONFIRMED };
  }

  #ownInfo(): OwnMasterInfo {
    const { startedAt, flags } = this.#context;
    const { dns: _dns, masters: _masters, ...advertised } = this.#context.advertised();
    return { advertised, startedAt, flags };
  }

  /** Returns the leader's details as far as a follower knows them. */
  #leader(): ListRequest["leader"] {
    const { master, memberApiAddress, advertised } = this.#context;
    const { leader: id } = master.status();
    const address = id === null ? null : memberApiAddress(id);
    const parsed = address === null ? null : parseAddress(address, null);
    if (id === null || parsed?.ok !== true) return null;
    const { leader } = master.state();
    const domain = leader?.memberId === id ? leader.domain : undefined;
    const { version } = advertised();
    return { id, ...parsed.value, version, ...(domain === undefined ? {} : { domain }) };
  }
}

/** The services poll the agents' totals, which would otherwise keep a replica running on every leader. */
function isLong(query: ListQuery, state: ClusterState, objectsMin: number): boolean {
  const growsWithTasks = query.kind !== "agent-totals" && (query.kind !== "slaves" || query.id === null);
  return growsWithTasks ? hasAtLeastObjects(state, objectsMin) : state.agents.size >= objectsMin;
}

/** Whether the cluster has at least `count` agents and tasks in total. */
export function hasAtLeastObjects(
  { agents, frameworks, completedFrameworks }: ClusterState,
  count: number,
): boolean {
  let objects = agents.size;
  for (const all of [frameworks, completedFrameworks]) {
    for (const { tasks, unreachableTasks, completedTasks } of all.values()) {
      if (objects >= count) return true;
      objects += tasks.size + unreachableTasks.size + completedTasks.length;
    }
  }
  return objects >= count;
}
