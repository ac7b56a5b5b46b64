// The agent's memory on disk: keyed records in one journal of checksummed batches. A batch is there whole or not at
// all. File `checkpoints-<n>`; the highest n counts. Frame: length and CRC-32 of the payload (little-endian u32 each),
// then a msgpack list of [key, record or null]. A torn end is cut off; damage before the end is refused. The file goes on
// with zeros: room that is taken before it is needed, so that what becomes of tasks can be written down on a full disk.
import { Packr } from "msgpackr";
import { maxOf } from "../kernel/lists.ts";
import type { Disk, DiskFile } from "../kernel/ports.ts";
import { crc32 } from "./crc32.ts";
import { CHECKPOINT_COMPACT_BYTES_MIN, CHECKPOINT_FRAME_BYTES_MAX, CHECKPOINT_ROOM_BYTES } from "./limits.ts";

const HEADER_BYTES = 8;
const COMPACT_FACTOR = 4;
const FOLDER = "checkpoints";
const DRAFT = `${FOLDER}/draft`;
/** As packed in a task or executor with a secret: the type of a variable or volume, and the field of an image pull config. */
const SECRET_MARKS = ["\xa6SECRET", "\xa6config"].map((mark) => Buffer.from(mark, "latin1"));
const packr = new Packr({ useRecords: false });

/** A key with its packed record, or null to forget it. */
export type Change = readonly [key: string, record: Uint8Array | null];

export function packRecord(record: unknown): Uint8Array {
  return new Uint8Array(packr.pack(record));
}

/** The journal cannot be read: it was damaged after it had been written. */
export class CheckpointDamage extends Error {}

export interface Checkpoints {
  /** What was read at opening: the newest record of every key. */
  readonly recovered: ReadonlyMap<string, unknown>;
  /**
   * Makes the changes durable, all or none. One call at a time. After a rejection it is unknown what is on the disk:
   * the agent must end.
   */
  commit(changes: readonly Change[]): Promise<void>;
  /** The file still has a record with a secret that has been deleted since. */
  readonly hasDeletedSecrets: boolean;
  /** Rewrites the file with only the live records, if the disk has room. Never during a commit; rejects as that does. */
  compact(): Promise<void>;
  close(): Promise<void>;
}

/**
 * @param roomAgain waits for a full disk to have room; after that the write is tried again. Without it a commit rejects.
 * @throws CheckpointDamage, or whatever the disk rejects with
 */
export async function openCheckpoints(disk: Disk, roomAgain?: () => Promise<void>): Promise<Checkpoints> {
  await disk.makeDirectory(FOLDER);
  const generations = (await disk.list(FOLDER)).map(generationOf).filter((n) => n > 0);
  const newest = maxOf(generations, 1);
  const file = await disk.open(pathOf(newest));
  await disk.syncDirectory(FOLDER);
  const journal = new Journal(disk, file, newest, roomAgain);
  await journal.load();
  await journal.removeOthers();
  return journal;
}

class Journal implements Checkpoints {
  readonly #disk: Disk;
  #file: DiskFile;
  #generation: number;
  readonly #roomAgain: (() => Promise<void>) | undefined;
  /** Where the next batch goes. */
  #size = 0;
  /** Size of the file: with the zeros. */
  #room = 0;
  #liveBytes = 0;
  /** A rewriting for which the disk had no room is tried again at this size. */
  #compactFrom = 0;
  /** The packed record of every live key, to rewrite the journal from. */
  readonly #live = new Map<string, Uint8Array>();
  recovered: ReadonlyMap<string, unknown> = new Map();
  hasDeletedSecrets = false;

  constructor(disk: Disk, file: DiskFile, generation: number, roomAgain?: () => Promise<void>) {
    this.#disk = disk;
    this.#file = file;
    this.#generation = generation;
    this.#roomAgain = roomAgain;
  }

  async load(): Promise<void> {
    this.#room = await this.#file.size();
    const bytes = await this.#file.read(0, this.#room);
    const written = lengthWithoutZeros(bytes);
    const last = this.#readFrames(bytes, written);
    const torn = Math.max(0, written - this.#size);
    if (torn > 0) await this.#file.write(this.#size, new Uint8Array(torn));
    // If its sync had failed, reads would still find it in the operating system's cache, and a later sync would succeed
    // without writing it.
    if (last < this.#size) await this.#file.write(last, bytes.subarray(last, this.#size));
    if (this.#room > 0) await this.#file.sync();
    this.recovered = new Map([...this.#live].map(([key, packed]) => [key, packr.unpack(packed)]));
  }

  async removeOthers(): Promise<void> {
    const current = pathOf(this.#generation);
    const names = (await this.#disk.list(FOLDER)).map((name) => `${FOLDER}/${name}`);
    const others = names.filter((path) => path !== current);
    for (const path of others) await this.#disk.remove(path);
    if (others.length > 0) await this.#disk.syncDirectory(FOLDER);
  }

  async commit(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    for (const [key, record] of changes) this.#remember(key, record);
    const frame = frameOf(changes);
    await this.#takeRoom(this.#size + frame.length);
    await this.#write(frame);
    await this.#file.sync();
    this.#size += frame.length;
    this.#room = Math.max(this.#room, this.#size);
    if (this.#wantsCompaction()) await this.compact();
  }

  /** A batch that was not written whole is written anew over what there is of it. */
  async #write(frame: Uint8Array): Promise<void> {
    for (;;) {
      try {
        await this.#file.write(this.#size, frame);
        return;
      } catch (error) {
        if (!isFull(error) || this.#roomAgain === undefined) throw error;
        await this.#roomAgain();
      }
    }
  }

  /** Half of it may be used up before more is taken. @param end of what is to be written now */
  async #takeRoom(end: number): Promise<void> {
    if (this.#room >= end + CHECKPOINT_ROOM_BYTES / 2) return;
    const missing = end + CHECKPOINT_ROOM_BYTES - this.#room;
    try {
      await this.#file.write(this.#room, new Uint8Array(missing));
      this.#room += missing;
    } catch (error) {
      if (!isFull(error)) throw error;
    }
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  /** @returns where the last whole batch begins */
  #readFrames(bytes: Uint8Array, written: number): number {
    let last = 0;
    for (;;) {
      const frame = frameAt(bytes, this.#size);
      if (frame === null) break;
      for (const [key, record] of unpackChanges(frame)) this.#remember(key, record);
      last = this.#size;
      this.#size += HEADER_BYTES + frame.length;
    }
    refuseDamage(bytes, this.#size, written);
    return last;
  }

  #remember(key: string, record: Uint8Array | null): void {
    const old = this.#live.get(key);
    if (record === null && old !== undefined) this.hasDeletedSecrets ||= mayHoldSecret(old);
    this.#liveBytes -= old?.length ?? 0;
    if (record === null) this.#live.delete(key);
    else this.#live.set(key, record);
    this.#liveBytes += record?.length ?? 0;
  }

  #wantsCompaction(): boolean {
    const size = Math.max(CHECKPOINT_COMPACT_BYTES_MIN, this.#compactFrom, COMPACT_FACTOR * this.#liveBytes);
    return this.#size > size;
  }

  async compact(): Promise<void> {
    try {
      await this.#compact();
    } catch (error) {
      if (!isFull(error)) throw error;
      await this.#disk.remove(DRAFT);
      this.#compactFrom = this.#size + CHECKPOINT_COMPACT_BYTES_MIN;
    }
  }

  /** Writes a new generation beside the old one; it counts from the rename on. */
  async #compact(): Promise<void> {
    const next = this.#generation + 1;
    await this.#disk.remove(DRAFT);
    const file = await this.#disk.open(DRAFT);
    const frame = this.#live.size === 0 ? new Uint8Array(0) : frameOf([...this.#live]);
    const room = frame.length + CHECKPOINT_ROOM_BYTES;
    const bytes = new Uint8Array(room);
    bytes.set(frame);
    await file.write(0, bytes).catch(async (error: unknown) => {
      await file.close();
      throw error;
    });
    await file.sync();
    await this.#disk.rename(DRAFT, pathOf(next));
    await this.#disk.syncDirectory(FOLDER);
    await this.#file.close();
    this.#file = file;
    this.#generation = next;
    this.#size = frame.length;
    this.#room = room;
    this.#compactFrom = 0;
    this.hasDeletedSecrets = false;
    await this.removeOthers();
  }
}

function mayHoldSecret({ buffer, byteOffset, byteLength }: Uint8Array): boolean {
  const record = Buffer.from(buffer, byteOffset, byteLength);
  return SECRET_MARKS.some((mark) => record.includes(mark));
}

/** Of a file with room at its end: nothing was written there, but perhaps the last zeros of a batch. */
function lengthWithoutZeros(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

/** Of a write: nothing is unknown after it. */
function isFull(error: unknown): boolean {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return code === "ENOSPC" || code === "EDQUOT";
}

function pathOf(generation: number): string {
  return `${FOLDER}/checkpoints-${generation}`;
}

function generationOf(name: string): number {
  const match = /^checkpoints-([1-9][0-9]{0,14})$/.exec(name);
  return match === null ? 0 : Number(match[1]);
}

function frameOf(changes: readonly Change[]): Uint8Array {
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

/** The payload of the frame at an offset, or null if there is no whole and undamaged one. */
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
 * A batch is written only after the one before it is durable: what follows the last whole frame is a torn write, unless
 * a whole frame begins somewhere in it.
 */
function refuseDamage(bytes: Uint8Array, from: number, to: number): void {
  for (let offset = from + 1; offset + HEADER_BYTES < to; offset++) {
    if (looksLikeBatch(bytes, offset + HEADER_BYTES) && frameAt(bytes, offset) !== null) {
      throw new CheckpointDamage(
        `checkpoints are damaged at byte ${from}, before the whole batch at ${offset}`,
      );
    }
  }
}

/** A msgpack list whose first item is a pair: spares the checksum of nearly every offset that is no frame's. */
function looksLikeBatch(bytes: Uint8Array, at: number): boolean {
  const marker = bytes[at] ?? 0;
  const skip = marker === 0xdc ? 3 : marker === 0xdd ? 5 : (marker & 0xf0) === 0x90 ? 1 : 0;
  return skip > 0 && bytes[at + skip] === 0x92;
}

function unpackChanges(payload: Uint8Array): readonly Change[] {
  const changes = packr.unpack(payload) as readonly Change[];
  return changes.map(([key, record]) => [key, record === null ? null : new Uint8Array(record)]);
}
