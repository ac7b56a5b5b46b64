// Replays log entries to get the state at any index, and the changes that each event made. Both use the production
// `evolve`: replay on the plain state, inspection on an Immer draft. The caller reads the log.
import { enableMapSet, enablePatches, Immer, type Patch } from "immer";
import { ok, type Result } from "../kernel/result.ts";
import { isInternalEntry } from "../raft/index.ts";
import { type DecodeError, decodeEntry, type Entry } from "../state/codec.ts";
import type { Event } from "../state/events.ts";
import { evolve } from "../state/evolve.ts";
import type { ClusterState } from "../state/model.ts";
import { createClusterState, decodeSnapshot } from "../state/snapshot.ts";

enableMapSet();
enablePatches();
const immer = new Immer({ autoFreeze: false });

/**
 * The changes that one event made, with paths from the root of the state. `patches` reproduce the digest. `inverse`
 * restores the content but not the order: a key that is restored to a Map goes to its end.
 */
export interface Change {
  /** The zero-based position in the given entries. */
  readonly entry: number;
  readonly wall: Entry["wall"];
  readonly event: Event;
  readonly patches: readonly Patch[];
  readonly inverse: readonly Patch[];
  /** The state after the event. Do not mutate it: consecutive states share their unchanged parts. */
  readonly state: ClusterState;
}

/**
 * Returns the state after the entries.
 * @param snapshot the encoded state before the first entry; undefined if the entries start at the beginning of the log
 */
export function replay(
  snapshot: Uint8Array | undefined,
  entries: Iterable<Entry>,
): Result<ClusterState, DecodeError> {
  const start = stateFromSnapshot(snapshot);
  if (!start.ok) return start;
  for (const entry of entries) applyEntry(start.value, entry);
  return start;
}

/** Applies an entry's events to the state, in place. */
export function applyEntry(state: ClusterState, { time, wall, events }: Entry): void {
  for (const event of events) evolve(state, event, time, wall);
}

/** Decodes a log entry; null for Raft's internal entries. @throws Error if a newer version wrote it */
export function decodeLogEntry({
  index,
  payload,
}: {
  readonly index: number;
  readonly payload: Uint8Array;
}): Entry | null {
  if (isInternalEntry({ payload })) return null;
  const entry = decodeEntry(payload);
  if (!entry.ok) throw new Error(`entry ${index}: ${entry.error.message}`);
  return entry.value;
}

/** Yields each event with its changes. Much slower than `replay`, so use it only on the entries of interest. */
export function* inspect(start: ClusterState, entries: Iterable<Entry>): Generator<Change, ClusterState> {
  let state = start;
  let position = 0;
  for (const { time, wall, events } of entries) {
    for (const event of events) {
      const [next, patches, inverse] = immer.produceWithPatches(state, (draft) => {
        evolve(draft as ClusterState, event, time, wall);
      });
      state = next;
      yield { entry: position, wall, event, patches, inverse, state };
    }
    position += 1;
  }
  return state;
}

/** Decodes a snapshot, or returns the empty state if there is none. */
export function stateFromSnapshot(snapshot: Uint8Array | undefined): Result<ClusterState, DecodeError> {
  return snapshot === undefined ? ok(createClusterState()) : decodeSnapshot(snapshot);
}
