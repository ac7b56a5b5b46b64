// A status from an agent is truncated to fit the log, and still reports the task's state.
import { expect, it } from "vitest";
import { limitStatusSize } from "../../../../src/api/agents/truncate-status.ts";
import { STATUS_BYTES_MAX, STATUS_TEXT_CHARACTERS_MAX } from "../../../../src/api/limits.ts";
import { decodeStatus, encodeStatus } from "../../../../src/contract/codec/encoded-status.ts";
import type { TaskStatus } from "../../../../src/contract/types.ts";

const large = "x".repeat(STATUS_BYTES_MAX);
const short: TaskStatus = {
  task_id: { value: "t" },
  state: "TASK_FAILED",
  source: "SOURCE_EXECUTOR",
  reason: "REASON_CONTAINER_LIMITATION_MEMORY",
  timestamp: 1.5,
  uuid: new Uint8Array(16).fill(7),
};

function limitAndDecode(status: TaskStatus) {
  const limited = limitStatusSize(encodeStatus(status));
  expect(limited.bytes.length + (limited.data?.length ?? 0)).toBeLessThanOrEqual(STATUS_BYTES_MAX);
  const decoded = decodeStatus(limited);
  return decoded.ok ? decoded.value : null;
}

it("leaves a status within the limit unchanged", () => {
  const status = { ...short, message: "m", agent_id: { value: "a" }, data: new Uint8Array(1_000) };
  expect(limitAndDecode(status)).toEqual(status);
});

it("drops the data, the labels and the end of the message first", () => {
  const rest = { ...short, agent_id: { value: "a" }, healthy: false };
  const labels = { labels: [{ key: "k" }] };
  const status = { ...rest, labels, message: large, data: new Uint8Array([1]) };
  expect(limitAndDecode(status)).toEqual({ ...rest, message: large.slice(0, STATUS_TEXT_CHARACTERS_MAX) });
});

it.each<[string, Partial<TaskStatus>]>([
  ["groups of its container's networks", { container_status: { network_infos: [{ groups: [large] }] } }],
  ["an agent's id", { agent_id: { value: large } }],
  ["an executor's id", { executor_id: { value: large } }],
])("stays within the limit for other large fields: %s", (_, overrides) => {
  expect(limitAndDecode({ ...short, ...overrides, message: "m" })).toEqual({ ...short, message: "m" });
});
