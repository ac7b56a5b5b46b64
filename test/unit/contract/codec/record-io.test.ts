// RecordIO: records survive any chunking, and errors are permanent.

import { describe, expect, it } from "vitest";
import { encodeRecord, RecordDecoder } from "../../../../src/contract/codec/record-io.ts";
import { InvariantError } from "../../../../src/kernel/assert.ts";
import { fc } from "../../../support/seeded.ts";

function bytes(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "latin1"));
}

function splitIntoChunks(stream: Uint8Array, lengths: readonly number[]): readonly Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let at = 0;
  for (const length of [...lengths, stream.length]) {
    chunks.push(stream.subarray(at, at + length));
    at += length;
  }
  return chunks;
}

describe("encodeRecord", () => {
  it("puts the decimal length and a newline before the bytes", () => {
    expect(Buffer.from(encodeRecord(bytes("hello world!"))).toString()).toBe("12\nhello world!");
  });

  it("throws on an empty record", () => {
    expect(() => encodeRecord(bytes(""))).toThrow(InvariantError);
  });
});

describe("RecordDecoder", () => {
  it("returns the records for any chunking of the stream", async () => {
    const records = fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { maxLength: 8 });
    const cuts = fc.array(fc.nat({ max: 30 }), { maxLength: 20 });
    await fc.assert(
      fc.property(records, cuts, (sent, lengths) => {
        const decoder = new RecordDecoder();
        const stream = new Uint8Array(Buffer.concat(sent.map(encodeRecord)));
        const received: Uint8Array[] = [];
        for (const chunk of splitIntoChunks(stream, lengths)) {
          const result = decoder.push(chunk);
          if (result.ok) received.push(...result.value);
        }
        expect(received.map((record) => [...record])).toEqual(sent.map((record) => [...record]));
        expect(decoder.isBetweenRecords()).toBe(true);
      }),
    );
  });

  it("reports whether it is at a record boundary", () => {
    const decoder = new RecordDecoder();
    expect(decoder.isBetweenRecords()).toBe(true);
    decoder.push(bytes("1"));
    expect(decoder.isBetweenRecords()).toBe(false);
    decoder.push(bytes("\n"));
    expect(decoder.isBetweenRecords()).toBe(false);
    decoder.push(bytes("x"));
    expect(decoder.isBetweenRecords()).toBe(true);
  });

  it("returns copies", () => {
    const chunk = bytes("3\nabc");
    const result = new RecordDecoder().push(chunk);
    chunk.fill(0);
    expect(result).toEqual({ ok: true, value: [bytes("abc")] });
  });

  it.each([
    ["\n", "the record length is missing"],
    ["0\n", "the record length is 0"],
    ["-1\nx", "the record length is not a number"],
    ["1a\nx", "the record length is not a number"],
    ["11\nhello world", "the record length 11 exceeds the limit of 10 bytes"],
    ["99999999999999999\n", "the record length has too many digits"],
  ])("rejects %j permanently", (stream, error) => {
    const decoder = new RecordDecoder(10);
    const outcomes = [...bytes(stream)].map((byte) => decoder.push(new Uint8Array([byte])));
    expect(outcomes.at(-1)).toEqual({ ok: false, error });
    expect(decoder.push(bytes("1\nx"))).toEqual({ ok: false, error });
  });
});
