// Encoded statuses: the fields that the master reads, lossless round trips, and rejection of malformed input.

import { describe, expect, it } from "vitest";
import { STATUSES_PER_FRAME_MAX } from "../../../../src/contract/agent-protocol.ts";
import { decodeProtobuf, encodeProtobuf } from "../../../../src/contract/codec/codec.ts";
import {
  decodeStatus,
  type EncodedStatus,
  encodeStatus,
  readStatus,
} from "../../../../src/contract/codec/encoded-status.ts";
import { isCanonical } from "../../../../src/contract/codec/protobuf-scan.ts";
import {
  decodeReports,
  encodeReports,
  isReportsFrame,
} from "../../../../src/contract/codec/status-reports.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { TaskState, TaskStatus } from "../../../../src/contract/types.ts";
import { fc } from "../../../support/seeded.ts";
import { arbitraryMessage } from "./arbitrary-messages.ts";

const type = messageTypes.TaskStatus;
const anyStatus = (arbitraryMessage(type) as unknown as fc.Arbitrary<TaskStatus>).map((status) => ({
  ...status,
  task_id: { value: `t${status.task_id.value}` },
  ...(status.uuid === undefined ? {} : { uuid: status.uuid.slice(0, 16) }),
}));
const reports = fc.array(
  fc.record({
    frameworkId: fc.string({ unit: "grapheme", minLength: 1, maxLength: 20 }),
    latestState: fc.constantFrom<TaskState>("TASK_STARTING", "TASK_RUNNING", "TASK_UNKNOWN"),
    status: anyStatus,
  }),
  { minLength: 1, maxLength: 4 },
);

function plain({ bytes, data }: EncodedStatus) {
  return [[...bytes], data === null ? null : [...data]];
}

function read(status: TaskStatus) {
  const { bytes, data } = encodeStatus(status);
  return readStatus(Buffer.from(bytes), data);
}

describe("an encoded status", () => {
  it("survives a round trip", async () => {
    await fc.assert(
      fc.property(anyStatus, (status) => {
        const parsed = read(status);
        if (!parsed.ok) throw new Error(parsed.error);
        const sent = decodeProtobuf(type, encodeProtobuf(type, status));
        const { data, ...rest } = sent.ok ? sent.value : status;
        const decoded = decodeStatus(parsed.value.status);
        expect(decoded).toEqual({ ok: true, value: data === undefined ? rest : { ...rest, data } });
      }),
    );
  });

  it("yields its summary", async () => {
    await fc.assert(
      fc.property(anyStatus, (status) => {
        const parsed = read(status);
        const { timestamp, uuid } = status;
        const sent = decodeProtobuf(type, encodeProtobuf(type, status));
        expect(parsed).toMatchObject({
          ok: true,
          value: {
            summary: {
              taskId: sent.ok && sent.value.task_id.value,
              state: status.state,
              uuid: uuid === undefined ? null : Buffer.from(uuid).toString("hex"),
              timestamp: timestamp === undefined || !(Math.abs(timestamp) <= 8.64e12) ? null : timestamp,
            },
          },
        });
      }),
    );
  });

  it("has embedded data moved out of its bytes", () => {
    const status = { task_id: { value: "t" }, state: "TASK_RUNNING", data: new Uint8Array([1, 2]) } as const;
    const parsed = readStatus(Buffer.from(encodeProtobuf(type, status)), null);
    expect(parsed.ok && [...(parsed.value.status.data ?? [])]).toEqual([1, 2]);
    expect(parsed.ok && decodeStatus(parsed.value.status)).toEqual({ ok: true, value: status });
  });

  it("is accepted without its unknown fields", () => {
    const bytes = encodeProtobuf(type, { task_id: { value: "t" }, state: "TASK_RUNNING" });
    const parsed = readStatus(Buffer.concat([bytes, Uint8Array.of(0xfa, 0x07, 0x01, 0x41)]), null);
    expect(parsed.ok && [...parsed.value.status.bytes]).toEqual([...bytes]);
  });

  it.each([1e16, -1e16, 1e300, Number.MAX_VALUE, Number.NaN])(
    "has no timestamp if it is invalid: %d",
    (timestamp) => {
      const parsed = read({ task_id: { value: "t" }, state: "TASK_RUNNING", timestamp });
      expect(parsed).toMatchObject({ ok: true, value: { summary: { timestamp: null } } });
    },
  );

  it("contains only valid UTF-8, whatever the input", () => {
    const bytes = Buffer.from(
      encodeProtobuf(type, { task_id: { value: "t" }, state: "TASK_RUNNING", message: "text" }),
    );
    bytes[bytes.indexOf("text") + 1] = 0xff;
    const parsed = readStatus(bytes, null);
    const decoded = decodeProtobuf(type, bytes);
    expect(parsed.ok && decodeStatus(parsed.value.status)).toEqual(decoded);
    expect(parsed.ok && Buffer.from(parsed.value.status.bytes).includes("t\ufffdxt")).toBe(true);
  });

  it.each([
    [
      "an invalid uuid",
      encodeProtobuf(type, { task_id: { value: "t" }, state: "TASK_RUNNING", uuid: new Uint8Array(17) }),
    ],
    ["nothing", Uint8Array.of()],
    ["no task id", encodeProtobuf(type, { task_id: { value: "" }, state: "TASK_RUNNING" })],
    [
      "truncated bytes",
      encodeProtobuf(type, { task_id: { value: "t" }, state: "TASK_RUNNING" }).subarray(0, 4),
    ],
  ])("is rejected: %s", (_, bytes) => {
    expect(readStatus(Buffer.from(bytes), null).ok).toBe(false);
  });
});

describe("canonical bytes", () => {
  it("decode, and re-encode to the same bytes", async () => {
    const shortMessages = fc.tuple(anyStatus, fc.array(fc.tuple(fc.nat(60), fc.nat(255)), { maxLength: 3 }));
    await fc.assert(
      fc.property(shortMessages, ([status, corruptions]) => {
        const bytes = Buffer.from(encodeStatus(status).bytes);
        for (const [at, byte] of corruptions) if (at < bytes.length) bytes[at] = byte;
        if (!isCanonical(type, bytes)) return;
        expect(decodeProtobuf(type, bytes).ok).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  it.each([
    ["a tag with a non-minimal varint", [0xaa, 0x00]],
    ["a tag beyond 32 bits whose lower bits match a field", [0xaa, 0x80, 0x80, 0x80, 0x80, 0x01]],
  ])("never have %s", (_, tag) => {
    const head = encodeProtobuf(type, { task_id: { value: "t" }, state: "TASK_RUNNING" });
    const message = (begin: readonly number[]) => Uint8Array.from([...head, ...begin, 3, 0x0a, 1, 0x61]);
    expect(isCanonical(type, message([0x2a]))).toBe(true);
    expect(isCanonical(type, message(tag))).toBe(false);
  });

  it("include an agent's typical status", () => {
    const status: TaskStatus = {
      task_id: { value: "t1" },
      state: "TASK_RUNNING",
      message: "ä",
      agent_id: { value: "a" },
      timestamp: 1.5,
      executor_id: { value: "t1" },
      source: "SOURCE_EXECUTOR",
      uuid: new Uint8Array(16),
      container_status: {
        container_id: { value: "c" },
        network_infos: [{ ip_addresses: [{ protocol: "IPv4", ip_address: "10.0.0.1" }] }],
        executor_pid: 4_000_000,
      },
    };
    expect(isCanonical(type, encodeStatus(status).bytes)).toBe(true);
  });
});

describe("a status report frame", () => {
  it("survives a round trip", async () => {
    await fc.assert(
      fc.property(reports, (sent) => {
        const frame = encodeReports(sent);
        expect(isReportsFrame(frame)).toBe(true);
        const received = decodeReports(frame) ?? [];
        expect(received.map(({ frameworkId, latestState }) => [frameworkId, latestState])).toEqual(
          sent.map(({ frameworkId, latestState }) => [frameworkId, latestState]),
        );
        expect(received.map(({ status }) => plain(status))).toEqual(
          sent.map(({ status }) => plain(encodeStatus(status))),
        );
      }),
    );
  });

  it("is rejected if it is truncated, padded or otherwise malformed", async () => {
    const report = { frameworkId: "f", latestState: "TASK_RUNNING" } as const;
    const frame = encodeReports([
      { ...report, status: { task_id: { value: "t" }, state: "TASK_RUNNING", data: new Uint8Array(3) } },
    ]);
    for (let end = 0; end < frame.length; end++) expect(decodeReports(frame.subarray(0, end))).toBeNull();
    expect(decodeReports(Buffer.concat([frame, Uint8Array.of(0)]))).toBeNull();
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        const read = decodeReports(Uint8Array.of(0xc1, ...bytes));
        expect(read === null || read.length > 0).toBe(true);
      }),
    );
  });

  it("is rejected if it has too many reports", () => {
    const report = {
      frameworkId: "f",
      latestState: "TASK_RUNNING",
      status: { task_id: { value: "t" }, state: "TASK_RUNNING" },
    } as const;
    const all = Array.from({ length: STATUSES_PER_FRAME_MAX }, () => report);
    expect(decodeReports(encodeReports(all))).toHaveLength(STATUSES_PER_FRAME_MAX);
    expect(decodeReports(encodeReports([...all, report]))).toBeNull();
  });
});
