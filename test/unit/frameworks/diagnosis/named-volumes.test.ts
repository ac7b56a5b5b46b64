import { expect, it } from "vitest";
import { volumeReason } from "../../../../src/explain/workloads/named-volumes.ts";

const VOLUMES = [
  { name: "a", agentId: "S1", hostname: "one" },
  { name: "b", agentId: "S2", hostname: "two" },
  { name: "c", agentId: "S1", hostname: "one", reason: "unreachable" },
];

it.each([
  [["a", "b"], "a is on one, b is on two, but a task can mount only the volumes of one agent", true],
  [["a", "c"], "unreachable", false],
  [["a"], "a is on one, so the task can run only there", false],
])("explains where a task with the volumes %j can run", (names, reason, isPermanent) => {
  expect(volumeReason(VOLUMES.filter(({ name }) => names.includes(name)))).toMatchObject({
    reason,
    isPermanent,
  });
});
