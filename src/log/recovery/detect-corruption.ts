// Checks whether durable data is missing from a scanned log directory, and which parts are still reliable. Read-only:
// open.ts decides how to react.
import { asIndex, asTerm } from "../../kernel/ids.ts";
import { LogCorruptionError, replaceAdvice } from "../errors.ts";
import type { HardStateSlots } from "../hard-state-file.ts";
import { hardStatePath } from "../hard-state-file.ts";
import type { FoundSnapshots } from "../snapshots/files.ts";
import { TermIndex } from "../term-index.ts";
import type { HardState } from "../types.ts";
import type { Recovered } from "./replay-segments.ts";

export interface ScannedLog {
  readonly directory: string;
  readonly snapshots: FoundSnapshots;
  readonly recovered: Recovered;
  readonly slots: HardStateSlots;
  /** The Raft group that the log belongs to, if known. */
  readonly group: string | undefined;
}

/** Returns the first corruption or loss of durable data, or undefined if there is none. */
export function findCorruption(scanned: ScannedLog): LogCorruptionError | undefined {
  const { recovered } = scanned;
  return (
    recovered.corruption?.error ??
    checkMissingSegments(scanned) ??
    checkTruncatedTail(scanned) ??
    checkLostState(scanned)
  );
}

/** True if there is a gap between the newest valid snapshot and the entries, which makes all of them unusable. */
export function hasGapAfterSnapshot({ snapshots, recovered }: ScannedLog): boolean {
  return recovered.position.base > (snapshots.newest?.index ?? 0);
}

/**
 * Returns the newest hard state. An intact log contains it, although the slots may be one write ahead. A corrupt log
 * may have lost it, so both slots must be valid.
 * @throws LogCorruptionError if neither source is reliable
 */
export function newestHardState(
  scanned: ScannedLog,
  corruption: LogCorruptionError | undefined,
  mayBeLost: boolean,
): HardState {
  const { recovered, slots, directory } = scanned;
  const isLogIntact = recovered.isHardStateKnown && checkTruncatedTail(scanned) === undefined;
  const isKnown = slots.bothValid || (isLogIntact && recovered.segments.length > 0);
  const isNew = corruption === undefined && recovered.segments.length === 0;
  if (!isKnown && !isNew && !mayBeLost) {
    const reason =
      corruption === undefined ? "neither this file nor the log contains the hard state" : corruption.message;
    throw new LogCorruptionError(hardStatePath(directory), 0, reason, replaceAdvice);
  }
  const slot = slots.newest?.hardState;
  if (slot === undefined) return recovered.hardState;
  const newest = later(slot, recovered.hardState);
  const healing = slots.bothValid ? slot.healing : slot.healing || recovered.hardState.healing;
  const { term, votedFor } = newest;
  const [slotEnd, logEnd] = [slot.lostEnd, recovered.hardState.lostEnd];
  const isEndReliable =
    slots.bothValid || (slotEnd?.index === logEnd?.index && slotEnd?.term === logEnd?.term);
  return {
    term,
    votedFor,
    healing,
    ...(healing && isEndReliable && slotEnd !== undefined ? { lostEnd: slotEnd } : {}),
  };
}

/** Returns the recovered log with all entries discarded. */
export function withoutEntries(recovered: Recovered): Recovered {
  const start = { index: asIndex(0), term: asTerm(0) };
  const emptyWrite = { offset: 0, bytes: new Uint8Array(0) };
  return {
    ...recovered,
    segments: [],
    end: 0,
    fileBytes: 0,
    lastWrite: emptyWrite,
    chain: 0,
    commit: asIndex(0),
    position: new TermIndex(start),
    entries: [],
  };
}

function later(a: HardState, b: HardState): HardState {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  return a.votedFor === null ? b : a;
}

function checkMissingSegments({
  directory,
  snapshots,
  recovered,
  slots,
  group,
}: ScannedLog): LogCorruptionError | undefined {
  if (recovered.segments.length > 0) return undefined;
  if (snapshots.newest !== undefined || snapshots.corrupt.length > 0)
    return new LogCorruptionError(directory, 0, "there are snapshots but no segments");
  const { hardState, end } = slots.newest ?? {};
  if ((hardState?.term ?? 0) > 0 && !hardState?.healing)
    return new LogCorruptionError(directory, 0, "there is a hard state but no segments");
  if (group !== undefined && !hardState?.healing)
    return new LogCorruptionError(directory, 0, `it belongs to group ${group}, but there are no segments`);
  if ((end?.sequence ?? 0) > 0) return new LogCorruptionError(directory, 0, "all segments are missing");
  return undefined;
}

/** Detects a log that is shorter than the durable end recorded in the hard state file. */
function checkTruncatedTail({ directory, recovered, slots }: ScannedLog): LogCorruptionError | undefined {
  const { sequence, offset } = slots.newest?.end ?? { sequence: 0, offset: 0 };
  const newest = recovered.segments.at(-1);
  const reached = newest?.sequence ?? 0;
  if (reached > sequence || (reached === sequence && (sequence === 0 || recovered.end >= offset)))
    return undefined;
  const reason = `segment ${sequence} was durable up to byte ${offset}, but that data is missing`;
  return new LogCorruptionError(newest?.path ?? directory, recovered.end, reason);
}

/** Every entry after the snapshot must exist, and no corrupt snapshot may have been the only copy of a state. */
function checkLostState(scanned: ScannedLog): LogCorruptionError | undefined {
  const { directory, snapshots, recovered } = scanned;
  const { position, segments } = recovered;
  for (const { index, term, error } of snapshots.corrupt)
    if (position.termAt(index) !== term || hasGapAfterSnapshot(scanned)) return error;
  if (!hasGapAfterSnapshot(scanned)) return undefined;
  const covered = snapshots.newest?.index ?? 0;
  const reason = `entries ${covered + 1} to ${position.base} are missing and no snapshot covers them`;
  return new LogCorruptionError(segments[0]?.path ?? directory, 0, reason);
}
