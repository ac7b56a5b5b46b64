// RecordIO, the framing of Mesos' streams: a sequence of `<decimal length>\n<bytes>` records. It is independent of
// HTTP chunk boundaries.
import { assert } from "../../kernel/assert.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { RECORD_BYTES_MAX, RECORD_LENGTH_DIGITS_MAX } from "../limits.ts";

const NEWLINE = 0x0a;
const DIGIT_ZERO = 0x30;
const DIGIT_NINE = 0x39;

/** Prefixes a record with its length. Records must not be empty. */
export function encodeRecord(record: Uint8Array): Uint8Array {
  assert(record.length > 0, "a record must not be empty");
  const head = `${record.length}\n`;
  const framed = Buffer.allocUnsafe(head.length + record.length);
  framed.write(head, 0, "latin1");
  framed.set(record, head.length);
  return framed;
}

/** Splits a complete body. The records share its memory. */
export function splitRecords(body: Uint8Array, countMax: number): Result<readonly Uint8Array[], string> {
  const records: Uint8Array[] = [];
  for (let at = 0; at < body.length;) {
    if (records.length === countMax) return err(`there are more than ${countMax} records`);
    const start = at + body.subarray(at, at + RECORD_LENGTH_DIGITS_MAX + 1).indexOf(NEWLINE) + 1;
    const digits = body.subarray(at, Math.max(at, start - 1));
    const length = digits.reduce((sum, byte) => sum * 10 + byte - DIGIT_ZERO, 0);
    if (length === 0 || digits.some((byte) => byte < DIGIT_ZERO || byte > DIGIT_NINE))
      return err("a record length is not a positive number");
    at = start + length;
    if (at > body.length) return err("the last record is incomplete");
    records.push(body.subarray(start, at));
  }
  return ok(records);
}

/** Splits a stream that arrives in arbitrary chunks into records. Buffers the incomplete record. */
export class RecordDecoder {
  readonly #recordBytesMax: number;
  /** The digit count and value of the length prefix read so far. */
  #digits = 0;
  #length = 0;
  #open = false;
  #buffer: Uint8Array = new Uint8Array(0);
  #filled = 0;
  #failure: string | undefined;

  /** @param recordBytesMax a longer record is an error */
  constructor(recordBytesMax: number = RECORD_BYTES_MAX) {
    this.#recordBytesMax = recordBytesMax;
  }

  /**
   * Returns copies of the records that the chunk completes. After an error, every call returns that error, and earlier
   * records of the same chunk are discarded.
   */
  push(chunk: Uint8Array): Result<readonly Uint8Array[], string> {
    const records: Uint8Array[] = [];
    let at = 0;
    while (at < chunk.length && this.#failure === undefined) {
      at = this.#open ? this.#fill(chunk, at, records) : this.#readLength(chunk, at);
    }
    return this.#failure === undefined ? ok(records) : err(this.#failure);
  }

  /** Whether the stream is at a record boundary and may end here. */
  isBetweenRecords(): boolean {
    return !this.#open && this.#digits === 0;
  }

  #readLength(chunk: Uint8Array, start: number): number {
    for (let at = start; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      if (byte === NEWLINE) {
        this.#startRecord();
        return at + 1;
      }
      if (byte < DIGIT_ZERO || byte > DIGIT_NINE)
        return this.#fail("the record length is not a number", chunk);
      if (++this.#digits > RECORD_LENGTH_DIGITS_MAX)
        return this.#fail("the record length has too many digits", chunk);
      this.#length = this.#length * 10 + byte - DIGIT_ZERO;
    }
    return chunk.length;
  }

  #startRecord(): void {
    if (this.#digits === 0) this.#failure = "the record length is missing";
    else if (this.#length === 0) this.#failure = "the record length is 0";
    else if (this.#length > this.#recordBytesMax) {
      this.#failure = `the record length ${this.#length} exceeds the limit of ${this.#recordBytesMax} bytes`;
    }
    this.#open = true;
  }

  #fill(chunk: Uint8Array, at: number, records: Uint8Array[]): number {
    const part = chunk.subarray(at, at + this.#length - this.#filled);
    this.#reserve(this.#filled + part.length);
    this.#buffer.set(part, this.#filled);
    this.#filled += part.length;
    if (this.#filled === this.#length) records.push(this.#take());
    return at + part.length;
  }

  /** Grows with the received bytes, not with the announced length. */
  #reserve(needed: number): void {
    if (needed <= this.#buffer.length) return;
    const grown = new Uint8Array(Math.min(this.#length, Math.max(needed, this.#buffer.length * 2)));
    grown.set(this.#buffer.subarray(0, this.#filled));
    this.#buffer = grown;
  }

  #take(): Uint8Array {
    const record = this.#buffer;
    this.#buffer = new Uint8Array(0);
    this.#filled = 0;
    this.#digits = 0;
    this.#length = 0;
    this.#open = false;
    return record;
  }

  #fail(reason: string, chunk: Uint8Array): number {
    this.#failure = reason;
    return chunk.length;
  }
}
