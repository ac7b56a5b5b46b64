// Sandboxes of finished tasks are collected when the disk runs low.
import { expect, test } from "vitest";
import { Rig, runCommand } from "../rig/rig.ts";

test("removes the oldest sandboxes until the headroom is free, and spares recent and running tasks", async () => {
  const rig = new Rig({ settings: { gcDiskHeadroom: 0.1 } });
  const agent = await rig.startAgent();
  const removed = () => rig.removedSandboxes.map((path) => /executors\/(\w+)/.exec(path)?.[1]);
  await rig.run(runCommand("running", "run"));
  for (const id of ["first", "second", "third"]) {
    await rig.run(runCommand(id, "exit:0"));
    await rig.clock.advance(1_000);
  }
  await rig.clock.advance(120_000);
  expect(removed()).toEqual([]);

  rig.freeFraction = () => 0.07 * rig.removedSandboxes.length;
  await rig.clock.advance(20_000);
  expect(removed()).toEqual(["first", "second"]);
  expect(agent.status().sandboxesKept).toBe(1);

  await rig.run(runCommand("recent", "exit:0"));
  rig.freeFraction = () => 0;
  await rig.clock.advance(20_000);
  expect(removed()).toEqual(["first", "second", "third"]);
});
