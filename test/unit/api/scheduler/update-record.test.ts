// An UPDATE record built directly from a status' bytes must match the encoder's output.

import { expect, it } from "vitest";
import { inheritStatusFields, statusToWire } from "../../../../src/api/convert/statuses.ts";
import { updateRecord } from "../../../../src/api/scheduler/update-record.ts";
import { decodeProtobuf } from "../../../../src/contract/codec/codec.ts";
import { encodeStatus } from "../../../../src/contract/codec/encoded-status.ts";
import { RecordDecoder } from "../../../../src/contract/codec/record-io.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { TaskStatus } from "../../../../src/contract/types.ts";
import { toEncodedMessage } from "../../../../src/kernel/encoded-message.ts";
import { fc } from "../../../support/seeded.ts";
import { encodedStatusOf, statusOf } from "../../state/support/cluster.ts";

function stored(status: TaskStatus) {
  const { bytes, data } = encodeStatus(status);
  return encodedStatusOf(status.state, null, 1, bytes, data ?? undefined);
}

/** Returns the status in the form that it has after a checkpoint. */
function storedAsText(status: TaskStatus) {
  const inBytes = stored(status);
  return { ...inBytes, wire: toEncodedMessage(inBytes.wire as Uint8Array) };
}

it("contains the status and its data at any length", async () => {
  await fc.assert(
    fc.property(fc.nat(40_000), fc.nat(300), fc.boolean(), (dataBytes, textLength, hasData) => {
      const status: TaskStatus = {
        task_id: { value: "t" },
        state: "TASK_RUNNING",
        message: "m".repeat(textLength),
        ...(hasData ? { data: new Uint8Array(dataBytes).fill(7) } : {}),
      };
      for (const same of [stored(status), storedAsText(status)]) {
        const record = updateRecord(same);
        const bytes = Buffer.alloc(3 + (record?.byteLength ?? 0));
        expect(record?.write(bytes, 3)).toBe(bytes.length);
        const records = new RecordDecoder().push(bytes.subarray(3));
        const [event] = records.ok ? records.value : [];
        const decoded = decodeProtobuf(messageTypes.SchedulerEvent, event ?? new Uint8Array(0));
        expect(decoded).toEqual({ ok: true, value: { type: "UPDATE", update: { status } } });
        expect(statusToWire(same)).toEqual(status);
      }
    }),
  );
});

it("applies only to encoded statuses", () => {
  expect(updateRecord(statusOf("TASK_RUNNING", null, 1))).toBeNull();
});

it("a status from the master inherits health, checks and container from the previous one (reconcile-explicit)", () => {
  const before: TaskStatus = {
    task_id: { value: "t" },
    state: "TASK_RUNNING",
    healthy: true,
    message: "mine",
    container_status: { executor_pid: 7 },
  };
  const own = statusOf("TASK_RUNNING", null, 1);
  const expected = { ...statusToWire(own), healthy: true, container_status: { executor_pid: 7 } };
  expect(inheritStatusFields(own, stored(before))).toEqual(expected);
  expect(inheritStatusFields(own, { ...own, wire: { ...before } })).toEqual(expected);
  expect(inheritStatusFields(own, undefined)).toEqual(own.wire);
});
