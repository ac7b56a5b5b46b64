import { expect, it } from "vitest";
import { volumeRestriction } from "../../../../src/frameworks/diagnosis/named-volumes.ts";

const VOLUMES = [
  { name: "a", agentId: "S1", hostname: "one" },
  { name: "b", agentId: "S2", hostname: "two" },
  { name: "c", agentId: "S1", hostname: "one", reason: "unreachable" },
];

it.each([
  [
    ["a", "b"],
    { obstacle: { reason: "a is on one, b is on two, but a task can mount only the volumes of one agent" } },
  ],
  [["a", "c"], { obstacle: { reason: "unreachable" } }],
  [["a", "new", "new"], { pin: { agentId: "S1" }, newMb: 128 }],
])("explains where a task with the volumes %j can run", (names, expected) => {
  const requests = names.map((name) => ({ name, containerPath: name }));
  expect(volumeRestriction(requests, (name) => VOLUMES.find((each) => each.name === name))).toMatchObject(
    expected,
  );
});
