// Reads and writes protobuf messages by field number. The engine changes a few fields of BuildKit's messages, and a
// schema would drop those that newer clients add.
import protobuf from "protobufjs";

/** A number is a varint. */
type Value = string | number | Uint8Array;
export type Field = readonly [number: number, value: Value];

const VARINT = 0;
const LENGTH_DELIMITED = 2;

export function encode(fields: readonly Field[]): Buffer {
  const writer = protobuf.Writer.create();
  for (const [number, value] of fields)
    if (typeof value === "number") writer.uint32((number << 3) | VARINT).int64(value);
    else
      writer
        .uint32((number << 3) | LENGTH_DELIMITED)
        .bytes(typeof value === "string" ? Buffer.from(value) : value);
  return Buffer.from(writer.finish());
}

/** The fields of a `map<string, string>`. */
export function mapFields(number: number, entries: Iterable<readonly [string, string]>): readonly Field[] {
  return [...entries].map(([key, value]) => [
    number,
    encode([
      [1, key],
      [2, value],
    ]),
  ]);
}

/** An absent field has its default value. */
export class Message {
  readonly #fields: { readonly number: number; readonly value?: number | Buffer; readonly raw: Buffer }[] =
    [];

  /** @throws Error if the bytes are not a message */
  constructor(bytes: Buffer) {
    const reader = protobuf.Reader.create(bytes);
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const tag = reader.uint32();
      const value = readValue(reader, tag & 7);
      this.#fields.push({ number: tag >>> 3, ...value, raw: bytes.subarray(start, reader.pos) });
    }
  }

  bytes(number: number): Buffer {
    return this.#all(number).at(-1) ?? Buffer.alloc(0);
  }

  text(number: number): string {
    return this.bytes(number).toString();
  }

  integer(number: number): number {
    const value = this.#fields.findLast((field) => field.number === number)?.value;
    return typeof value === "number" ? value : 0;
  }

  child(number: number): Message {
    return new Message(this.bytes(number));
  }

  children(number: number): readonly Message[] {
    return this.#all(number).map((bytes) => new Message(bytes));
  }

  map(number: number): Map<string, string> {
    return new Map(this.children(number).map((entry) => [entry.text(1), entry.text(2)]));
  }

  /** Encodes the message with `added` in place of the fields that have these numbers. */
  replace(numbers: readonly number[], added: readonly Field[]): Buffer {
    const kept = this.#fields.filter(({ number }) => !numbers.includes(number));
    return Buffer.concat([...kept.map(({ raw }) => raw), encode(added)]);
  }

  #all(number: number): readonly Buffer[] {
    return this.#fields.flatMap((field) =>
      field.number === number && typeof field.value === "object" ? [field.value] : [],
    );
  }
}

function readValue(reader: protobuf.Reader, wireType: number): { readonly value?: number | Buffer } {
  if (wireType === VARINT) return { value: Number(reader.int64().toString()) };
  if (wireType === LENGTH_DELIMITED) return { value: reader.bytes() as Buffer };
  reader.skipType(wireType);
  return {};
}
