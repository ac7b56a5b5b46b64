// Launches that wait for an external service, such as a registry, do not block other launches.
import { expect, test } from "vitest";
import { LAUNCHES_IN_FLIGHT_MAX } from "../../../src/agents/limits.ts";
import { FRAMEWORK, Rig, runCommand } from "./rig/rig.ts";

test("starts other tasks while image pulls hang, and can kill the pulling tasks", async () => {
  const rig = new Rig();
  await rig.startAgent();
  const pulling = Array.from({ length: LAUNCHES_IN_FLIGHT_MAX + 1 }, (_, i) => `pulling-${i}`);
  for (const id of pulling) await rig.run(runCommand(id, "pull:3600000"));
  await rig.run(runCommand("ready", "run"));
  expect(rig.master.states("ready")).toContain("TASK_RUNNING");

  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "pulling-0" });
  await rig.clock.advance(1_000);
  expect(rig.master.states("pulling-0")).toEqual(["TASK_KILLED"]);

  await rig.clock.advance(3_600_000);
  for (const id of pulling.slice(1)) expect(rig.master.states(id)).toContain("TASK_RUNNING");
  expect(rig.machine.launched).toHaveLength(pulling.length);
});

test("checkpoints the results of many launches in batches", async () => {
  const rig = new Rig();
  await rig.startAgent();
  const ids = Array.from({ length: 10 * LAUNCHES_IN_FLIGHT_MAX }, (_, i) => `t${i}`);
  const before = rig.disk.operations;
  for (const [i, id] of ids.entries()) rig.master.send(runCommand(id, `slow:${10 + (i % 7)}`));
  await rig.clock.advance(1_000);
  for (const id of ids) expect(rig.master.states(id)).toContain("TASK_STARTING");
  expect(rig.disk.operations - before).toBeLessThan(4 * ids.length);
});
