// Feeds the cluster network's table from the leader to the agents. Like the DNS feed, it only records which objects an
// event touched, and reads them later in short slices. It runs only on the leader of a cluster that an agent has joined.

import type { AgentLink, AgentLinks } from "../../api/index.ts";
import { isStageConfirmed } from "../../api/network/encryption-progress.ts";
import type { Entry, NetworkHashesFrame } from "../../contract/network-table/frames.ts";
import { UNWATCHED_DELAY_MS } from "../../contract/network-table/limits.ts";
import { entriesOf } from "../../contract/network-table/rows.ts";
import type { ZoneChange } from "../../dns/changes.ts";
import { errorStack } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import type { Event } from "../../state/events.ts";
import { findTask } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { encryptionOf } from "../../state/network/encryption.ts";
import { hasJoined, type RangeFlags } from "../../state/network/model.ts";
import { rangesProblem } from "../../state/network/subnets.ts";
import { DirtySet } from "../dns/feed.ts";
import { HealthFeed } from "../dns/health-feed.ts";
import { Audience, type Batch } from "./audience.ts";
import { FenceRows } from "./fences.ts";
import {
  ADDITIONS_PAUSE_MS_MAX,
  ADDITIONS_PAUSE_MS_PER_AGENT,
  BATCH_PAUSE_MS_MAX,
  BATCH_PAUSE_MS_PER_AGENT,
  NETWORK_BATCH_MS,
  NETWORK_POLL_MS,
} from "./limits.ts";
import { Publisher } from "./publisher.ts";
import { NetworkRows } from "./rows.ts";
import { runInSlices } from "./slices.ts";
import { WithheldEntries } from "./withheld-entries.ts";

export interface NetworkFeedOptions {
  readonly master: Pick<Master, "state" | "status" | "watch" | "confirmRead" | "submit">;
  readonly links: AgentLinks;
  /** The ranges in this master's flags; null if they turn the network off. */
  readonly ranges: RangeFlags | null;
  readonly logger: Logger;
}

/** @returns a function that stops the feed */
export function startNetworkFeed(options: NetworkFeedOptions): () => void {
  const { master, links } = options;
  let feed: TermFeed | null = null;
  const poll = (): void => {
    const state = master.state();
    if (feed?.takeFreedAgents() === true) void resubmitReports(options);
    if (feed?.isCurrent() === true) return;
    feed?.stop();
    feed = state.network.allocation !== null && master.status().ready ? new TermFeed(options) : null;
  };
  links.onSubscribe = (link) => {
    poll();
    feed?.subscribe(link);
  };
  links.onHashes = (link, frame) => feed?.receive(link, frame);
  links.onWatch = (link) => feed?.watch(link);
  links.whenPublished = async () => {
    poll();
    await feed?.whenPublished();
  };
  const timer = setInterval(() => {
    poll();
    advanceEncryption(options);
  }, NETWORK_POLL_MS).unref();
  return () => {
    clearInterval(timer);
    links.onSubscribe = () => undefined;
    links.onHashes = () => undefined;
    links.onWatch = () => undefined;
    links.whenPublished = () => Promise.resolve();
    feed?.stop();
  };
}

function advanceEncryption({ master, links }: NetworkFeedOptions): void {
  const state = master.state();
  const { stage, target, revision } = encryptionOf(state);
  if (stage !== target && master.status().ready && isStageConfirmed(state, links))
    void master.submit({ kind: "advance-network-encryption", revision });
}

/**
 * Retries the agents that could join but were refused: while the range was exhausted, while another agent had their address,
 * or while the network was encrypted.
 */
async function resubmitReports({ master, links }: NetworkFeedOptions): Promise<void> {
  // An agent that was just refused has no link until its registration is committed.
  if (!(await master.confirmRead())) return;
  const { network } = master.state();
  for (const [agentId, { status }] of links.all) {
    const isKeyRecorded =
      network.agents.get(agentId)?.publicKey === (status.encryption?.publicKey ?? undefined);
    if (status.problem === null && !(hasJoined(network, agentId) && isKeyRecorded))
      void master.submit({ kind: "report-network", agentId, report: status });
  }
}

/** The feed of one term of leadership. */
class TermFeed {
  readonly #options: NetworkFeedOptions;
  readonly #state: ClusterState;
  readonly #term: number;
  readonly #rows: NetworkRows;
  readonly #fences: FenceRows;
  readonly #publisher: Publisher;
  readonly #audience: Audience;
  readonly #health = new HealthFeed();
  readonly #unwatch: () => void;
  readonly #withheld = new WithheldEntries();
  #batchTimer: NodeJS.Timeout | undefined;
  /** Runs from each batch that was sent until the withheld entries may follow. */
  #additionsTimer: NodeJS.Timeout | undefined;
  /** Runs from the first batch that an agent was not sent until all agents get a batch. */
  #unwatchedTimer: NodeJS.Timeout | undefined;
  #isDueForAll = false;
  #dirty = new DirtySet();
  #dirtyNamespaces = new Set<string>();
  /** New ranges replace every entry, so they start a new feed. */
  #hasNewRanges = false;
  /** When the pause after the latest batch ends. */
  #pausedUntil = 0;
  /** Callers of `whenPublished` that wait for the next run. */
  #waiting: (() => void)[] = [];
  #hasFreedAgents = false;
  #phase: "loading" | "idle" | "busy" | "stopped" = "loading";

  constructor(options: NetworkFeedOptions) {
    const { master, links, ranges, logger } = options;
    this.#options = options;
    this.#state = master.state();
    this.#term = master.status().term;
    this.#rows = new NetworkRows(this.#state);
    this.#fences = new FenceRows(this.#state.network);
    this.#publisher = new Publisher(links.subscribers, (error) => this.#fail(error));
    this.#audience = new Audience({
      published: this.#publisher.entries,
      hasWatchers: () => links.subscribers.values().some(({ topics }) => topics !== undefined),
      isQuarantined: (address) => {
        const owner = this.#rows.ownerOf(address);
        return owner !== undefined && links.all.get(owner)?.topics !== undefined;
      },
    });
    this.#unwatch = master.watch((event) => this.#record(event));
    const problem = rangesProblem(this.#state.network, ranges);
    if (problem !== null) logger.error("cluster network settings refused", { problem });
    this.#start(this.#fullSync());
  }

  isCurrent(): boolean {
    const { master } = this.#options;
    if (this.#phase === "stopped" || master.state() !== this.#state) return false;
    const { ready, term } = master.status();
    return ready && term === this.#term && !this.#hasNewRanges;
  }

  /** Whether an agent has given up its subnet or address, or encryption has ended, since the last call. */
  takeFreedAgents(): boolean {
    const hasFreedAgents = this.#hasFreedAgents;
    this.#hasFreedAgents = false;
    return hasFreedAgents;
  }

  /** While the table is loading, agents keep the one that the previous leader sent. */
  subscribe(link: AgentLink): void {
    if (this.#phase !== "loading") this.#publisher.subscribe(link);
  }

  receive(link: AgentLink, frame: NetworkHashesFrame): void {
    this.#publisher.receive(link, frame);
  }

  watch(link: AgentLink): void {
    this.#publisher.watch(link);
  }

  /** Resolves when the events so far have been sent to all agents, or the feed has stopped. */
  async whenPublished(): Promise<void> {
    if (!this.#withheld.isEmpty || this.#publisher.hasWithheld) this.#schedule();
    if (this.#phase === "loading" || this.#phase === "busy")
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  stop(): void {
    this.#phase = "stopped";
    for (const resolve of this.#waiting) resolve();
    this.#unwatch();
    clearTimeout(this.#batchTimer);
    clearTimeout(this.#additionsTimer);
    clearTimeout(this.#unwatchedTimer);
    this.#publisher.stop();
  }

  #record(event: Event): void {
    if (event.kind === "AgentRemoved" || event.kind === "AgentDisconnected") this.#hasFreedAgents = true;
    if (event.kind === "NetworkEncryptionChanged" && event.encryption.stage === "off")
      this.#hasFreedAgents = true;
    if (event.kind === "NetworkRangesSet") this.#hasNewRanges = true;
    else if (event.kind === "NamespaceCreated") this.#recordNamespace(event.namespace.name);
    else if (event.kind === "NamespaceDeleted") this.#recordNamespace(event.name);
    else if (event.kind === "FenceRaised" || event.kind === "FencesLifted") this.#schedule();
    else if ("store" in event) {
      if (this.#health.apply(event, this.#state)) this.#schedule();
    } else if (!this.#isOtherTask(event) && this.#dirty.add(event)) this.#schedule();
  }

  #recordNamespace(name: string): void {
    this.#dirtyNamespaces.add(name);
    this.#schedule();
  }

  /** Whether the event concerns a task that does not use the network. */
  #isOtherTask(event: Event): boolean {
    if (!("taskId" in event) || event.kind === "TaskNetworkAttached") return false;
    return findTask(this.#state, event.frameworkId, event.taskId)?.network === undefined;
  }

  #schedule(): void {
    if (this.#phase !== "idle") return;
    this.#phase = "busy";
    const delayMs = Math.max(NETWORK_BATCH_MS, this.#pausedUntil - performance.now());
    this.#batchTimer = setTimeout(() => this.#start(this.#dirtyObjects()), delayMs).unref();
  }

  /** A failure must not stop the master: agents keep their tables, and the next poll starts a new feed. */
  #fail(error: unknown): void {
    this.#options.logger.error("network feed failed", { error: errorStack(error) });
    this.stop();
  }

  #start(steps: Iterable<unknown>): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#run(steps, waiting.length > 0)
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        for (const resolve of waiting) resolve();
      });
  }

  async #run(steps: Iterable<unknown>, isAwaited: boolean): Promise<void> {
    const { master, links } = this.#options;
    const collected: Entry[] = [];
    const changed: Entry[] = [];
    await runInSlices(this.#collect(steps, collected), () => this.#isStopped());
    await runInSlices(this.#withhold(collected, changed), () => this.#isStopped());
    if (this.#isStopped()) return;
    const isForAll = isAwaited || this.#isDueForAll;
    const isDue = isForAll || this.#withheld.isUrgent || this.#additionsTimer === undefined;
    const entries = isDue ? this.#withheld.take() : [];
    // The leader's state includes uncommitted events. If they do not commit, the next poll starts a new feed.
    if (entries.length > 0 && !(await master.confirmRead())) this.stop();
    if (this.#isStopped()) return;
    const changes = await this.#publish({ entries, topics: new Set(), isForAll });
    const pauseMs = Math.min(links.subscribers.size * BATCH_PAUSE_MS_PER_AGENT, BATCH_PAUSE_MS_MAX);
    if (changes.length + changed.length > 0) this.#pausedUntil = performance.now() + pauseMs;
    if (changes.length > 0) this.#pauseAdditions();
    if (this.#phase === "loading") await runInSlices(this.#subscribeAll(), () => this.#isStopped());
    if (!this.#isStopped()) this.#finishRun();
  }

  async #publish(batch: Batch): Promise<readonly Entry[]> {
    await runInSlices(this.#audience.address(batch, performance.now()), () => this.#isStopped());
    if (this.#isStopped()) return [];
    if (batch.isForAll) {
      clearTimeout(this.#unwatchedTimer);
      this.#unwatchedTimer = undefined;
      this.#isDueForAll = false;
    }
    const changes = await this.#publisher.publish(batch.entries, batch.isForAll ? undefined : batch.topics);
    if (this.#publisher.hasWithheld || this.#audience.hasRestrictions)
      this.#unwatchedTimer ??= setTimeout(() => {
        this.#isDueForAll = true;
        this.#schedule();
      }, UNWATCHED_DELAY_MS).unref();
    return changes;
  }

  *#withhold(entries: readonly Entry[], changed: Entry[]): Generator<unknown> {
    for (const entry of entries)
      yield this.#withheld.add(entry, this.#publisher.entries) && changed.push(entry);
  }

  #pauseAdditions(): void {
    const { size } = this.#options.links.subscribers;
    const onEnd = (): void => {
      this.#additionsTimer = undefined;
      if (!this.#withheld.isEmpty) this.#schedule();
    };
    clearTimeout(this.#additionsTimer);
    this.#additionsTimer = setTimeout(
      onEnd,
      Math.min(size * ADDITIONS_PAUSE_MS_PER_AGENT, ADDITIONS_PAUSE_MS_MAX),
    ).unref();
  }

  *#subscribeAll(): Generator<void> {
    const { subscribers } = this.#options.links;
    this.#phase = "busy";
    for (const link of [...subscribers]) if (subscribers.has(link)) yield this.#publisher.subscribe(link);
  }

  #isStopped(): boolean {
    return this.#phase === "stopped";
  }

  #finishRun(): void {
    this.#phase = "idle";
    const hasChanges =
      this.#isDueForAll ||
      this.#dirtyNamespaces.size > 0 ||
      !this.#dirty.isEmpty() ||
      this.#health.hasChanges() ||
      this.#fences.hasChanges() ||
      (this.#additionsTimer === undefined && !this.#withheld.isEmpty);
    if (hasChanges || this.#waiting.length > 0) this.#schedule();
  }

  /** Health comes last, so that it is at least as recent as the tasks that were read. */
  *#collect(steps: Iterable<unknown>, entries: Entry[]): Generator<unknown> {
    yield* steps;
    yield* this.#applyHealth(this.#health.takeChanges());
    for (const group of this.#rows.takeChanges()) {
      for (const entry of group) entries.push(entry);
      yield;
    }
    for (const entry of this.#fences.takeChanges().flatMap(entriesOf)) yield entries.push(entry);
  }

  *#applyHealth(changes: Iterable<ZoneChange | null>): Generator<void> {
    for (const change of changes)
      yield change?.kind === "health" ? this.#rows.applyHealth(change) : undefined;
  }

  /** The maps may change during iteration. Changed objects are read again in the next run. */
  *#fullSync(): Generator<void> {
    const { network, frameworks } = this.#state;
    yield* this.#applyHealth(this.#health.fullSync(this.#state));
    for (const id of network.agents.keys()) yield* this.#rows.refreshAgent(id);
    for (const name of network.addresses.keys()) yield this.#rows.refreshVirtualAddress(name);
    for (const { id, tasks, unreachableTasks } of frameworks.values())
      for (const map of [tasks, unreachableTasks])
        for (const task of map.values())
          yield task.network === undefined ? undefined : this.#rows.refreshTask(id, task.id);
  }

  *#dirtyObjects(): Generator<void> {
    const { agents, frameworks, tasks, virtualAddresses } = this.#dirty;
    const namespaces = this.#dirtyNamespaces;
    this.#dirty = new DirtySet();
    this.#dirtyNamespaces = new Set();
    yield* this.#rows.refreshNamespaces(namespaces);
    for (const id of agents) yield* this.#rows.refreshAgent(id);
    for (const id of frameworks) yield* this.#rows.refreshFramework(id);
    for (const name of virtualAddresses) yield this.#rows.refreshVirtualAddress(name);
    for (const [frameworkId, ids] of tasks)
      for (const id of ids) yield this.#rows.refreshTask(frameworkId, id);
  }
}
