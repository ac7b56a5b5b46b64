// Opens a log. Scans the whole directory first, so that a corrupt log can be rejected unmodified. Then repairs the tail
// and ensures that all returned data is durable.
import { assert, InvariantError } from "../kernel/assert.ts";
import { asIndex, type LogIndex } from "../kernel/ids.ts";
import type { Disk, DiskFile, Logger } from "../kernel/ports.ts";
import { silentLogger } from "../kernel/ports.ts";
import type { ArchiveOptions } from "./archive/archive.ts";
import { Archive } from "./archive/archive.ts";
import { LogCorruptionError, LogIoError } from "./errors.ts";
import { readGroupFile } from "./group-file.ts";
import { HardStateFile, NO_END, readHardStateFile } from "./hard-state-file.ts";
import type { LogLimits } from "./limits.ts";
import { DEFAULT_LOG_LIMITS } from "./limits.ts";
import { Log } from "./log.ts";
import type { ScannedLog } from "./recovery/detect-corruption.ts";
import {
  findCorruption,
  hasGapAfterSnapshot,
  newestHardState,
  withoutEntries,
} from "./recovery/detect-corruption.ts";
import { findLostEnd } from "./recovery/lost-end.ts";
import { Quarantine } from "./recovery/quarantine.ts";
import type { Recovered } from "./recovery/replay-segments.ts";
import { recoverSegments } from "./recovery/replay-segments.ts";
import type { FoundSnapshots } from "./snapshots/files.ts";
import { findSnapshot, removeTemporaries, snapshotPath } from "./snapshots/files.ts";
import { SnapshotReader } from "./snapshots/reader.ts";
import { Snapshots } from "./snapshots/snapshots.ts";
import type { HardState, LogEntry, LogPoint, Repair, SnapshotMeta } from "./types.ts";
import { SMALL_RECORD_BYTES_MAX } from "./wal/batch.ts";
import { BATCH_HEADER_BYTES, SECTOR_BYTES } from "./wal/format.ts";
import type { WriterContext } from "./wal/segment-writer.ts";
import { SegmentWriter } from "./wal/segment-writer.ts";

export interface OpenOptions {
  readonly disk: Disk;
  /** The log's directory. Created if it does not exist. */
  readonly directory: string;
  readonly limits?: Partial<LogLimits>;
  readonly logger?: Logger;
  /** Archives compacted files. Without this option they are deleted. */
  readonly archive?: ArchiveOptions;
  /** How to handle corrupt or missing durable data. Defaults to "refuse". */
  readonly repair?: RepairChoice | ((corrupt: CorruptLog) => Promise<RepairChoice>);
}

/**
 * "refuse": reject with LogCorruptionError.
 * "cut": truncate the log before the corruption, quarantine the rest and set the `healing` flag, so that peers repair
 * the log.
 * "salvage": like "cut", even if the vote is lost. Only safe in disaster recovery, where a new cluster starts without
 * any votes.
 */
export type RepairChoice = "refuse" | "cut" | "salvage";

/** The readable part of a corrupt log, before any repair. */
export interface CorruptLog {
  readonly corruption: LogCorruptionError;
  /** The entries before the corruption. */
  readonly entries: readonly LogEntry[];
  /** Opens the newest valid snapshot. The reader must be closed. */
  readSnapshot(): Promise<SnapshotReader | undefined>;
}

export interface OpenedLog {
  readonly log: Log;
  /**
   * Term 0 and no vote in a new log. `healing` is set if acknowledged entries may have been lost, at this start or an
   * earlier one.
   */
  readonly hardState: HardState;
  /** The newest valid snapshot. */
  readonly snapshot: SnapshotMeta | undefined;
  /**
   * All remaining entries, contiguous. They start right after the snapshot or earlier. Their payloads are views into
   * whole segments that were read into memory.
   */
  readonly entries: readonly LogEntry[];
  readonly repaired: readonly Repair[];
  /** The last commit index passed to `append`, capped at the last entry. 0 if unknown. */
  readonly commit: LogIndex;
  /** The last value passed to `Log.writeGroup`, or undefined if it is missing or unreadable. */
  readonly group: string | undefined;
}

/**
 * Rejects with LogCorruptionError, leaving the files unmodified, or with LogIoError. Only one process may have a log
 * open.
 */
export async function openLog(options: OpenOptions): Promise<OpenedLog> {
  try {
    return await open(options);
  } catch (error) {
    if (error instanceof LogCorruptionError || error instanceof LogIoError || error instanceof InvariantError)
      throw error;
    throw new LogIoError("opening", error);
  }
}

async function open(options: OpenOptions): Promise<OpenedLog> {
  const { disk, directory, logger = silentLogger } = options;
  const limits = resolveLimits(options.limits ?? {});
  await disk.makeDirectory(directory);
  const scanned = await scanDirectory(disk, directory);
  const corruption = findCorruption(scanned);
  const choice = corruption === undefined ? "refuse" : await chooseRepair(options, scanned, corruption);
  const known = newestHardState(scanned, corruption, choice === "salvage");
  const hardState = corruption === undefined ? known : await markForRepair(disk, scanned, known);
  const hardStateFile = await HardStateFile.open(disk, directory, scanned.slots, hardState);
  // Persist the repair flag before truncating, so that after a crash the shorter log is not mistaken for a complete
  // one.
  if (corruption !== undefined) await hardStateFile.writeBoth(hardState, NO_END);
  const repairResult = await repairFiles(disk, scanned, corruption, limits.corruptFilesRetained);
  const context = { disk, directory, limits, logger };
  const archive = options.archive === undefined ? undefined : await Archive.open(context, options.archive);
  return start(context, scanned, repairResult, { hardState, file: hardStateFile }, archive);
}

async function markForRepair(disk: Disk, scanned: ScannedLog, known: HardState): Promise<HardState> {
  const { term, votedFor } = known;
  const lostEnd = await findLostEnd(disk, scanned, known);
  return { term, votedFor, healing: true, ...(lostEnd === undefined ? {} : { lostEnd }) };
}

/** Reads and verifies every file in the directory. */
async function scanDirectory(disk: Disk, directory: string): Promise<ScannedLog> {
  const slots = await readHardStateFile(disk, directory);
  const snapshots = await findSnapshot(disk, directory);
  const group = await readGroupFile(disk, directory);
  return { directory, snapshots, recovered: await recoverSegments(disk, directory), slots, group };
}

/** Rejects with the corruption error if the choice is "refuse". */
async function chooseRepair(
  options: OpenOptions,
  scanned: ScannedLog,
  corruption: LogCorruptionError,
): Promise<RepairChoice> {
  const { disk, directory, repair = "refuse" } = options;
  const { newest } = scanned.snapshots;
  const path = newest === undefined ? undefined : snapshotPath(directory, newest);
  const readSnapshot = async (): Promise<SnapshotReader | undefined> =>
    path === undefined ? undefined : SnapshotReader.open(disk, path);
  const { entries } = scanned.recovered;
  const choice = typeof repair === "string" ? repair : await repair({ corruption, entries, readSnapshot });
  if (choice === "refuse") throw corruption;
  return choice;
}

interface RepairResult {
  readonly recovered: Recovered;
  /** The newest segment, open for appending. */
  readonly file: DiskFile | undefined;
  readonly repaired: readonly Repair[];
}

/** Quarantines corrupt files, truncates the tail and removes temporary files. */
async function repairFiles(
  disk: Disk,
  scanned: ScannedLog,
  corruption: LogCorruptionError | undefined,
  retainCount: number,
): Promise<RepairResult> {
  const { directory, snapshots } = scanned;
  const quarantine = await Quarantine.open(disk, directory);
  const isUnusable = corruption !== undefined && hasGapAfterSnapshot(scanned);
  const recovered = isUnusable ? withoutEntries(scanned.recovered) : scanned.recovered;
  const { segments, corruption: segmentCorruption } = scanned.recovered;
  const unusable = [...(isUnusable ? segments : []), ...(segmentCorruption?.unusable ?? [])];
  for (const { path } of unusable.reverse()) await quarantine.move(path);
  for (const { error } of snapshots.corrupt) await quarantine.move(error.file);
  const last = recovered.segments.at(-1);
  if (segmentCorruption?.isWithinLast === true && last !== undefined) await quarantine.copy(last.path);
  await quarantine.finish(retainCount);
  const repaired = [...(isUnusable ? [] : recovered.repaired), ...skippedSnapshots(snapshots)];
  if (corruption !== undefined) {
    const { file, offset, why } = corruption;
    repaired.unshift({ kind: "damageCut", file, offset, why, putAside: quarantine.names });
  }
  return { recovered, repaired, file: await truncateTail(disk, directory, recovered) };
}

async function start(
  context: WriterContext,
  scanned: ScannedLog,
  { recovered, file, repaired }: RepairResult,
  { hardState, file: hardStateFile }: { readonly hardState: HardState; readonly file: HardStateFile },
  archive: Archive | undefined,
): Promise<OpenedLog> {
  const { disk, directory, limits, logger } = context;
  const { newest } = scanned.snapshots;
  const { segments, position, end } = recovered;
  const sequence = segments.at(-1)?.sequence;
  await hardStateFile.writeBoth(hardState, sequence === undefined ? NO_END : { sequence, offset: end });
  const writer = new SegmentWriter(context, { ...recovered, hardState, hardStateFile, file });
  const dropped = conflictingSnapshot(newest, recovered);
  // This batch proves to the next start that all earlier batches were durable.
  const isSame = isSameHardState(hardState, recovered.hardState);
  const firstAppend = writer.append([], isSame ? undefined : hardState);
  await (dropped === undefined ? firstAppend : Promise.all([firstAppend, writer.reset(dropped)]));
  const all: Repair[] = [...repaired];
  if (dropped !== undefined) all.push({ kind: "entriesDropped", snapshot: dropped });
  logRepairs(logger, all);
  const fail = (failure: LogIoError): LogIoError => writer.fail(failure);
  const remove =
    archive === undefined ? undefined : (point: LogPoint) => archive.addSnapshot(point, segments);
  const snapshots = new Snapshots({ disk, directory, limits, fail, remove }, newest);
  const log = new Log({ disk, directory, limits, logger, segments, position, writer, snapshots, archive });
  const entries = dropped === undefined ? recovered.entries : [];
  const commit = asIndex(Math.min(recovered.commit, log.lastIndex));
  return { log, hardState, snapshot: newest, entries, commit, repaired: all, group: scanned.group };
}

function logRepairs(logger: Logger, repaired: readonly Repair[]): void {
  for (const { kind, ...fields } of repaired) {
    if (kind === "zerosCut") logger.debug(`log.${kind}`, fields);
    else if (kind === "damageCut") logger.error(`log.${kind}`, fields);
    else logger.warn(`log.${kind}`, fields);
  }
}

function isSameHardState(a: HardState, b: HardState): boolean {
  const isSameEnd = a.lostEnd?.index === b.lostEnd?.index && a.lostEnd?.term === b.lostEnd?.term;
  return a.term === b.term && a.votedFor === b.votedFor && a.healing === b.healing && isSameEnd;
}

/**
 * Returns the snapshot's position if the entries do not match it. This happens after a crash between installing a
 * snapshot and `resetTo`.
 */
function conflictingSnapshot(snapshot: SnapshotMeta | undefined, recovered: Recovered): LogPoint | undefined {
  const { position } = recovered;
  if (snapshot === undefined) return undefined;
  const { index, term } = snapshot;
  const known = position.termAt(index);
  if (known === term || (index === position.base && known === undefined)) return undefined;
  return { index, term };
}

function skippedSnapshots(scanned: FoundSnapshots): Repair[] {
  return scanned.corrupt.map(({ error }) => ({ kind: "snapshotSkipped", file: error.file, why: error.why }));
}

/**
 * Truncates the tail, removes temporary files and opens the newest segment. The last batch is rewritten: if its fsync
 * had failed, it could still be readable from the page cache, and a later fsync would succeed without writing it.
 */
async function truncateTail(
  disk: Disk,
  directory: string,
  recovered: Recovered,
): Promise<DiskFile | undefined> {
  await removeTemporaries(disk, directory);
  if (recovered.incompleteSegment !== undefined) await disk.remove(recovered.incompleteSegment);
  await disk.syncDirectory(directory);
  const newest = recovered.segments.at(-1);
  if (newest === undefined) return undefined;
  const file = await disk.open(newest.path);
  if (recovered.fileBytes > recovered.end) {
    await file.truncate(recovered.end);
    await file.sync();
  }
  await file.write(recovered.lastWrite.offset, recovered.lastWrite.bytes);
  await file.sync();
  return file;
}

function resolveLimits(overrides: Partial<LogLimits>): LogLimits {
  const limits = { ...DEFAULT_LOG_LIMITS, ...overrides };
  const overhead = BATCH_HEADER_BYTES + SMALL_RECORD_BYTES_MAX;
  assert(limits.entryBytesMax + overhead <= limits.batchBytesMax, "the largest entry must fit in a batch", {
    ...limits,
  });
  assert(
    limits.batchBytesMax + 2 * SECTOR_BYTES <= limits.segmentBytesMax,
    "the largest batch must fit in a segment",
    {
      ...limits,
    },
  );
  assert(limits.segmentBytesMax < 2 ** 32, "segment offsets must fit in 32 bits", { ...limits });
  assert(limits.snapshotsRetained >= 1 && limits.snapshotBlockBytes >= 1, "invalid snapshot limits", {
    ...limits,
  });
  return limits;
}
