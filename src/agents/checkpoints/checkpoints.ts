// The agent's checkpoints: keyed records in a journal of atomic, checksummed batches. The journal is the file
// `checkpoints-<n>` with the highest n.
//
// A frame holds the payload's length and CRC-32 (each a little-endian u32), then a msgpack list of [key, record or
// null]. A torn final frame is discarded; corruption before it is an error. The file ends with preallocated zeros, so
// that changes can still be checkpointed on a full disk. When those are used up, the journal is compacted into a
// preallocated spare file, and the old file becomes the spare.

import { crc32 } from "node:zlib";
import { Packr } from "msgpackr";
import { isDiskFull } from "../../kernel/errors.ts";
import { maxOf } from "../../kernel/lists.ts";
import type { Disk, DiskFile } from "../../kernel/ports.ts";
import {
  CHECKPOINT_COMPACT_BYTES_MIN,
  CHECKPOINT_FRAME_BYTES_MAX,
  CHECKPOINT_PREALLOCATE_BYTES,
} from "../limits.ts";

const HEADER_BYTES = 8;
const COMPACT_FACTOR = 4;
const DIR = "checkpoints";
const TEMP_PATH = `${DIR}/draft`;
const SPARE_PATH = `${DIR}/spare`;
/**
 * Byte patterns that indicate a secret in a packed record: the type of a variable or volume, the image pull config
 * field, and the password of shared storage.
 */
const SECRET_MARKS = ["\xa6SECRET", "\xa6config", "\xa8password"].map((mark) => Buffer.from(mark, "latin1"));
const packr = new Packr({ useRecords: false });

/** A key with its packed record, or with null to delete the record. */
export type Change = readonly [key: string, record: Uint8Array | null];

export function packRecord(record: unknown): Uint8Array {
  return new Uint8Array(packr.pack(record));
}

/** The journal is unreadable because it was corrupted after it was written. */
export class CheckpointCorruptionError extends Error {}

export interface Checkpoints {
  /** The latest record of every key at the time the journal was opened. */
  readonly recovered: ReadonlyMap<string, unknown>;
  /**
   * Makes the changes durable, atomically. Calls must not overlap. After a rejection the disk's contents are unknown,
   * and the agent must exit.
   */
  commit(changes: readonly Change[]): Promise<void>;
  /** True if the file still contains a deleted record that held a secret. */
  readonly hasDeletedSecrets: boolean;
  /**
   * Rewrites the file with only the live records, if the disk has space. Must not overlap a commit, and fails like one.
   */
  compact(): Promise<void>;
  close(): Promise<void>;
}

/**
 * @param waitForSpace called when the disk is full; the write is retried when it resolves. Without it, the commit
 * rejects.
 * @throws CheckpointCorruptionError, or the disk's own error
 */
export async function openCheckpoints(disk: Disk, waitForSpace?: () => Promise<void>): Promise<Checkpoints> {
  await disk.makeDirectory(DIR);
  const generations = (await disk.list(DIR)).map(parseGeneration).filter((n) => n > 0);
  const newest = maxOf(generations, 1);
  const file = await disk.open(journalPath(newest));
  await disk.syncDirectory(DIR);
  const journal = new Journal(disk, file, newest, waitForSpace);
  await journal.load();
  await journal.removeOtherGenerations();
  return journal;
}

class Journal implements Checkpoints {
  readonly #disk: Disk;
  #file: DiskFile;
  #generation: number;
  readonly #waitForSpace: (() => Promise<void>) | undefined;
  /** Offset of the next batch. */
  #size = 0;
  /** File size, including the preallocated zeros. */
  #allocatedBytes = 0;
  #liveBytes = 0;
  /** How much of the spare file this process has filled with zeros. */
  #spareBytes = 0;
  /** A compaction that failed on a full disk is retried at this size. */
  #compactFrom = 0;
  /** The packed record of every live key, for compaction. */
  readonly #live = new Map<string, Uint8Array>();
  recovered: ReadonlyMap<string, unknown> = new Map();
  hasDeletedSecrets = false;

  constructor(disk: Disk, file: DiskFile, generation: number, waitForSpace?: () => Promise<void>) {
    this.#disk = disk;
    this.#file = file;
    this.#generation = generation;
    this.#waitForSpace = waitForSpace;
  }

  async load(): Promise<void> {
    this.#allocatedBytes = await this.#file.size();
    const bytes = await this.#file.read(0, this.#allocatedBytes);
    const written = lengthWithoutZeros(bytes);
    const last = this.#readFrames(bytes, written);
    const torn = Math.max(0, written - this.#size);
    if (torn > 0) await this.#file.write(this.#size, new Uint8Array(torn));
    // Rewrite the last batch. If its sync had failed, reads would still find it in the page cache, and a later sync
    // would succeed without writing it.
    if (last < this.#size) await this.#file.write(last, bytes.subarray(last, this.#size));
    if (this.#allocatedBytes > 0) await this.#file.sync();
    this.recovered = new Map([...this.#live].map(([key, packed]) => [key, packr.unpack(packed)]));
  }

  async removeOtherGenerations(): Promise<void> {
    const current = journalPath(this.#generation);
    const names = (await this.#disk.list(DIR)).map((name) => `${DIR}/${name}`);
    const others = names.filter((path) => path !== current && path !== SPARE_PATH);
    for (const path of others) await this.#disk.remove(path);
    if (others.length > 0) await this.#disk.syncDirectory(DIR);
  }

  async commit(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    for (const [key, record] of changes) this.#applyChange(key, record);
    const frame = encodeFrame(changes);
    await this.#preallocate(this.#size + frame.length);
    await this.#append(frame);
    await this.#growSpare();
    if (this.#needsCompaction()) await this.compact();
  }

  /** A write that failed on a full disk leaves the file in a known state, so it is retried at the same offset. */
  async #append(frame: Uint8Array): Promise<void> {
    for (;;) {
      try {
        await this.#file.write(this.#size, frame);
        break;
      } catch (error) {
        if (!isDiskFull(error) || this.#waitForSpace === undefined) throw error;
        // The live records already include this batch.
        if (await this.#compactIntoSpare()) return;
        await this.#waitForSpace();
      }
    }
    await this.#file.sync();
    this.#size += frame.length;
    this.#allocatedBytes = Math.max(this.#allocatedBytes, this.#size);
  }

  /** The spare has room for twice the live records, which also covers their keys. */
  async #growSpare(): Promise<void> {
    const wanted = 2 * this.#liveBytes + CHECKPOINT_PREALLOCATE_BYTES;
    if (this.#spareBytes >= wanted - CHECKPOINT_PREALLOCATE_BYTES / 2) return;
    try {
      const spare = await this.#disk.open(SPARE_PATH);
      const size = Math.max(wanted, await spare.size());
      const zeros = new Uint8Array(size - this.#spareBytes);
      await spare.write(this.#spareBytes, zeros).finally(() => spare.close());
      this.#spareBytes = size;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  /**
   * Preallocates more space once half of the reserve is used.
   * @param end offset at which the pending write ends
   */
  async #preallocate(end: number): Promise<void> {
    if (this.#allocatedBytes >= end + CHECKPOINT_PREALLOCATE_BYTES / 2) return;
    const missing = end + CHECKPOINT_PREALLOCATE_BYTES - this.#allocatedBytes;
    try {
      await this.#file.write(this.#allocatedBytes, new Uint8Array(missing));
      this.#allocatedBytes += missing;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  /** @returns the offset of the last complete batch */
  #readFrames(bytes: Uint8Array, written: number): number {
    let last = 0;
    for (;;) {
      const frame = frameAt(bytes, this.#size);
      if (frame === null) break;
      for (const [key, record] of unpackChanges(frame)) this.#applyChange(key, record);
      last = this.#size;
      this.#size += HEADER_BYTES + frame.length;
    }
    assertNoCorruption(bytes, this.#size, written);
    return last;
  }

  #applyChange(key: string, record: Uint8Array | null): void {
    const old = this.#live.get(key);
    if (record === null && old !== undefined) this.hasDeletedSecrets ||= mayHoldSecret(old);
    this.#liveBytes -= old?.length ?? 0;
    if (record === null) this.#live.delete(key);
    else this.#live.set(key, record);
    this.#liveBytes += record?.length ?? 0;
  }

  #needsCompaction(): boolean {
    const size = Math.max(CHECKPOINT_COMPACT_BYTES_MIN, this.#compactFrom, COMPACT_FACTOR * this.#liveBytes);
    return this.#size > size;
  }

  async compact(): Promise<void> {
    try {
      await this.#disk.remove(TEMP_PATH);
      const frame = this.#snapshot();
      await this.#switchTo(TEMP_PATH, frame, frame.length + CHECKPOINT_PREALLOCATE_BYTES);
      await this.removeOtherGenerations();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      await this.#disk.remove(TEMP_PATH);
      this.#compactFrom = this.#size + CHECKPOINT_COMPACT_BYTES_MIN;
    }
  }

  /** Needs no free space, except on a copy-on-write file system. @returns false if the records do not fit */
  async #compactIntoSpare(): Promise<boolean> {
    const [oldPath, frame] = [journalPath(this.#generation), this.#snapshot()];
    try {
      const spare = await this.#disk.open(SPARE_PATH);
      const size = await spare.size().finally(() => spare.close());
      if (frame.length > size) return false;
      await this.#switchTo(SPARE_PATH, frame, size);
      // `#growSpare` overwrites its records, which may hold secrets.
      await this.#disk.rename(oldPath, SPARE_PATH);
      this.#spareBytes = 0;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
    return oldPath !== journalPath(this.#generation);
  }

  #snapshot(): Uint8Array {
    return this.#live.size === 0 ? new Uint8Array(0) : encodeFrame([...this.#live]);
  }

  /** Writes the next generation beside the current one. The rename makes it current. */
  async #switchTo(path: string, frame: Uint8Array, allocatedBytes: number): Promise<void> {
    const next = this.#generation + 1;
    const file = await this.#disk.open(path);
    const bytes = new Uint8Array(allocatedBytes);
    bytes.set(frame);
    await file.write(0, bytes).catch(async (error: unknown) => {
      await file.close();
      throw error;
    });
    await file.sync();
    await this.#disk.rename(path, journalPath(next));
    await this.#disk.syncDirectory(DIR);
    await this.#file.close();
    this.#file = file;
    this.#generation = next;
    this.#size = frame.length;
    this.#allocatedBytes = allocatedBytes;
    this.#compactFrom = 0;
    this.hasDeletedSecrets = false;
  }
}

function mayHoldSecret({ buffer, byteOffset, byteLength }: Uint8Array): boolean {
  const record = Buffer.from(buffer, byteOffset, byteLength);
  return SECRET_MARKS.some((mark) => record.includes(mark));
}

/**
 * Returns the length without trailing zeros. These are preallocated space, but may include the last bytes of a batch.
 */
function lengthWithoutZeros(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

function journalPath(generation: number): string {
  return `${DIR}/checkpoints-${generation}`;
}

function parseGeneration(name: string): number {
  const match = /^checkpoints-([1-9][0-9]{0,14})$/.exec(name);
  return match === null ? 0 : Number(match[1]);
}

function encodeFrame(changes: readonly Change[]): Uint8Array {
  const payload = packr.pack(changes);
  const frame = new Uint8Array(HEADER_BYTES + payload.length);
  setUint32(frame, 0, payload.length);
  setUint32(frame, 4, crc32(payload));
  frame.set(payload, HEADER_BYTES);
  return frame;
}

/** Little-endian. */
function setUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Returns the payload of the frame at an offset, or null if the frame is incomplete or corrupt. */
function frameAt(bytes: Uint8Array, offset: number): Uint8Array | null {
  if (offset + HEADER_BYTES > bytes.length) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset);
  const length = view.getUint32(0, true);
  if (length === 0 || length > CHECKPOINT_FRAME_BYTES_MAX) return null;
  const end = offset + HEADER_BYTES + length;
  if (end > bytes.length) return null;
  const payload = bytes.subarray(offset + HEADER_BYTES, end);
  return crc32(payload) === view.getUint32(4, true) ? payload : null;
}

/**
 * A batch is written only after the previous one is durable. So the bytes after the last complete frame are a torn
 * write, unless a complete frame starts somewhere in them, which means corruption.
 */
function assertNoCorruption(bytes: Uint8Array, from: number, to: number): void {
  for (let offset = from + 1; offset + HEADER_BYTES < to; offset++) {
    if (looksLikeBatch(bytes, offset + HEADER_BYTES) && frameAt(bytes, offset) !== null) {
      throw new CheckpointCorruptionError(
        `the checkpoint journal is corrupt at byte ${from}: a complete batch follows at byte ${offset}`,
      );
    }
  }
}

/**
 * Checks for a msgpack list whose first item is a pair. This avoids a checksum at nearly every offset that starts no
 * frame.
 */
function looksLikeBatch(bytes: Uint8Array, at: number): boolean {
  const marker = bytes[at] ?? 0;
  const skip = marker === 0xdc ? 3 : marker === 0xdd ? 5 : (marker & 0xf0) === 0x90 ? 1 : 0;
  return skip > 0 && bytes[at + skip] === 0x92;
}

function unpackChanges(payload: Uint8Array): readonly Change[] {
  const changes = packr.unpack(payload) as readonly Change[];
  return changes.map(([key, record]) => [key, record === null ? null : new Uint8Array(record)]);
}
