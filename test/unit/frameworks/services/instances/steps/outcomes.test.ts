// Which ends of a task a restart policy counts, and when it starts the instance no more.
import { expect, test } from "vitest";
import { applyRestartPolicy } from "../../../../../../src/frameworks/services/core/instances/outcomes.ts";
import type { Condition, Instance, InstanceTask } from "../../../../../../src/frameworks/services/model.ts";
import { bareCore, EVERY_AGENT, HEALTHY, NOW, UNHEALTHY, WITH_VOLUME } from "./bare-core.ts";

const [NEVER, ON_FAILURE] = [{ TEPUI_RESTART: "none" }, { TEPUI_RESTART: "on-failure" }];
const TWICE = { TEPUI_RESTART_ATTEMPTS: "2" };
const CRASHED = { state: "TASK_FAILED" };

function end(
  labels: Record<string, string>,
  condition: Condition,
  fields: Partial<Instance> = {},
  status = {},
  tasks: Partial<InstanceTask>[] = [],
) {
  const { core, add, skips } = bareCore({ labels });
  const before = add("a", fields, ...tasks);
  const after = applyRestartPolicy(core, before, condition, {
    task_id: { value: "t" },
    state: "TASK_FAILED",
    ...status,
  });
  return { before, after, skips: skips() };
}

test.each<[Condition, Condition, object, Partial<InstanceTask>[], string]>([
  ["Killing", "Finished", {}, [], "succeeded"],
  ["Running", "Failed", {}, [], "failed"],
  ["Provisioned", "Error", {}, [], "failed"],
  ["Provisioned", "Error", { reason: "REASON_INVALID_OFFERS" }, [], "requested"],
  ["Provisioned", "Dropped", { reason: "REASON_AGENT_DRAINING" }, [], "requested"],
  ["Provisioned", "Killed", { reason: "REASON_AGENT_DRAINING" }, [], "interrupted"],
  ["Provisioned", "Gone", {}, [], "requested"],
  ["Staging", "Dropped", {}, [], "interrupted"],
  ["Running", "Killed", { healthy: true }, [HEALTHY], "interrupted"],
  ["Running", "Failed", { reason: "REASON_CONTAINER_PREEMPTED" }, [], "interrupted"],
  ["Killing", "Killed", { healthy: false }, [], "failed"],
  ["Killing", "Killed", {}, [{}, UNHEALTHY], "failed"],
  ["Killing", "Failed", {}, [CRASHED], "requested"],
  ["Killing", "Failed", {}, [{}, CRASHED], "failed"],
  ["Killing", "Failed", {}, [{}, { ...CRASHED, kill: { cause: "update" } }], "requested"],
])("from %s to %s with %j and the tasks %j: %s", (before, condition, status, tasks, cause) => {
  const { outcome, restarts } = end(
    { ...NEVER, ...TWICE },
    condition,
    { condition: before },
    status,
    tasks,
  ).after;
  const causes = {
    "complete 1": "succeeded",
    "failed 1": "failed",
    "failed 0": "interrupted",
    "none 0": "requested",
  };
  expect(Reflect.get(causes, `${outcome ?? "none"} ${restarts?.count ?? 0}`)).toBe(cause);
});

const counted = (count: number, version = "v2") => ({ restarts: { version, count } });
const stopped = (outcome: string) => ({ goal: "Stopped", outcome });

test.each<[Record<string, string>, Condition, Partial<Instance>, object, string[]]>([
  [{}, "Failed", {}, {}, []],
  [NEVER, "Failed", { goal: "Decommissioned" }, {}, []],
  [NEVER, "Failed", { specVersion: "v0" }, {}, []],
  [NEVER, "Finished", {}, stopped("complete"), []],
  [NEVER, "Failed", {}, stopped("failed"), ["restart-policy t"]],
  [ON_FAILURE, "Finished", {}, stopped("complete"), []],
  [ON_FAILURE, "Failed", {}, {}, []],
  [TWICE, "Finished", counted(1), counted(2), []],
  [TWICE, "Finished", counted(2), { ...counted(3), ...stopped("complete") }, ["retries-exhausted t"]],
  [TWICE, "Failed", counted(2), { ...counted(3), ...stopped("failed") }, ["retries-exhausted t"]],
  [TWICE, "Failed", counted(2, "v1"), counted(1), []],
  [TWICE, "Gone", counted(3), {}, []],
  [{ ...TWICE, ...EVERY_AGENT.labels }, "Failed", {}, { ...counted(1), ...stopped("restarting") }, []],
  [{ ...TWICE, ...EVERY_AGENT.labels }, "Failed", WITH_VOLUME, counted(1), []],
  [{ ...TWICE, ...EVERY_AGENT.labels }, "Gone", {}, {}, []],
])("with %j, the end %s of %j changes %j", (labels, condition, fields, changes, skips) => {
  const result = end(labels, condition, fields);
  expect([result.after, result.skips]).toStrictEqual([{ ...result.before, ...changes }, skips]);
});

test("only the restarts within the window count", () => {
  const labels = { ...TWICE, TEPUI_RESTART_WINDOW_SECONDS: "1" };
  const restarts = { version: "v2", count: 2, times: [NOW - 1_000, NOW - 999] };
  expect(end(labels, "Failed", { restarts }).after).toMatchObject({
    goal: "Running",
    restarts: { ...restarts, times: [NOW - 999, NOW] },
  });
  expect(end(labels, "Failed").after.restarts).toEqual({ version: "v2", count: 1, times: [NOW] });
});
