// Routes a list query either to this thread or, if the cluster is large, to the read replica's thread.
import type { Pieces } from "../../contract/composed.ts";
import { readAddress } from "../../kernel/address.ts";
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import type { ApiBasics } from "../basics.ts";
import { LISTS_ELSEWHERE_OBJECTS_MIN } from "../limits.ts";
import type { AskedList, Feed, ListReader, OwnFacts } from "../types.ts";
import type { Built } from "./answers.ts";
import type { Standing } from "./from-here.ts";
import type { LeaderCommit } from "./leader-commit.ts";
import { Lists } from "./lists.ts";
import type { ListQuestion } from "./questions.ts";
import type { Eyes } from "./seen.ts";

const CONFIRMED = Promise.resolve(true);
/** Streams whose heartbeats fall within this interval share one request to the leader. */
const KEEPS_UP_AGE_MS = 1_000;

/** Per-request options for a list query. */
export interface Manner {
  /** Null if the client may view everything. */
  readonly eyes: Eyes | null;
  /** The maximum age of a follower read in milliseconds, or null if the leader must respond. */
  readonly ageMsMax: number | null;
  /** Whether a long response is compressed. */
  readonly isPacked: boolean;
}

/** A subscription to the events that follow the response. */
export interface Sequel {
  readonly feed: Feed;
  /** Called if this thread builds the response instead of the replica. The feed then receives nothing. */
  instead(): void;
}

export class Reads {
  readonly #context: ApiBasics;
  readonly #reader: ListReader | null;
  readonly #commit: LeaderCommit;
  readonly #lists: Lists;
  readonly #manner: Manner;
  #isSeen = false;
  #standing: Standing | null = null;

  /** @param reader null if there is no read replica */
  constructor(
    context: ApiBasics,
    reader: ListReader | null,
    commit: LeaderCommit,
    lists: Lists = new Lists(context),
    manner: Manner = { eyes: null, ageMsMax: null, isPacked: false },
  ) {
    this.#context = context;
    this.#reader = reader;
    this.#commit = commit;
    this.#lists = lists;
    this.#manner = manner;
  }

  /** Returns a copy for one request. */
  in(manner: Manner): Reads {
    return new Reads(this.#context, this.#reader, this.#commit, this.#lists, manner);
  }

  /** Whether the last response is already filtered for its client. */
  get isSeen(): boolean {
    return this.#isSeen;
  }

  /** The freshness of the last response to `?from=here`, otherwise null. */
  get standing(): Standing | null {
    return this.#standing;
  }

  get isFromHere(): boolean {
    return this.#manner.ageMsMax !== null;
  }

  /** Returns null if this master is not the leader and cannot serve a follower read. */
  async ask(question: ListQuestion, sequel?: Sequel): Promise<Built<Pieces> | null> {
    const { master, limits, isLeading } = this.#context;
    const feed = sequel?.feed;
    if (this.isFromHere && !isLeading()) return await this.#askFollower(question, feed);
    if (this.isFromHere) this.#standing = { index: master.status().commitIndex, ageMs: 0 };
    const objectsMin = limits.listsElsewhereObjectsMin ?? LISTS_ELSEWHERE_OBJECTS_MIN;
    if (this.#reader !== null && (feed?.isLasting === true || hasObjects(master.state(), objectsMin))) {
      if (!(await master.confirmRead())) return null;
      // Every write acknowledged before the request is now committed, and the replica waits until it has applied them.
      const made = await this.#askReader(question, master.status().commitIndex, null, feed);
      if (made !== null) return made;
    }
    sequel?.instead();
    return await this.#lists.ask(question);
  }

  /**
   * Whether this master is the leader, or can still reach the leader and has reached the commit index from the previous
   * check.
   */
  async keepsUp(): Promise<boolean> {
    const { master, isLeading } = this.#context;
    if (isLeading()) return true;
    const before = this.#standing?.index ?? 0;
    return (await this.#askLeader(KEEPS_UP_AGE_MS)) !== null && master.status().commitIndex >= before;
  }

  /** Aborts all builds and clears the caches after this master loses leadership. */
  end(): void {
    this.#lists.end();
  }

  async #askFollower(question: ListQuestion, feed?: Feed): Promise<Built<Pieces> | null> {
    const committed = await this.#askLeader(this.#manner.ageMsMax ?? 0);
    const leader = this.#leader();
    if (committed === null || leader === null) return null;
    return await this.#askReader(question, committed, leader, feed);
  }

  /** Returns the leader's commit index, or null if it does not respond. */
  async #askLeader(ageMsMax: number): Promise<LogIndex | null> {
    const asked = this.#context.clock.monotonicMs();
    const committed = await this.#commit.within(ageMsMax);
    if (committed === null) return null;
    this.#standing = { index: committed.index, ageMs: Math.max(0, asked - committed.askedAt) };
    return asIndex(committed.index);
  }

  async #askReader(
    question: ListQuestion,
    asOf: LogIndex,
    leader: AskedList["leader"],
    feed?: Feed,
  ): Promise<Built<Pieces> | null> {
    const { eyes, isPacked } = this.#manner;
    const asked = { question, asOf, own: this.#own(), eyes, leader, isPacked };
    const made = (await this.#reader?.list(asked, feed)) ?? null;
    if (made === null) return null;
    this.#isSeen = eyes !== null;
    return { made, confirmed: CONFIRMED };
  }

  #own(): OwnFacts {
    const { startedAt, flags } = this.#context;
    const { names: _, ...advertised } = this.#context.advertised();
    return { advertised, startedAt, flags };
  }

  /** Returns the leader's details as far as a follower knows them. */
  #leader(): AskedList["leader"] {
    const { master, memberApiAddress, advertised } = this.#context;
    const { leader: id } = master.status();
    const address = id === null ? null : memberApiAddress(id);
    const place = address === null ? null : readAddress(address, null);
    if (id === null || place?.ok !== true) return null;
    const { leader } = master.state();
    const domain = leader?.memberId === id ? leader.domain : undefined;
    const { version } = advertised();
    return { id, ...place.value, version, ...(domain === undefined ? {} : { domain }) };
  }
}

/** Whether the cluster has at least `count` agents and tasks in total. */
export function hasObjects(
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
