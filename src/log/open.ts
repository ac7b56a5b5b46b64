// Opens a log. Scans the whole directory first, so that a corrupt log can be rejected unmodified. Then repairs the tail
// and ensures that all returned data is durable.
import { assert, InvariantError } from "../kernel/assert.ts";
import { asIndex, type LogIndex } from "../kernel/ids.ts";
import type { Disk, DiskFile, Tracer } from "../kernel/ports.ts";
import { silentTracer } from "../kernel/ports.ts";
import type { ArchiveOptions } from "./archive.ts";
import { Archive } from "./archive.ts";
import type { FoundLog } from "./assess.ts";
import { findDamage, isOutOfReach, newestHardState, withoutEntries } from "./assess.ts";
import { SMALL_RECORD_BYTES_MAX } from "./batch.ts";
import { LogDamage, LogFailure } from "./errors.ts";
import { BATCH_HEADER_BYTES, SECTOR_BYTES } from "./format.ts";
import { readGroupFile } from "./group-file.ts";
import { HardStateFile, NO_END, readHardStateFile } from "./hard-state-file.ts";
import type { LogLimits } from "./limits.ts";
import { DEFAULT_LOG_LIMITS } from "./limits.ts";
import { Log } from "./log.ts";
import { lostEndOf } from "./lost-end.ts";
import { PutAside } from "./put-aside.ts";
import type { Recovered } from "./recovery.ts";
import { recoverSegments } from "./recovery.ts";
import type { WriterPlace } from "./segment-writer.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { SnapshotReader } from "./snapshot-reader.ts";
import type { FoundSnapshots } from "./snapshot-store.ts";
import { findSnapshot, removeTemporaries, snapshotPath } from "./snapshot-store.ts";
import { Snapshots } from "./snapshots.ts";
import type { HardState, LogEntry, LogPoint, Repair, SnapshotMeta } from "./types.ts";

export interface OpenOptions {
  readonly disk: Disk;
  /** The log's directory. Created if it does not exist. */
  readonly directory: string;
  readonly limits?: Partial<LogLimits>;
  readonly tracer?: Tracer;
  /** Archives compacted files. Without this option they are deleted. */
  readonly archive?: ArchiveOptions;
  /** How to handle corrupt or missing durable data. Defaults to "refuse". */
  readonly repair?: RepairChoice | ((damaged: DamagedLog) => Promise<RepairChoice>);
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
export interface DamagedLog {
  readonly damage: LogDamage;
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
    if (error instanceof LogDamage || error instanceof LogFailure || error instanceof InvariantError)
      throw error;
    throw new LogFailure("opening", error);
  }
}

async function open(options: OpenOptions): Promise<OpenedLog> {
  const { disk, directory, tracer = silentTracer } = options;
  const limits = checkedLimits(options.limits ?? {});
  await disk.makeDirectory(directory);
  const found = await look(disk, directory);
  const damage = findDamage(found);
  const choice = damage === undefined ? "refuse" : await chosen(options, found, damage);
  const known = newestHardState(found, damage, choice === "salvage");
  const hardState = damage === undefined ? known : await healingFrom(disk, found, known);
  const hardStateFile = await HardStateFile.open(disk, directory, found.slots, hardState);
  // Persist the repair flag before truncating, so that after a crash the shorter log is not mistaken for a complete
  // one.
  if (damage !== undefined) await hardStateFile.writeBoth(hardState, NO_END);
  const mended = await mend(disk, found, damage, limits.damagedFilesKept);
  const place = { disk, directory, limits, tracer };
  const archive = options.archive === undefined ? undefined : await Archive.open(place, options.archive);
  return start(place, found, mended, { hardState, file: hardStateFile }, archive);
}

async function healingFrom(disk: Disk, found: FoundLog, known: HardState): Promise<HardState> {
  const { term, votedFor } = known;
  const lostEnd = await lostEndOf(disk, found, known);
  return { term, votedFor, healing: true, ...(lostEnd === undefined ? {} : { lostEnd }) };
}

/** Reads and verifies every file in the directory. */
async function look(disk: Disk, directory: string): Promise<FoundLog> {
  const slots = await readHardStateFile(disk, directory);
  const snapshots = await findSnapshot(disk, directory);
  const group = await readGroupFile(disk, directory);
  return { directory, snapshots, recovered: await recoverSegments(disk, directory), slots, group };
}

/** Rejects with the corruption error if the choice is "refuse". */
async function chosen(options: OpenOptions, found: FoundLog, damage: LogDamage): Promise<RepairChoice> {
  const { disk, directory, repair = "refuse" } = options;
  const { newest } = found.snapshots;
  const path = newest === undefined ? undefined : snapshotPath(directory, newest);
  const readSnapshot = async (): Promise<SnapshotReader | undefined> =>
    path === undefined ? undefined : SnapshotReader.open(disk, path);
  const { entries } = found.recovered;
  const choice = typeof repair === "string" ? repair : await repair({ damage, entries, readSnapshot });
  if (choice === "refuse") throw damage;
  return choice;
}

interface Mended {
  readonly recovered: Recovered;
  /** The newest segment, open for appending. */
  readonly file: DiskFile | undefined;
  readonly repaired: readonly Repair[];
}

/** Quarantines corrupt files, truncates the tail and removes temporary files. */
async function mend(
  disk: Disk,
  found: FoundLog,
  damage: LogDamage | undefined,
  kept: number,
): Promise<Mended> {
  const { directory, snapshots } = found;
  const aside = await PutAside.begin(disk, directory);
  const isUseless = damage !== undefined && isOutOfReach(found);
  const recovered = isUseless ? withoutEntries(found.recovered) : found.recovered;
  const { segments, damage: segmentDamage } = found.recovered;
  const useless = [...(isUseless ? segments : []), ...(segmentDamage?.useless ?? [])];
  for (const { path } of useless.reverse()) await aside.file(path);
  for (const { error } of snapshots.damaged) await aside.file(error.file);
  const last = recovered.segments.at(-1);
  if (segmentDamage?.isWithinLast === true && last !== undefined) await aside.copy(last.path);
  await aside.end(kept);
  const repaired = [...(isUseless ? [] : recovered.repaired), ...skipped(snapshots)];
  if (damage !== undefined) {
    const { file, offset, why } = damage;
    repaired.unshift({ kind: "damageCut", file, offset, why, putAside: aside.names });
  }
  return { recovered, repaired, file: await cutTail(disk, directory, recovered) };
}

async function start(
  place: WriterPlace,
  found: FoundLog,
  { recovered, file, repaired }: Mended,
  { hardState, file: hardStateFile }: { readonly hardState: HardState; readonly file: HardStateFile },
  archive: Archive | undefined,
): Promise<OpenedLog> {
  const { disk, directory, limits, tracer } = place;
  const { newest } = found.snapshots;
  const { segments, position, end } = recovered;
  const sequence = segments.at(-1)?.sequence;
  await hardStateFile.writeBoth(hardState, sequence === undefined ? NO_END : { sequence, offset: end });
  const writer = new SegmentWriter(place, { ...recovered, hardState, hardStateFile, file });
  const dropped = conflicting(newest, recovered);
  // This batch proves to the next start that all earlier batches were durable.
  const isSame = isSameHardState(hardState, recovered.hardState);
  const begun = writer.append([], isSame ? undefined : hardState);
  await (dropped === undefined ? begun : Promise.all([begun, writer.reset(dropped)]));
  const all: Repair[] = [...repaired];
  if (dropped !== undefined) all.push({ kind: "entriesDropped", snapshot: dropped });
  trace(tracer, all);
  const fail = (failure: LogFailure): LogFailure => writer.fail(failure);
  const remove =
    archive === undefined ? undefined : (point: LogPoint) => archive.takeSnapshot(point, segments);
  const snapshots = new Snapshots({ disk, directory, limits, fail, remove }, newest);
  const log = new Log({ disk, directory, limits, tracer, segments, position, writer, snapshots, archive });
  const entries = dropped === undefined ? recovered.entries : [];
  const commit = asIndex(Math.min(recovered.commit, log.lastIndex));
  return { log, hardState, snapshot: newest, entries, commit, repaired: all, group: found.group };
}

function trace(tracer: Tracer, repaired: readonly Repair[]): void {
  for (const { kind, ...facts } of repaired) {
    if (kind === "zerosCut") tracer.debug(`log.${kind}`, facts);
    else if (kind === "damageCut") tracer.error(`log.${kind}`, facts);
    else tracer.warn(`log.${kind}`, facts);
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
function conflicting(snapshot: SnapshotMeta | undefined, recovered: Recovered): LogPoint | undefined {
  const { position } = recovered;
  if (snapshot === undefined) return undefined;
  const { index, term } = snapshot;
  const known = position.termAt(index);
  if (known === term || (index === position.base && known === undefined)) return undefined;
  return { index, term };
}

function skipped(found: FoundSnapshots): Repair[] {
  return found.damaged.map(({ error }) => ({ kind: "snapshotSkipped", file: error.file, why: error.why }));
}

/**
 * Truncates the tail, removes temporary files and opens the newest segment. The last batch is rewritten: if its fsync
 * had failed, it could still be readable from the page cache, and a later fsync would succeed without writing it.
 */
async function cutTail(disk: Disk, directory: string, recovered: Recovered): Promise<DiskFile | undefined> {
  await removeTemporaries(disk, directory);
  if (recovered.unborn !== undefined) await disk.remove(recovered.unborn);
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

function checkedLimits(given: Partial<LogLimits>): LogLimits {
  const limits = { ...DEFAULT_LOG_LIMITS, ...given };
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
  assert(limits.snapshotsKept >= 1 && limits.snapshotBlockBytes >= 1, "invalid snapshot limits", {
    ...limits,
  });
  return limits;
}
