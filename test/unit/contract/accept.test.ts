// The largest ACCEPT that a budget allows is within the masters' limits, whatever its tasks consist of.
import { expect, test } from "vitest";
import { COMMAND_BYTES_MAX, REQUEST_BODY_BYTES_MAX } from "../../../src/api/limits.ts";
import { toCommand } from "../../../src/api/scheduler/commands.ts";
import { AcceptBudget } from "../../../src/contract/calls/accept.ts";
import { encodeJson } from "../../../src/contract/codec/codec.ts";
import { messageTypes } from "../../../src/contract/message-types.ts";
import type { OfferOperation, Resource, TaskInfo } from "../../../src/contract/types.ts";
import { asId } from "../../../src/kernel/ids.ts";
import { packValue } from "../../../src/state/codec/packing.ts";
import { CONVERSIONS_PER_ACCEPT_MAX, TASKS_PER_ACCEPT_MAX } from "../../../src/state/limits.ts";
import type { ClusterState } from "../../../src/state/model.ts";

const state = { offers: new Map(), frameworks: new Map(), namespaces: new Map() } as ClusterState;
const resources = ["cpus", "mem"].map((name): Resource => ({ name, type: "SCALAR", scalar: { value: 1 } }));

function launch(fields: Partial<TaskInfo>): OfferOperation {
  const ids = { task_id: { value: "t".repeat(20) }, agent_id: { value: "a".repeat(39) } };
  return { type: "LAUNCH", launch: { task_infos: [{ name: "t", ...ids, resources, ...fields }] } };
}

test.each<[string, OfferOperation, number]>([
  ["small tasks", launch({ command: { value: "true" } }), TASKS_PER_ACCEPT_MAX],
  ["wide characters", launch({ command: { value: "語".repeat(20_000) } }), TASKS_PER_ACCEPT_MAX],
  [
    "short wide strings",
    launch({ command: { arguments: Array(500).fill("語".repeat(24)) } }),
    TASKS_PER_ACCEPT_MAX,
  ],
  ["escaped characters", launch({ command: { value: "\u0001".repeat(20_000) } }), TASKS_PER_ACCEPT_MAX],
  [
    "executors",
    launch({ executor: { executor_id: { value: "e" }, resources, data: new Uint8Array(2_000) } }),
    TASKS_PER_ACCEPT_MAX,
  ],
  ["reservations", { type: "RESERVE", reserve: { resources } }, CONVERSIONS_PER_ACCEPT_MAX],
])("%s", (_, operation, countMax) => {
  const budget = new AcceptBudget();
  const operations: OfferOperation[] = [];
  while (budget.add([operation])) operations.push(operation);
  const call = { type: "ACCEPT", accept: { operations } } as const;
  expect(operations.length).toBeGreaterThan(10);
  expect(operations.length).toBeLessThanOrEqual(countMax);
  expect(Buffer.byteLength(encodeJson(messageTypes.SchedulerCall, call))).toBeLessThan(
    REQUEST_BODY_BYTES_MAX,
  );
  expect(packValue(toCommand(call, asId("f"), state)).byteLength).toBeLessThan(COMMAND_BYTES_MAX);
});

test("a task that exceeds the limit by itself gets a call of its own", () => {
  const [budget, huge] = [new AcceptBudget(), launch({ data: new Uint8Array(COMMAND_BYTES_MAX) })];
  expect([budget.add([huge]), budget.add([launch({})]), budget.isFull]).toEqual([true, false, true]);
});
