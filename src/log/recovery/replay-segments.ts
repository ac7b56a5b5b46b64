// Rebuilds the log from the segments in a directory, without modifying them. The result lists the repairs that are
// needed, any corruption, and the data before it.

import type { LogIndex } from "../../kernel/ids.ts";
import { asIndex, asTerm } from "../../kernel/ids.ts";
import type { Disk } from "../../kernel/ports.ts";
import { LogCorruptionError, UnsupportedLogFormatError } from "../errors.ts";
import { TermIndex } from "../term-index.ts";
import type { HardState, LogEntry, LogPoint, Repair } from "../types.ts";
import type { SegmentHeader } from "../wal/format.ts";
import {
  decodeSegmentHeader,
  isZero,
  parseSegmentName,
  SECTOR_BYTES,
  SEGMENT_FORMAT_VERSION,
} from "../wal/format.ts";
import type { RecordVisitor, ScanEnd } from "../wal/segment-scan.ts";
import { scanSegment } from "../wal/segment-scan.ts";
import { salvage } from "./salvage.ts";
import { classifyTail, findLaterBatch } from "./tail.ts";

/** A segment on the disk. */
export interface Segment {
  readonly path: string;
  readonly sequence: number;
  /** The log's last index plus one when the segment was created. Parsed from the file name. */
  readonly firstIndex: number;
  /** The highest entry index in the segment that no later reset has discarded, or 0. */
  maxIndex: number;
}

export interface Recovered {
  readonly segments: Segment[];
  /** The next segment gets this sequence number plus one. */
  readonly lastSequence: number;
  /** The offset after the last complete batch of the newest segment. */
  readonly end: number;
  /** The file size of the newest segment. */
  readonly fileBytes: number;
  /** The last write to the newest segment, which is the only one that may not be durable. */
  readonly lastWrite: { readonly offset: number; readonly bytes: Uint8Array };
  readonly chain: number;
  readonly hardState: HardState;
  /** The last commit index written, or 0. It may exceed the last entry's index. */
  readonly commit: LogIndex;
  /** False if the newest hard state record may have been lost to corruption. */
  readonly isHardStateKnown: boolean;
  readonly position: TermIndex;
  readonly entries: LogEntry[];
  /** The path of the newest segment if its first write never became durable. It must be removed. */
  readonly incompleteSegment: string | undefined;
  readonly repaired: Repair[];
  /** If set, the other fields describe the log before the corruption. */
  readonly corruption: SegmentCorruption | undefined;
}

/** Any defect other than a torn write at the end of the newest segment. */
export interface SegmentCorruption {
  readonly error: LogCorruptionError;
  /** True if the corrupt segment is the last of `segments`, because its beginning is valid. */
  readonly isWithinLast: boolean;
  /** Segments that must be discarded entirely. */
  readonly unusable: readonly Segment[];
}

export const NO_HARD_STATE: HardState = { term: asTerm(0), votedFor: null, healing: false };

export async function recoverSegments(disk: Disk, directory: string): Promise<Recovered> {
  const segments = await sortedSegments(disk, directory);
  const recovery = new Recovery(segments.at(-1)?.sequence ?? 0);
  for (const [i, segment] of segments.entries()) {
    const isNewest = i === segments.length - 1;
    const error = gapBefore(segments, i) ?? (await replaySegment(disk, segment, isNewest, recovery));
    if (error === undefined) continue;
    const newest = segments.at(-1);
    const tail = isNewest || newest === undefined ? undefined : await salvage(disk, newest.path);
    recovery.recordCorruption(
      error,
      segments.slice(i),
      newest,
      tail?.unreadable === undefined ? tail?.bytes : undefined,
    );
    break;
  }
  return recovery.result();
}

/** Unreadable data may have been durable, so it counts as corruption and never as a torn write. */
async function replaySegment(
  disk: Disk,
  segment: Segment,
  isNewest: boolean,
  recovery: Recovery,
): Promise<LogCorruptionError | undefined> {
  const read = await salvage(disk, segment.path);
  if (read === undefined)
    throw new LogCorruptionError(segment.path, 0, "the segment was removed while being read");
  const { bytes, unreadable } = read;
  if (unreadable === undefined) return recovery.replay(segment, bytes, isNewest);
  recovery.replay(segment, bytes.subarray(0, unreadable.offset), false, bytes.length);
  return new LogCorruptionError(segment.path, unreadable.offset, `read error: ${unreadable.why}`);
}

/** Lists the segments in write order. Rejects with LogCorruptionError if there is a gap. */
export async function listSegments(disk: Disk, directory: string): Promise<Segment[]> {
  const segments = await sortedSegments(disk, directory);
  for (const i of segments.keys()) {
    const gap = gapBefore(segments, i);
    if (gap !== undefined) throw gap;
  }
  return segments;
}

async function sortedSegments(disk: Disk, directory: string): Promise<Segment[]> {
  const segments: Segment[] = [];
  for (const name of await disk.list(directory)) {
    const parsed = parseSegmentName(name);
    if (parsed !== undefined) segments.push({ path: `${directory}/${name}`, ...parsed, maxIndex: 0 });
  }
  return segments.sort((a, b) => a.sequence - b.sequence);
}

function gapBefore(segments: readonly Segment[], i: number): LogCorruptionError | undefined {
  const [before, segment] = [segments[i - 1], segments[i]];
  if (before === undefined || segment === undefined || segment.sequence === before.sequence + 1)
    return undefined;
  const reason = `the previous segment is missing; the last one before the gap is ${before.path}`;
  return new LogCorruptionError(segment.path, 0, reason);
}

/** Replays segments in order. */
class Recovery implements RecordVisitor {
  readonly #segments: Segment[] = [];
  readonly #repaired: Repair[] = [];
  #position: TermIndex | undefined;
  #hardState = NO_HARD_STATE;
  #commit = asIndex(0);
  #entries: LogEntry[] = [];
  #chain = 0;
  #end = 0;
  #fileBytes = 0;
  #lastWrite: Recovered["lastWrite"] = { offset: 0, bytes: new Uint8Array(0) };
  #incompleteSegment: string | undefined;
  #corruption: SegmentCorruption | undefined;
  #isHardStateKnown = true;
  #path = "";
  #maxIndex = 0;
  #lastSequence: number;

  constructor(lastSequence: number) {
    this.#lastSequence = lastSequence;
  }

  /**
   * @param fileBytes the file size, if `bytes` is only a prefix
   * @returns the corruption, if any. The records before it have been replayed.
   */
  replay(
    segment: Segment,
    bytes: Uint8Array,
    isNewest: boolean,
    fileBytes = bytes.length,
  ): LogCorruptionError | undefined {
    this.#path = segment.path;
    const header = this.#header(segment, bytes, isNewest);
    if (header instanceof LogCorruptionError || header === undefined) return header;
    this.#maxIndex = 0;
    const end = scanSegment(bytes, segment.sequence, header.chain, this);
    segment.maxIndex = this.#maxIndex;
    this.#segments.push(segment);
    this.#chain = end.chain;
    this.#end = end.offset;
    this.#fileBytes = fileBytes;
    this.#lastWrite = { offset: end.lastBatch, bytes: bytes.subarray(end.lastBatch, end.offset) };
    return end.stop === undefined ? undefined : this.#onScanStopped(segment, bytes, end, isNewest);
  }

  /** @param tail the bytes of the newest segment, unless that is the corrupt one */
  recordCorruption(
    error: LogCorruptionError,
    from: readonly Segment[],
    newest: Segment | undefined,
    tail: Uint8Array | undefined,
  ): void {
    const isWithinLast = this.#segments.at(-1) === from[0];
    this.#corruption = { error, isWithinLast, unusable: isWithinLast ? from.slice(1) : from };
    const known = newest === undefined || tail === undefined ? undefined : hardStateOf(newest, tail);
    if (known !== undefined) this.#hardState = known;
    this.#isHardStateKnown = known !== undefined;
  }

  result(): Recovered {
    return {
      segments: this.#segments,
      lastSequence: this.#segments.at(-1)?.sequence ?? this.#lastSequence,
      end: this.#end,
      fileBytes: this.#fileBytes,
      lastWrite: this.#lastWrite,
      chain: this.#chain,
      hardState: this.#hardState,
      commit: this.#commit,
      isHardStateKnown: this.#isHardStateKnown,
      position: this.#position ?? new TermIndex({ index: asIndex(0), term: asTerm(0) }),
      entries: this.#entries,
      incompleteSegment: this.#incompleteSegment,
      repaired: this.#repaired,
      corruption: this.#corruption,
    };
  }

  entry(entry: LogEntry): void {
    const position = this.#requirePosition();
    if (entry.index > position.last + 1)
      throw new LogCorruptionError(this.#path, 0, `entry ${entry.index} follows entry ${position.last}`);
    position.append(entry.index, entry.term);
    const keep = Math.max(0, entry.index - firstOf(this.#entries, entry.index));
    this.#entries.length = Math.min(keep, this.#entries.length);
    this.#entries.push(entry);
    this.#maxIndex = Math.max(this.#maxIndex, entry.index);
  }

  hardState(state: HardState): void {
    this.#hardState = state;
  }

  commit(index: LogIndex): void {
    this.#commit = index;
  }

  reset(point: LogPoint): void {
    this.#commit = point.index;
    this.#requirePosition().reset(point);
    this.#entries = [];
    for (const segment of this.#segments) segment.maxIndex = 0;
    this.#maxIndex = 0;
  }

  /** Returns the verified header, or undefined if the segment's first write never became durable. */
  #header(
    segment: Segment,
    bytes: Uint8Array,
    isNewest: boolean,
  ): SegmentHeader | LogCorruptionError | undefined {
    if (isNewest && isFirstWriteTorn(bytes, segment.sequence)) return this.#drop(segment);
    if (bytes.length < SECTOR_BYTES)
      return new LogCorruptionError(segment.path, bytes.length, "the header is truncated");
    const decoded = decodeSegmentHeader(bytes);
    if (decoded.kind === "unsupported")
      throw new UnsupportedLogFormatError(segment.path, decoded.version, SEGMENT_FORMAT_VERSION);
    if (decoded.kind === "bad") return new LogCorruptionError(segment.path, 0, decoded.why);
    return this.#checkContinuity(segment, decoded.header);
  }

  #drop(segment: Segment): LogCorruptionError | undefined {
    if (this.#segments.length === 0 && segment.sequence > 1)
      return new LogCorruptionError(
        segment.path,
        0,
        "the segment is empty and the previous segment is missing",
      );
    this.#incompleteSegment = segment.path;
    this.#lastSequence = segment.sequence - 1;
    this.#repaired.push({
      kind: "segmentRemoved",
      file: segment.path,
      why: "its header was not completely written",
    });
    return undefined;
  }

  /** Checks that the header continues the previous segment. The first header defines the start of the log. */
  #checkContinuity(segment: Segment, header: SegmentHeader): SegmentHeader | LogCorruptionError {
    if (header.sequence !== segment.sequence)
      return new LogCorruptionError(segment.path, 16, `the header has sequence number ${header.sequence}`);
    if (this.#position === undefined) {
      this.#position = new TermIndex({ index: asIndex(header.firstIndex - 1), term: header.previousTerm });
      this.#hardState = header.hardState;
      this.#commit = header.commit;
      return header;
    }
    if (header.chain !== this.#chain || header.firstIndex !== this.#position.last + 1)
      return new LogCorruptionError(
        segment.path,
        40,
        "the previous segment is missing records that were durable",
      );
    return header;
  }

  #onScanStopped(
    segment: Segment,
    bytes: Uint8Array,
    end: ScanEnd,
    isNewest: boolean,
  ): LogCorruptionError | undefined {
    const reason = end.stop?.why ?? "";
    if (!isNewest) {
      if (isZero(bytes, end.offset, bytes.length)) return undefined;
      return new LogCorruptionError(segment.path, end.offset, `${reason}, and a later segment follows`);
    }
    const tail = classifyTail(bytes, segment.sequence, end);
    if (tail.kind === "damage") return new LogCorruptionError(segment.path, end.offset, tail.why);
    const location = { file: segment.path, offset: end.offset, bytes: bytes.length - end.offset };
    this.#repaired.push(
      tail.kind === "zeros"
        ? { kind: "zerosCut", ...location }
        : { kind: "tailCut", ...location, why: tail.why },
    );
    return undefined;
  }

  #requirePosition(): TermIndex {
    if (this.#position === undefined) throw new LogCorruptionError(this.#path, 0, "records before a header");
    return this.#position;
  }
}

/**
 * A segment's header and first batch are written together. If the header sector is zero or truncated and no second
 * batch proves that the write was synced, nothing in the segment was acknowledged.
 */
function isFirstWriteTorn(bytes: Uint8Array, sequence: number): boolean {
  if (bytes.length < SECTOR_BYTES) return true;
  if (!isZero(bytes, 0, SECTOR_BYTES)) return false;
  return findLaterBatch(bytes, sequence, 2 * SECTOR_BYTES) === undefined;
}

/** Reads the hard state from the newest segment only. Returns undefined if that segment is corrupt too. */
function hardStateOf(newest: Segment, bytes: Uint8Array): HardState | undefined {
  const recovery = new Recovery(newest.sequence);
  if (recovery.replay(newest, bytes, true) !== undefined) return undefined;
  const { incompleteSegment, hardState } = recovery.result();
  return incompleteSegment === undefined ? hardState : undefined;
}

function firstOf(entries: readonly LogEntry[], fallback: LogIndex): number {
  return entries[0]?.index ?? fallback;
}
