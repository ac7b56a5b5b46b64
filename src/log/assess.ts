// Checks whether durable data is missing from a scanned log directory, and which parts are still reliable. Read-only:
// open.ts decides how to react.
import { asIndex, asTerm } from "../kernel/ids.ts";
import { LogDamage, replaceAdvice } from "./errors.ts";
import type { FoundHardState } from "./hard-state-file.ts";
import { hardStatePath } from "./hard-state-file.ts";
import { Position } from "./position.ts";
import type { Recovered } from "./recovery.ts";
import type { FoundSnapshots } from "./snapshot-store.ts";
import type { HardState } from "./types.ts";

export interface FoundLog {
  readonly directory: string;
  readonly snapshots: FoundSnapshots;
  readonly recovered: Recovered;
  readonly slots: FoundHardState;
  /** The Raft group that the log belongs to, if known. */
  readonly group: string | undefined;
}

/** Returns the first corruption or loss of durable data, or undefined if there is none. */
export function findDamage(found: FoundLog): LogDamage | undefined {
  const { recovered } = found;
  return recovered.damage?.error ?? withoutSegments(found) ?? vanishedEnd(found) ?? lostState(found);
}

/** True if there is a gap between the newest valid snapshot and the entries, which makes all of them unusable. */
export function isOutOfReach({ snapshots, recovered }: FoundLog): boolean {
  return recovered.position.base > (snapshots.newest?.index ?? 0);
}

/**
 * Returns the newest hard state. An intact log contains it, although the slots may be one write ahead. A corrupt log
 * may have lost it, so both slots must be valid.
 * @throws LogCorruptionError if neither source is reliable
 */
export function newestHardState(
  found: FoundLog,
  damage: LogDamage | undefined,
  mayBeLost: boolean,
): HardState {
  const { recovered, slots, directory } = found;
  const isLogWhole = recovered.isHardStateKnown && vanishedEnd(found) === undefined;
  const isKnown = slots.isWhole || (isLogWhole && recovered.segments.length > 0);
  const isNew = damage === undefined && recovered.segments.length === 0;
  if (!isKnown && !isNew && !mayBeLost) {
    const why =
      damage === undefined ? "neither this file nor the log contains the hard state" : damage.message;
    throw new LogDamage(hardStatePath(directory), 0, why, replaceAdvice);
  }
  const slot = slots.newest?.hardState;
  if (slot === undefined) return recovered.hardState;
  const newest = later(slot, recovered.hardState);
  const healing = slots.isWhole ? slot.healing : slot.healing || recovered.hardState.healing;
  const { term, votedFor } = newest;
  const [said, noted] = [slot.lostEnd, recovered.hardState.lostEnd];
  const isSure = slots.isWhole || (said?.index === noted?.index && said?.term === noted?.term);
  return { term, votedFor, healing, ...(healing && isSure && said !== undefined ? { lostEnd: said } : {}) };
}

/** Returns the recovered log with all entries discarded. */
export function withoutEntries(recovered: Recovered): Recovered {
  const start = { index: asIndex(0), term: asTerm(0) };
  const nothing = { offset: 0, bytes: new Uint8Array(0) };
  return {
    ...recovered,
    segments: [],
    end: 0,
    fileBytes: 0,
    lastWrite: nothing,
    chain: 0,
    commit: asIndex(0),
    position: new Position(start),
    entries: [],
  };
}

function later(a: HardState, b: HardState): HardState {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  return a.votedFor === null ? b : a;
}

function withoutSegments({ directory, snapshots, recovered, slots, group }: FoundLog): LogDamage | undefined {
  if (recovered.segments.length > 0) return undefined;
  if (snapshots.newest !== undefined || snapshots.damaged.length > 0)
    return new LogDamage(directory, 0, "there are snapshots but no segments");
  const { hardState, end } = slots.newest ?? {};
  if ((hardState?.term ?? 0) > 0 && !hardState?.healing)
    return new LogDamage(directory, 0, "there is a hard state but no segments");
  if (group !== undefined && !hardState?.healing)
    return new LogDamage(directory, 0, `it belongs to group ${group}, but there are no segments`);
  if ((end?.sequence ?? 0) > 0) return new LogDamage(directory, 0, "all segments are missing");
  return undefined;
}

/** Detects a log that is shorter than the durable end recorded in the hard state file. */
function vanishedEnd({ directory, recovered, slots }: FoundLog): LogDamage | undefined {
  const { sequence, offset } = slots.newest?.end ?? { sequence: 0, offset: 0 };
  const newest = recovered.segments.at(-1);
  const reached = newest?.sequence ?? 0;
  if (reached > sequence || (reached === sequence && (sequence === 0 || recovered.end >= offset)))
    return undefined;
  const why = `segment ${sequence} was durable up to byte ${offset}, but that data is missing`;
  return new LogDamage(newest?.path ?? directory, recovered.end, why);
}

/** Every entry after the snapshot must exist, and no corrupt snapshot may have been the only copy of a state. */
function lostState(found: FoundLog): LogDamage | undefined {
  const { directory, snapshots, recovered } = found;
  const { position, segments } = recovered;
  for (const { index, term, error } of snapshots.damaged)
    if (position.termAt(index) !== term || isOutOfReach(found)) return error;
  if (!isOutOfReach(found)) return undefined;
  const covered = snapshots.newest?.index ?? 0;
  const why = `entries ${covered + 1} to ${position.base} are missing and no snapshot covers them`;
  return new LogDamage(segments[0]?.path ?? directory, 0, why);
}
