// Builds the protobuf record of an UPDATE event directly from the status' bytes. It is the most frequent event, and
// decoding and encoding it again would cost ten times as much.
import type { TaskStatus } from "../../state/model.ts";
import { countDigits, writeDigits } from "../http/digits.ts";
import type { RecordSource } from "../http/event-stream.ts";

/** Event { type = 1: UPDATE (4); update = 5: { status = 1 } }, and TaskStatus.data = 3. */
const TYPE_UPDATE = [0x08, 0x04] as const;
const UPDATE_TAG = 0x2a;
const STATUS_TAG = 0x0a;
const DATA_TAG = 0x1a;
const LINE_FEED = 0x0a;

/** Returns the length-prefixed record, or null if the status is not in encoded form. */
export function updateRecord({ wire, data }: TaskStatus): RecordSource | null {
  if (typeof wire === "string") return new UpdateRecord(Buffer.from(wire, "latin1"), data);
  return wire instanceof Uint8Array ? new UpdateRecord(wire, data) : null;
}

class UpdateRecord implements RecordSource {
  readonly byteLength: number;
  readonly #eventSize: number;
  readonly #updateSize: number;
  readonly #statusSize: number;
  readonly #status: Uint8Array;
  readonly #data: Uint8Array | undefined;

  constructor(status: Uint8Array, data: Uint8Array | undefined) {
    this.#status = status;
    this.#data = data;
    this.#statusSize = status.length + (data === undefined ? 0 : fieldSize(data.length));
    this.#updateSize = fieldSize(this.#statusSize);
    this.#eventSize = TYPE_UPDATE.length + fieldSize(this.#updateSize);
    this.byteLength = countDigits(this.#eventSize, 10) + 1 + this.#eventSize;
  }

  write(buffer: Buffer, start: number): number {
    let at = writeDigits(buffer, start, this.#eventSize, 10);
    buffer[at++] = LINE_FEED;
    buffer[at++] = TYPE_UPDATE[0];
    buffer[at++] = TYPE_UPDATE[1];
    at = writeFieldHeader(buffer, at, UPDATE_TAG, this.#updateSize);
    at = writeFieldHeader(buffer, at, STATUS_TAG, this.#statusSize);
    buffer.set(this.#status, at);
    at += this.#status.length;
    const data = this.#data;
    if (data === undefined) return at;
    at = writeFieldHeader(buffer, at, DATA_TAG, data.length);
    buffer.set(data, at);
    return at + data.length;
  }
}

/** The size of a length-delimited field with a one-byte tag. */
function fieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}

function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest > 0x7f; rest >>>= 7) size++;
  return size;
}

/** @returns the offset of the field's content */
function writeFieldHeader(buffer: Buffer, start: number, tag: number, length: number): number {
  let at = start;
  buffer[at++] = tag;
  let rest = length;
  for (; rest > 0x7f; rest >>>= 7) buffer[at++] = (rest & 0x7f) | 0x80;
  buffer[at++] = rest;
  return at;
}
