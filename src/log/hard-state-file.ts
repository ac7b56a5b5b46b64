// A second copy of the hard state (term, vote and repair flag), in two checksummed slots that are written alternately.
// One bad sector therefore cannot make a member forget its vote. Each slot also records the durable end of the log, so
// that a silently truncated log is detected (see open.ts).
import { assert } from "../kernel/assert.ts";
import type { Disk, DiskFile } from "../kernel/ports.ts";
import { crc32c } from "./crc32c.ts";
import { UnsupportedLogFormatError } from "./errors.ts";
import { salvage } from "./recovery/salvage.ts";
import type { HardState } from "./types.ts";
import {
  decodeHardState,
  encodeHardState,
  encodeLostEnd,
  getUint53,
  hardStateFlags,
  SECTOR_BYTES,
  setUint53,
  viewOf,
} from "./wal/format.ts";

/** A position up to which the log was durable. Sequence 0 means unknown. */
export interface DurableEnd {
  /** The sequence number of the newest segment. */
  readonly sequence: number;
  /** The byte offset in that segment. */
  readonly offset: number;
}

export interface HardStateSlot {
  /** Incremented on each write. */
  readonly number: number;
  readonly hardState: HardState;
  readonly end: DurableEnd;
}

export interface HardStateSlots {
  readonly newest: HardStateSlot | undefined;
  /** True if both slots are valid, which guarantees that `newest` is the last durable write. */
  readonly bothValid: boolean;
}

export const NO_END: DurableEnd = { sequence: 0, offset: 0 };
export const HARD_STATE_FILE_NAME = "hard-state";

/** Puts the slots in different physical sectors on any disk. */
const SLOT_DISTANCE_BYTES = 4096;
const SLOT_VERSION = 1;
const MAGIC_LOW = 0x55504554;
const MAGIC_HIGH = 0x54534849;
const HARD_STATE_AT = 40;
const LOST_END_AT = 456;

export function hardStatePath(directory: string): string {
  return `${directory}/${HARD_STATE_FILE_NAME}`;
}

/** Reads the valid slots without modifying the file. A missing file has none. Rejects with UnsupportedLogFormatError. */
export async function readHardStateFile(disk: Disk, directory: string): Promise<HardStateSlots> {
  const path = hardStatePath(directory);
  const bytes = (await salvage(disk, path))?.bytes;
  const slots =
    bytes === undefined ? [] : [0, SLOT_DISTANCE_BYTES].map((offset) => decodeSlot(path, bytes, offset));
  const valid = slots.filter((slot) => slot !== undefined);
  valid.sort((a, b) => b.number - a.number);
  return { newest: valid[0], bothValid: valid.length === 2 };
}

/** The hard state file of an open log. The owner must serialize writes. */
export class HardStateFile {
  readonly #file: DiskFile;
  #number: number;
  #hardState: HardState;
  #end: DurableEnd = NO_END;

  private constructor(file: DiskFile, number: number, hardState: HardState) {
    this.#file = file;
    this.#number = number;
    this.#hardState = hardState;
  }

  /** Opens or creates the file. Call `writeBoth` next. */
  static async open(
    disk: Disk,
    directory: string,
    found: HardStateSlots,
    hardState: HardState,
  ): Promise<HardStateFile> {
    const file = await disk.open(hardStatePath(directory));
    await disk.syncDirectory(directory);
    return new HardStateFile(file, found.newest?.number ?? 0, hardState);
  }

  /** The last hard state written. */
  get hardState(): HardState {
    return this.#hardState;
  }

  /** Overwrites the older slot. Durable when it resolves. */
  async write(hardState: HardState, end: DurableEnd): Promise<void> {
    this.#number += 1;
    this.#hardState = hardState;
    this.#end = end;
    const slot = { number: this.#number, hardState, end };
    await this.#file.write((this.#number % 2) * SLOT_DISTANCE_BYTES, encodeSlot(slot));
    await this.#file.sync();
  }

  /** Rewrites both slots at startup, which repairs a corrupt one. */
  async writeBoth(hardState: HardState, end: DurableEnd): Promise<void> {
    await this.write(hardState, end);
    await this.write(hardState, end);
  }

  /** Records a new durable end of the log. */
  async advance(end: DurableEnd): Promise<void> {
    assert(
      end.sequence > this.#end.sequence || end.offset >= this.#end.offset,
      "the durable end of the log moved backwards",
      { ...end },
    );
    await this.write(this.#hardState, end);
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}

function encodeSlot({ number, hardState, end }: HardStateSlot): Uint8Array {
  const bytes = new Uint8Array(SECTOR_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC_LOW, true);
  view.setUint32(4, MAGIC_HIGH, true);
  view.setUint32(8, SLOT_VERSION, true);
  view.setUint32(12, hardStateFlags(hardState), true);
  setUint53(view, 16, number);
  setUint53(view, 24, end.sequence);
  view.setUint32(32, end.offset, true);
  encodeHardState(view, HARD_STATE_AT, hardState);
  encodeLostEnd(view, LOST_END_AT, hardState);
  view.setUint32(SECTOR_BYTES - 4, crc32c(bytes, 0, SECTOR_BYTES - 4), true);
  return bytes;
}

function decodeSlot(path: string, file: Uint8Array, at: number): HardStateSlot | undefined {
  if (file.length < at + SECTOR_BYTES) return undefined;
  const bytes = file.subarray(at, at + SECTOR_BYTES);
  const view = viewOf(bytes);
  if (view.getUint32(0, true) !== MAGIC_LOW || view.getUint32(4, true) !== MAGIC_HIGH) return undefined;
  if (view.getUint32(SECTOR_BYTES - 4, true) !== crc32c(bytes, 0, SECTOR_BYTES - 4)) return undefined;
  const version = view.getUint32(8, true);
  if (version > SLOT_VERSION) throw new UnsupportedLogFormatError(path, version, SLOT_VERSION);
  if (version !== SLOT_VERSION) return undefined;
  return {
    number: getUint53(view, 16),
    hardState: decodeHardState(view, HARD_STATE_AT, view.getUint32(12, true), LOST_END_AT),
    end: { sequence: getUint53(view, 24), offset: view.getUint32(32, true) },
  };
}
