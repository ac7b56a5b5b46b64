// Every message of the schema survives both encodings, and untrusted input never makes a decoder throw.

import { describe, expect, it } from "vitest";
import {
  decodeJson,
  decodeProtobuf,
  decodeProtobufWithDefaults,
  encodeJson,
  encodeProtobuf,
  encodeProtobufWithDefaults,
} from "../../../../src/contract/codec/codec.ts";
import type {
  MessageDescriptor,
  MessageType,
  UntypedMessage,
} from "../../../../src/contract/codec/schema.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import { fc } from "../../../support/seeded.ts";
import { arbitraryMessage, withJsonDefaults } from "./arbitrary-messages.ts";

type Untyped = MessageType<UntypedMessage>;
const types: readonly MessageDescriptor[] = Object.values(messageTypes);
const topLevelTypes: readonly MessageDescriptor[] = [
  messageTypes.SchedulerCall,
  messageTypes.SchedulerEvent,
  messageTypes.ExecutorCall,
  messageTypes.ExecutorEvent,
  messageTypes.MasterCall,
  messageTypes.MasterResponse,
  messageTypes.MasterEvent,
  messageTypes.AgentCall,
  messageTypes.AgentResponse,
  messageTypes.AgentProcessIO,
];

const anyType: fc.Arbitrary<Untyped> = fc.oneof(fc.constantFrom(...types), fc.constantFrom(...topLevelTypes));
const typed = anyType.chain((type) => arbitraryMessage(type).map((message) => ({ type, message })));

describe("arbitrary messages", () => {
  it("survive a protobuf round trip", async () => {
    await fc.assert(
      fc.property(typed, ({ type, message }) => {
        expect(decodeProtobuf(type, encodeProtobuf(type, message))).toEqual({ ok: true, value: message });
      }),
      { numRuns: 250 },
    );
  });

  it("survive a JSON round trip, apart from the added defaults", async () => {
    await fc.assert(
      fc.property(typed, ({ type, message }) => {
        const value = withJsonDefaults(type, message);
        expect(decodeJson(type, encodeJson(type, message))).toEqual({ ok: true, value });
      }),
      { numRuns: 250 },
    );
  });

  it("get the same defaults from the SDK's protobuf as from JSON", async () => {
    await fc.assert(
      fc.property(typed, ({ type, message }) => {
        const viaJson = decodeJson(type, encodeJson(type, message));
        expect(decodeProtobuf(type, encodeProtobufWithDefaults(type, message))).toEqual(viaJson);
        expect(decodeProtobufWithDefaults(type, encodeProtobuf(type, message))).toEqual(viaJson);
      }),
      { numRuns: 150 },
    );
  });

  it("encode to the same JSON after either round trip", async () => {
    await fc.assert(
      fc.property(typed, ({ type, message }) => {
        const text = encodeJson(type, message);
        const byProtobuf = decodeProtobuf(type, encodeProtobuf(type, message));
        const byJson = decodeJson(type, text);
        expect(byProtobuf.ok && encodeJson(type, byProtobuf.value)).toBe(text);
        expect(byJson.ok && encodeJson(type, byJson.value)).toBe(text);
      }),
      { numRuns: 150 },
    );
  });

  it("encode to standard JSON", async () => {
    await fc.assert(
      fc.property(typed, ({ type, message }) => {
        expect(JSON.parse(encodeJson(type, message))).toBeTypeOf("object");
      }),
      { numRuns: 100 },
    );
  });
});

describe("hostile input", () => {
  const corruption = fc.tuple(typed, fc.nat(), fc.nat({ max: 255 }), fc.boolean());

  it("corrupt protobuf gives a message or an error, and never throws", async () => {
    await fc.assert(
      fc.property(corruption, ([{ type, message }, at, byte, isTruncated]) => {
        const bytes = encodeProtobuf(type, message).slice();
        const offset = at % Math.max(1, bytes.length);
        if (offset < bytes.length) bytes[offset] = byte;
        const read = decodeProtobuf(type, isTruncated ? bytes.subarray(0, offset) : bytes);
        if (read.ok) expect(decodeProtobuf(type, encodeProtobuf(type, read.value))).toEqual(read);
        else expect(read.error).toMatch(/^Failed to parse body into \w+ protobuf$/);
      }),
      { numRuns: 400 },
    );
  });

  it("any bytes give a message or an error, and never throw", async () => {
    await fc.assert(
      fc.property(anyType, fc.uint8Array({ maxLength: 64 }), (type, bytes) => {
        const read = decodeProtobuf(type, bytes);
        if (read.ok) expect(encodeProtobuf(type, read.value).length).toBeGreaterThanOrEqual(0);
      }),
      { numRuns: 800 },
    );
  });

  it("corrupt JSON gives a message or an error, and never throws", async () => {
    await fc.assert(
      fc.property(corruption, ([{ type, message }, at, byte, isTruncated]) => {
        const text = encodeJson(type, message);
        const offset = at % text.length;
        const rest = isTruncated ? "" : text.slice(offset + 1);
        const read = decodeJson(type, text.slice(0, offset) + String.fromCharCode(byte) + rest);
        if (read.ok) expect(decodeJson(type, encodeJson(type, read.value)).ok).toBe(true);
        else expect(read.error).toMatch(/^Failed to (parse body into JSON|convert JSON into \w+ protobuf): /);
      }),
      { numRuns: 400 },
    );
  });

  it("JSON of the wrong types gives a message or an error, and never throws", async () => {
    const junk = fc.oneof(
      fc.jsonValue(),
      fc.constantFrom("7", "true", "Infinity", "NaN", 1e300, -1, 1.5, [[]], [null]),
    );
    await fc.assert(
      fc.property(typed, fc.nat(), junk, ({ type, message }, at, value) => {
        const fields = Object.keys(message);
        const wrong = {
          ...JSON.parse(encodeJson(type, message)),
          [String(fields[at % fields.length])]: value,
        };
        const read = decodeJson(type, JSON.stringify(wrong));
        if (read.ok) expect(decodeProtobuf(type, encodeProtobuf(type, read.value))).toEqual(read);
      }),
      { numRuns: 800 },
    );
  });
});
