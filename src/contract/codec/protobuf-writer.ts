// A schema-less protobuf writer: varints, fixed-size numbers, strings, and nested messages, whose length is filled in
// afterwards. Written by hand because status updates are the master's most frequent encoding work; it takes half the
// time of protobufjs' writer.

const INITIAL_CAPACITY = 2048;
const VARINT_BYTES_MAX = 10;
/** Shorter strings are first tried as ASCII, byte by byte, which is cheaper than calling Node's encoder. */
const SHORT_TEXT_UNITS_MAX = 64;
const ONE_BYTE_LENGTH_MAX = 0x7f;
const UINT32_SPAN = 2 ** 32;

export class ProtobufWriter {
  #bytes: Buffer = Buffer.allocUnsafe(INITIAL_CAPACITY);
  #at = 0;
  /** Unset fields are written with their explicit defaults, as in JSON. */
  readonly writesDefaults: boolean;

  constructor(writesDefaults = false) {
    this.writesDefaults = writesDefaults;
  }

  /** Returns the written bytes. The writer must not be used afterwards. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#at);
  }

  /** @param value an integer from 0 to 2^53 - 1 */
  uint(value: number): void {
    this.#reserve(VARINT_BYTES_MAX);
    while (value >= UINT32_SPAN) {
      this.#bytes[this.#at++] = (value % 0x80) | 0x80;
      value = Math.floor(value / 0x80);
    }
    for (let rest = value >>> 0; ; rest >>>= 7) {
      if (rest <= 0x7f) {
        this.#bytes[this.#at++] = rest;
        return;
      }
      this.#bytes[this.#at++] = (rest & 0x7f) | 0x80;
    }
  }

  /** @param value an integer within ±(2^53 - 1); a negative one takes ten bytes */
  int(value: number): void {
    if (value >= 0) this.uint(value);
    else this.bigInt(BigInt(value));
  }

  /** Writes 64 bits in two's complement. */
  bigInt(value: bigint): void {
    this.#reserve(VARINT_BYTES_MAX);
    let rest = BigInt.asUintN(64, value);
    for (; rest > 0x7fn; rest >>= 7n) this.#bytes[this.#at++] = Number(rest & 0x7fn) | 0x80;
    this.#bytes[this.#at++] = Number(rest);
  }

  double(value: number): void {
    this.#reserve(8);
    this.#at = this.#bytes.writeDoubleLE(value, this.#at);
  }

  fixed64(value: bigint): void {
    this.#reserve(8);
    this.#at = this.#bytes.writeBigUInt64LE(value, this.#at);
  }

  /** Writes length-prefixed bytes. */
  bytes(value: Uint8Array): void {
    this.uint(value.length);
    this.#reserve(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** Writes a length-prefixed string. */
  text(value: string): void {
    if (value.length > SHORT_TEXT_UNITS_MAX || !this.#writeAscii(value)) this.#writeUtf8(value);
  }

  /** Starts a nested message. Returns the position of its length, for `endMessage`. */
  beginMessage(): number {
    this.#reserve(1);
    return this.#at++;
  }

  endMessage(lengthAt: number): void {
    const length = this.#at - lengthAt - 1;
    if (length <= ONE_BYTE_LENGTH_MAX) {
      this.#bytes[lengthAt] = length;
      return;
    }
    const end = this.#at;
    this.#reserve(VARINT_BYTES_MAX);
    this.#at = lengthAt;
    const lengthBytes = varintBytes(length);
    this.#bytes.copyWithin(lengthAt + lengthBytes, lengthAt + 1, end);
    this.uint(length);
    this.#at = end + lengthBytes - 1;
  }

  /** @returns false, without writing, if the string is not ASCII */
  #writeAscii(value: string): boolean {
    this.#reserve(1 + value.length);
    const bytes = this.#bytes;
    const start = this.#at + 1;
    for (let i = 0; i < value.length; i++) {
      const unit = value.charCodeAt(i);
      if (unit > 0x7f) return false;
      bytes[start + i] = unit;
    }
    bytes[this.#at] = value.length;
    this.#at = start + value.length;
    return true;
  }

  #writeUtf8(value: string): void {
    const length = Buffer.byteLength(value, "utf8");
    this.uint(length);
    this.#reserve(length);
    this.#at += this.#bytes.write(value, this.#at, "utf8");
  }

  #reserve(bytes: number): void {
    const needed = this.#at + bytes;
    if (needed <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(grown, 0, 0, this.#at);
    this.#bytes = grown;
  }
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}
