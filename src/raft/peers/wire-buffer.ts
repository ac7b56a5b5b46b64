// Reads and writes the fields of a frame. Integers up to 2^53 are encoded as float64, and strings as UTF-16. A reader
// never throws: past the end it sets `ok` to false and returns zeros.
import { NAME_UNITS_MAX } from "../limits.ts";

const EMPTY = new Uint8Array(0);

/** The float64 layout: fraction bits, exponent bias, and the exponent's position in the upper word. */
const FRACTION_BITS = 52;
const EXPONENT_BIAS = 1023;
const EXPONENT_UNIT = 2 ** 20;
const WORD = 2 ** 32;
const POWERS_OF_TWO: readonly number[] = Array.from({ length: FRACTION_BITS + 1 }, (_unused, i) => 2 ** i);

export class FrameWriter {
  readonly frame: Uint8Array;
  private offset = 0;

  /** @param size the exact length of the frame in bytes */
  constructor(size: number) {
    this.frame = new Uint8Array(size);
  }

  byte(value: number): void {
    this.frame[this.offset++] = value;
  }

  uint32(value: number): void {
    const { frame, offset } = this;
    frame[offset] = value >>> 24;
    frame[offset + 1] = value >>> 16;
    frame[offset + 2] = value >>> 8;
    frame[offset + 3] = value;
    this.offset = offset + 4;
  }

  /** Encodes the float64 manually, because creating a DataView costs more than encoding a typical small frame. */
  integer(value: number): void {
    if (value === 0) {
      this.offset += 8;
      return;
    }
    const exponent = exponentOf(value);
    const scaled = value * (POWERS_OF_TWO[FRACTION_BITS - exponent] as number);
    this.uint32(Math.floor(scaled / WORD) + (exponent + EXPONENT_BIAS - 1) * EXPONENT_UNIT);
    this.uint32(scaled % WORD);
  }

  bytes(value: Uint8Array): void {
    this.uint32(value.length);
    this.frame.set(value, this.offset);
    this.offset += value.length;
  }

  text(value: string): void {
    this.byte(value.length);
    for (let i = 0; i < value.length; i++) {
      const unit = value.charCodeAt(i);
      this.byte(unit >>> 8);
      this.byte(unit);
    }
  }

  /** True when the frame is exactly full. */
  isFull(): boolean {
    return this.offset === this.frame.length;
  }
}

/**
 * Returns the position of the highest set bit.
 * @param value 1 to 2^53 - 1
 */
function exponentOf(value: number): number {
  return value < WORD ? 31 - Math.clz32(value) : 63 - Math.clz32(Math.floor(value / WORD));
}

/**
 * Returns the encoded size of a string.
 * @param value at most NAME_UNITS_MAX units
 */
export function textSize(value: string): number {
  return 1 + 2 * value.length;
}

export function isValidName(value: string): boolean {
  return value.length > 0 && value.length <= NAME_UNITS_MAX;
}

export class FrameReader {
  ok = true;
  private readonly frame: Uint8Array;
  private offset = 0;

  constructor(frame: Uint8Array) {
    this.frame = frame;
  }

  byte(): number {
    return this.has(1) ? this.next() : 0;
  }

  uint32(): number {
    if (!this.has(4)) return 0;
    return this.uint16() * 0x1_0000 + this.uint16();
  }

  integer(): number {
    if (!this.has(8)) return 0;
    const upper = this.uint32();
    const lower = this.uint32();
    if (upper === 0 && lower === 0) return 0;
    const exponent = Math.floor(upper / EXPONENT_UNIT) - EXPONENT_BIAS;
    // A set sign bit makes the exponent out of range, so negative numbers are rejected too.
    const scale = POWERS_OF_TWO[FRACTION_BITS - exponent] ?? 0;
    const value = (((upper % EXPONENT_UNIT) + EXPONENT_UNIT) * WORD + lower) / scale;
    if (Number.isSafeInteger(value)) return value;
    this.ok = false;
    return 0;
  }

  /** A view of the frame, not a copy. */
  bytes(): Uint8Array {
    const length = this.uint32();
    if (!this.has(length)) return EMPTY;
    this.offset += length;
    return this.frame.subarray(this.offset - length, this.offset);
  }

  text(): string {
    const length = this.byte();
    if (!this.has(2 * length)) return "";
    let value = "";
    for (let i = 0; i < length; i++) {
      value += String.fromCharCode(this.uint16());
    }
    return value;
  }

  flag(): boolean {
    const value = this.byte();
    if (value > 1) this.ok = false;
    return value === 1;
  }

  /** True when the whole frame was read and nothing was missing. */
  isDone(): boolean {
    return this.ok && this.offset === this.frame.length;
  }

  private uint16(): number {
    return this.next() * 0x100 + this.next();
  }

  private next(): number {
    return this.frame[this.offset++] as number;
  }

  private has(count: number): boolean {
    if (this.ok && this.offset + count <= this.frame.length) return true;
    this.ok = false;
    return false;
  }
}
