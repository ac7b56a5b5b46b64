// Read-only access to a log for tools. Safe to use while a master is writing.
import { asIndex, asTerm, type LogIndex } from "../kernel/ids.ts";
import type { Disk, DiskFile } from "../kernel/ports.ts";
import type { ArchivedFile } from "./archive/files.ts";
import { listArchive, readArchived } from "./archive/files.ts";
import type { Compressor } from "./compression.ts";
import { LogCorruptionError, UnsupportedLogFormatError } from "./errors.ts";
import type { Segment } from "./recovery/replay-segments.ts";
import { listSegments } from "./recovery/replay-segments.ts";
import { type Salvaged, salvage } from "./recovery/salvage.ts";
import { findLaterBatch } from "./recovery/tail.ts";
import { listSnapshots, snapshotPath } from "./snapshots/files.ts";
import { SnapshotReader } from "./snapshots/reader.ts";
import type { HardState, LogEntry, LogPoint } from "./types.ts";
import type { SegmentHeader } from "./wal/format.ts";
import { decodeSegmentHeader, isZero, SECTOR_BYTES, SEGMENT_FORMAT_VERSION } from "./wal/format.ts";
import type { ScanEnd } from "./wal/segment-scan.ts";
import { scanSegment } from "./wal/segment-scan.ts";

/** Records are returned in write order. A later entry with the same or a lower index replaces an earlier one. */
export type LogRecord =
  /** Snapshots come first, oldest first. Their content is not verified. */
  | {
      readonly kind: "snapshot";
      readonly file: string;
      readonly point: LogPoint;
      readonly isArchived: boolean;
    }
  | {
      readonly kind: "segment";
      readonly file: string;
      readonly header: SegmentHeader;
      /** The uncompressed size. */
      readonly bytes: number;
      readonly isArchived: boolean;
    }
  | { readonly kind: "entry"; readonly entry: LogEntry }
  | { readonly kind: "hardState"; readonly hardState: HardState }
  /** All earlier entries were discarded. The log continues after `point`. */
  | { readonly kind: "reset"; readonly point: LogPoint }
  /** The commit index at that time. */
  | { readonly kind: "commit"; readonly index: LogIndex }
  /** Corruption. In the archive, reading continues with the next segment. In the live log, it stops. */
  | { readonly kind: "damage"; readonly file: string; readonly offset: number; readonly why: string };

export interface ReadOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** The compressors for archived files. Without any, the archive is skipped. */
  readonly compressors?: readonly Compressor[];
  /** Skips segments that end before this index. The first records may still precede it. */
  readonly from?: number;
}

/**
 * Yields all records of a log and its archive. A torn tail or a concurrently removed segment ends the iteration without
 * an error. Rejects with LogCorruptionError if there is a gap between segments.
 */
export async function* readLog(options: ReadOptions): AsyncGenerator<LogRecord, void, undefined> {
  const { disk, directory, compressors = [], from = 0 } = options;
  yield* await listAllSnapshots(options);
  const segments = await listSegmentsWithRetry(disk, directory);
  const first = segments[0]?.sequence ?? Number.POSITIVE_INFINITY;
  const continuity = new ContinuityChecker();
  // List the archive again to find segments that were moved there between the two listings.
  const known = compressors.length === 0 ? [] : (await listArchive(disk, directory)).files;
  const old = known.filter(({ kind, order }) => kind === "segment" && order < first);
  const start = findSegmentFor(from, [
    ...old.map(({ detail }) => detail),
    ...segments.map(({ firstIndex }) => firstIndex),
  ]);
  for (const item of old.slice(start)) yield* readArchivedSegment(options, item, continuity);
  yield* readSegments(disk, segments.slice(Math.max(0, start - old.length)), continuity);
}

type SnapshotRecord = Extract<LogRecord, { kind: "snapshot" }>;

/** Lists the snapshots of a log and its archive, oldest first. Reads only the names of files. */
export async function listAllSnapshots({
  disk,
  directory,
  compressors = [],
}: ReadOptions): Promise<SnapshotRecord[]> {
  const archived = compressors.length === 0 ? [] : (await listArchive(disk, directory)).files;
  const records = archived.filter(({ kind }) => kind === "snapshot").map(archivedSnapshot);
  for (const point of (await listSnapshots(disk, directory)).reverse())
    records.push({ kind: "snapshot", file: snapshotPath(directory, point), point, isArchived: false });
  return records;
}

/** Returns the position of the last segment whose first index is at most `index`. */
function findSegmentFor(index: number, firstIndexes: readonly number[]): number {
  return Math.max(
    0,
    firstIndexes.findLastIndex((first) => first <= index),
  );
}

/**
 * Opens a snapshot that `readLog` reported, or returns undefined if it has been deleted. The reader must be closed.
 * Rejects with LogCorruptionError.
 */
export async function openSnapshot(
  { disk, directory, compressors = [] }: ReadOptions,
  { index, term }: LogPoint,
): Promise<SnapshotReader | undefined> {
  const isListed = async (): Promise<boolean> =>
    (await listSnapshots(disk, directory)).some((item) => item.index === index && item.term === term);
  if (await isListed()) {
    try {
      return await SnapshotReader.open(disk, snapshotPath(directory, { index, term }));
    } catch (error) {
      // Removed or archived since it was listed.
      if (await isListed()) throw error;
    }
  }
  const archived = (await listArchive(disk, directory)).files.find(
    (item) => item.kind === "snapshot" && item.order === index && item.detail === term,
  );
  const bytes = archived === undefined ? undefined : await readArchived(disk, archived, compressors);
  if (archived === undefined || bytes === undefined) return undefined;
  return SnapshotReader.fromFile(archived.path, inMemoryFile(bytes));
}

function archivedSnapshot({ path, order, detail }: ArchivedFile): SnapshotRecord {
  const point = { index: asIndex(order), term: asTerm(detail) };
  return { kind: "snapshot", file: path, point, isArchived: true };
}

async function* readArchivedSegment(
  { disk, directory, compressors = [] }: ReadOptions,
  file: ArchivedFile,
  continuity: ContinuityChecker,
): AsyncGenerator<LogRecord> {
  try {
    const bytes = await readArchivedWithRetry(disk, directory, file, compressors);
    if (bytes === undefined) return;
    const read = readSegment(file.path, file.order, bytes, { isNewest: false, isArchived: true });
    yield* continuity.check(file.path, file.order, read);
    yield* read.records;
  } catch (error) {
    if (!(error instanceof LogCorruptionError) || error instanceof UnsupportedLogFormatError) throw error;
    yield { kind: "damage", file: error.file, offset: error.offset, why: error.why };
  }
}

/** Reads an archived file that may have been compressed, and therefore renamed, since it was listed. */
async function readArchivedWithRetry(
  disk: Disk,
  directory: string,
  file: ArchivedFile,
  compressors: readonly Compressor[],
): Promise<Uint8Array | undefined> {
  const bytes = await readArchived(disk, file, compressors);
  if (bytes !== undefined || file.suffix !== "") return bytes;
  const { files } = await listArchive(disk, directory);
  const renamed = files.find((item) => item.kind === file.kind && item.order === file.order);
  return renamed === undefined ? undefined : readArchived(disk, renamed, compressors);
}

async function* readSegments(
  disk: Disk,
  segments: readonly Segment[],
  continuity: ContinuityChecker,
): AsyncGenerator<LogRecord> {
  for (const [i, { path, sequence }] of segments.entries()) {
    const salvaged = await salvage(disk, path);
    if (salvaged === undefined) continue;
    const isNewest = i === segments.length - 1;
    const read = readSalvaged(path, sequence, salvaged, isNewest);
    const gaps = continuity.check(path, sequence, read);
    // Report a discontinuity before the segment's own records.
    yield* gaps;
    if (gaps.length > 0) return;
    yield* read.records;
    if (!read.canContinue) return;
  }
}

/** Ends with a corruption record at the first unreadable offset. */
function readSalvaged(
  path: string,
  sequence: number,
  { bytes, unreadable }: Salvaged,
  isNewest: boolean,
): SegmentContents {
  if (unreadable === undefined) return readSegment(path, sequence, bytes, { isNewest, isArchived: false });
  const { offset, why } = unreadable;
  const prefix = bytes.subarray(0, offset);
  const { records } = readSegment(path, sequence, prefix, { isNewest: true, isArchived: false });
  return endWithCorruption(
    records.filter(({ kind }) => kind !== "damage"),
    path,
    offset,
    `read error: ${why}`,
  );
}

/** A listing that races with compaction may show a false gap, so retry once. */
async function listSegmentsWithRetry(disk: Disk, directory: string): Promise<readonly Segment[]> {
  try {
    return await listSegments(disk, directory);
  } catch (error) {
    if (error instanceof LogCorruptionError) return listSegments(disk, directory);
    throw error;
  }
}

interface SegmentContents {
  readonly records: readonly LogRecord[];
  readonly canContinue: boolean;
  /** The checksum of the last record, or undefined if the segment is incomplete. */
  readonly chain: number | undefined;
}

/** Checks each segment's header against the end of the previous segment. */
class ContinuityChecker {
  #sequence = 0;
  #chain: number | undefined;
  #last = 0;

  /** Returns a corruption record if the segment provably does not continue the previous one. */
  check(file: string, sequence: number, { records, chain }: SegmentContents): readonly LogRecord[] {
    const [head] = records;
    if (head?.kind !== "segment") return [];
    const { header } = head;
    const isNext = sequence === this.#sequence + 1 && this.#chain !== undefined;
    const follows = header.chain === this.#chain && header.firstIndex === this.#last + 1;
    this.#sequence = sequence;
    this.#chain = chain;
    this.#last = header.firstIndex - 1;
    for (const record of records) {
      if (record.kind === "entry") this.#last = record.entry.index;
      if (record.kind === "reset") this.#last = record.point.index;
    }
    if (!isNext || follows) return [];
    const why = "the previous segment is missing records that were durable";
    return [{ kind: "damage", file, offset: 40, why }];
  }
}

function readSegment(
  file: string,
  sequence: number,
  bytes: Uint8Array,
  { isNewest, isArchived }: { readonly isNewest: boolean; readonly isArchived: boolean },
): SegmentContents {
  if (bytes.length < SECTOR_BYTES || isZero(bytes, 0, SECTOR_BYTES))
    return isNewest
      ? { records: [], canContinue: false, chain: undefined }
      : endWithCorruption([], file, 0, "the segment has no header");
  const decoded = decodeSegmentHeader(bytes);
  if (decoded.kind === "unsupported")
    throw new UnsupportedLogFormatError(file, decoded.version, SEGMENT_FORMAT_VERSION);
  if (decoded.kind === "bad") return endWithCorruption([], file, 0, decoded.why);
  const { header } = decoded;
  const records: LogRecord[] = [{ kind: "segment", file, header, bytes: bytes.length, isArchived }];
  const end = scanSegment(bytes, sequence, decoded.header.chain, {
    entry: (entry) => records.push({ kind: "entry", entry }),
    hardState: (hardState) => records.push({ kind: "hardState", hardState }),
    reset: (point) => records.push({ kind: "reset", point }),
    commit: (index) => records.push({ kind: "commit", index }),
  });
  const why = end.stop?.why;
  if (why === undefined || mayBeTornWrite(bytes, sequence, end, isNewest))
    return { records, canContinue: true, chain: end.chain };
  return endWithCorruption(records, file, end.offset, why);
}

/**
 * A reader can see any part of a write in progress, so only a later batch proves that the newest segment is corrupt.
 */
function mayBeTornWrite(bytes: Uint8Array, sequence: number, end: ScanEnd, isNewest: boolean): boolean {
  if (!isNewest) return isZero(bytes, end.offset, bytes.length);
  return findLaterBatch(bytes, sequence, end.offset + SECTOR_BYTES) === undefined;
}

function endWithCorruption(
  records: readonly LogRecord[],
  file: string,
  offset: number,
  why: string,
): SegmentContents {
  return {
    records: [...records, { kind: "damage", file, offset, why }],
    canContinue: false,
    chain: undefined,
  };
}

/** A read-only file backed by a buffer. */
function inMemoryFile(bytes: Uint8Array): DiskFile {
  const noop = async (): Promise<void> => undefined;
  return {
    size: async () => bytes.length,
    read: async (offset, length) => bytes.subarray(offset, offset + length),
    write: noop,
    truncate: noop,
    sync: noop,
    close: noop,
  };
}
