// The SDK's task groups pass the master's validation.
import { expect, test } from "vitest";
import { toLaunchGroup } from "../../../../src/api/convert/task-groups.ts";
import type { Offer } from "../../../../src/contract/types.ts";
import { launchGroup, taskInfo } from "../../../../src/frameworks/sdk/index.ts";

const offer: Offer = {
  id: { value: "o" },
  framework_id: { value: "f" },
  agent_id: { value: "a" },
  hostname: "host",
  allocation_info: { role: "dev" },
};

test("a pod of two tasks has a valid default executor", () => {
  const tasks = ["web", "log"].map((id) => taskInfo(id, { id, cpus: 0.1, mem: 32, command: "true" }, offer));
  const pods = [launchGroup(tasks), launchGroup(tasks), launchGroup(tasks, { id: "mine", mem: 64 })];
  const context = { operationId: null, role: null, framework: undefined, encoded: null };
  const ids = pods.map(({ launch_group: group }) => {
    if (group === undefined) throw new Error("no group");
    expect(toLaunchGroup(group, context)).toMatchObject({
      invalid: null,
      tasks: [{ taskId: "web" }, { taskId: "log" }],
    });
    return group.executor.executor_id.value;
  });
  expect(new Set(ids).size).toBe(3);
  expect(ids[2]).toBe("mine");
});
