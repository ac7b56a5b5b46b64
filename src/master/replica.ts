// One replica of the cluster state. Applies entries, takes checkpoints at the same indexes as all other replicas, and
// compares their digests. On the leader, the pipeline applies events before they commit.

import { assert } from "../kernel/assert.ts";
import { asIndex, type LogIndex, type Millis } from "../kernel/ids.ts";
import type { Clock, HashFactory } from "../kernel/ports.ts";
import { isInternalEntry } from "../raft/index.ts";
import { type SnapshotWalk, startSnapshotWalk } from "../state/checkpoint/walk.ts";
import { decodeEntry } from "../state/codec.ts";
import type { Event } from "../state/events.ts";
import { evolveAll } from "../state/evolve.ts";
import type { ClusterState } from "../state/model.ts";
import { createClusterState } from "../state/snapshot.ts";
import { CheckpointSchedule } from "./checkpoints/schedule.ts";
import { ClusterClock } from "./cluster-clock.ts";
import { OWN_DIGESTS_MAX, SNAPSHOT_INTERVAL_ENTRIES } from "./limits.ts";
import { ClusterCounts } from "./metrics/cluster-counts.ts";
import { unwrapDecoded } from "./storage/unwrap-decoded.ts";

/** The state at one index, encoded incrementally while the replica keeps applying entries. */
export interface Checkpoint {
  readonly index: LogIndex;
  /** Returns the next chunk of the snapshot, or null after the last. */
  next(): Uint8Array | null;
  /** True once the last chunk is encoded and the digest is known. */
  isDone(): boolean;
  digest(): string;
  /** Cancels the checkpoint. */
  abandon(): void;
}

export interface Replica {
  state(): ClusterState;
  /** Gauges and counters that follow the state. */
  readonly counts: ClusterCounts;
  /** Index of the newest entry whose events are in the state. */
  index(): LogIndex;
  /** Applies one committed entry; an empty payload is Raft's own no-op. */
  applyEntry(index: LogIndex, payload: Uint8Array): void;
  /** The cluster clock. Never earlier than the newest entry's timestamp. */
  now(): Millis;
  /** Whether an entry was written while this process ran. Otherwise the cluster clock lacks the time before its start. */
  hasKeptTime(): boolean;
  /**
   * Applies events that are about to be proposed. Call `markEntry` once their index is known.
   * @param onApplied called right after each event
   */
  applyUncommitted(
    events: readonly Event[],
    time: Millis,
    wall: Millis,
    onApplied: (event: Event) => void,
  ): void;
  /** @param bytes the size of the entry's payload */
  markEntry(index: LogIndex, bytes: number): void;
  /** Whether a checkpoint is due at the newest entry. */
  isCheckpointDue(): boolean;
  /** True if the state includes events after this index, or events that have no index yet. */
  isAheadOf(index: LogIndex): boolean;
  /** Replaces the state with a restored or empty one. A checkpoint in progress can still finish. */
  reset(index: LogIndex, restored: ClusterState | null): void;
  /** Starts a checkpoint at the newest entry. No other checkpoint may be in progress. */
  checkpoint(): Checkpoint;
  /** Calls `before` ahead of each event, until the returned function is called or the state is replaced. */
  watch(before: (event: Event) => void): () => void;
  /** The newest local digest that no leader has recorded yet. */
  unrecordedDigest(): { readonly index: LogIndex; readonly digest: string } | null;
}

export interface ReplicaTuning {
  /** Entries between checkpoints. Must be the same on every member. */
  readonly intervalEntries?: number;
  /** The size of a snapshot chunk in units. Must be the same on every member. */
  readonly chunkUnitsMax?: number;
  readonly newHash?: HashFactory;
  /** The log's last index at startup. Entries up to it do not increment counters. */
  readonly opened?: LogIndex;
}

/**
 * @param clock the local clock
 * @param onDivergence called with both digests if this replica's state differs from the leader's. The process must then
 * exit (design invariant 3).
 */
export function createReplica(
  clock: Pick<Clock, "monotonicMs" | "wallMs">,
  onDivergence: (index: LogIndex, own: string, leaderDigest: string) => void,
  tuning: ReplicaTuning = {},
): Replica {
  const schedule = new CheckpointSchedule(tuning.intervalEntries ?? SNAPSHOT_INTERVAL_ENTRIES);
  const clusterClock = new ClusterClock(clock);
  const counts = new ClusterCounts(tuning.opened ?? asIndex(0));
  let state = createClusterState();
  let index = asIndex(0);
  let hasUnproposedEvents = false;
  let due = false;
  let hasKeptTime = false;
  /** The unfinished checkpoint of the current state, if any. */
  let walk: SnapshotWalk | null = null;
  const ownDigests = new Map<LogIndex, string>();
  /** The watchers of the current state. */
  const watchers = new Set<(event: Event) => void>();

  function beforeEvent(event: Event): void {
    walk?.before(event);
    for (const before of watchers) before(event);
    counts.before(state, event);
  }

  /** @param entryIndex null if the event has not been proposed yet */
  function afterEvent(event: Event, entryIndex: LogIndex | null): void {
    counts.after(state, event, entryIndex);
    if (event.kind === "DigestRecorded") compare(event.index, event.digest);
  }

  function compare(entryIndex: LogIndex, leaderDigest: string): void {
    const own = ownDigests.get(entryIndex);
    if (own !== undefined && own !== leaderDigest) onDivergence(entryIndex, own, leaderDigest);
    ownDigests.delete(entryIndex);
  }

  /** The leader may already have recorded its digest for the same checkpoint. */
  function storeDigest(entryIndex: LogIndex, digest: string): void {
    ownDigests.set(entryIndex, digest);
    const recorded = state.digests.find((record) => record.index === entryIndex);
    if (recorded !== undefined) compare(entryIndex, recorded.digest);
    for (const oldest of ownDigests.keys()) {
      if (ownDigests.size <= OWN_DIGESTS_MAX) break;
      ownDigests.delete(oldest);
    }
  }

  function checkpoint(): Checkpoint {
    assert(!hasUnproposedEvents, "a checkpoint must start between two entries", { index });
    assert(walk === null, "another checkpoint is in progress", { index });
    const entryIndex = index;
    const newWalk = startSnapshotWalk(state, tuning.chunkUnitsMax, tuning.newHash);
    if (newWalk.isDone()) storeDigest(entryIndex, newWalk.digest());
    else walk = newWalk;
    let isActive = !newWalk.isDone();
    const finish = () => {
      isActive = false;
      if (walk === newWalk) walk = null;
    };
    return {
      index: entryIndex,
      next() {
        const chunk = newWalk.next();
        if (isActive && newWalk.isDone()) {
          finish();
          storeDigest(entryIndex, newWalk.digest());
        }
        return chunk;
      },
      isDone: newWalk.isDone,
      digest: newWalk.digest,
      abandon: finish,
    };
  }

  return {
    state: () => state,
    counts,
    index: () => index,
    applyEntry(entryIndex, payload) {
      assert(entryIndex === index + 1, "entries must be applied in order", { at: entryIndex, index });
      index = entryIndex;
      due = false;
      if (isInternalEntry({ payload })) return;
      const entry = unwrapDecoded(decodeEntry(payload));
      const after = (event: Event) => afterEvent(event, entryIndex);
      evolveAll(state, entry.events, entry.time, entry.wall, { before: beforeEvent, after });
      counts.entryDone(entryIndex);
      clusterClock.observe(entry.time);
      hasKeptTime ||= entryIndex > (tuning.opened ?? 0);
      due = schedule.isDueAt(entryIndex, payload.length, state);
    },
    now: () => clusterClock.now(),
    hasKeptTime: () => hasKeptTime,
    applyUncommitted(events, time, wall, onApplied) {
      if (events.length > 0) hasUnproposedEvents = true;
      const after = (event: Event): void => {
        afterEvent(event, null);
        onApplied(event);
      };
      evolveAll(state, events, time, wall, { before: beforeEvent, after });
    },
    markEntry(entryIndex, bytes) {
      assert(entryIndex > index, "a proposed entry must follow all applied entries", {
        at: entryIndex,
        index,
      });
      index = entryIndex;
      counts.entryDone(entryIndex);
      hasUnproposedEvents = false;
      clusterClock.recordOwn(state.time);
      hasKeptTime = true;
      due = schedule.isDueAt(entryIndex, bytes, state);
    },
    isCheckpointDue: () => due,
    isAheadOf: (entryIndex) => hasUnproposedEvents || index > entryIndex,
    reset(entryIndex, restored) {
      hasUnproposedEvents = false;
      due = false;
      walk = null;
      watchers.clear();
      state = restored ?? createClusterState();
      counts.reset(state);
      index = entryIndex;
      clusterClock.observe(state.time);
      ownDigests.clear();
      schedule.restart(entryIndex, state);
    },
    checkpoint,
    watch(before) {
      watchers.add(before);
      return () => void watchers.delete(before);
    },
    unrecordedDigest() {
      const newest = [...ownDigests].at(-1);
      return newest === undefined ? null : { index: newest[0], digest: newest[1] };
    },
  };
}
