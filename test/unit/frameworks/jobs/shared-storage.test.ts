// A job has one writer on shared storage if its label says so.
import { expect, it } from "vitest";
import { JobsWorld, job, schedule } from "./world.ts";

const driverOptions = { type: "nfs", device: "nas:/data" };
const run = {
  docker: { image: "busybox" },
  volumes: [{ name: "data", containerPath: "/data", driverOptions }],
};

it.each([
  [{ TEPUI_SHARED_VOLUMES: "false" }, false],
  [{}, true],
])("with the labels %j, scheduled runs overlap before and in a partition: %s", async (labels, overlaps) => {
  const world = new JobsWorld({ behave: () => ({ seconds: 100_000 }) });
  void world.jobs?.define(job("shop.dump", { run, labels, schedules: [schedule("*/2 * * * *")] }), "create");
  await world.advance(400);
  expect(world.tasks.size > 1).toBe(overlaps);
  const agentId = world.cluster.alive()[0]?.agentId ?? "";
  world.cluster.disconnectAgent(agentId);
  await world.advance(900);
  expect(world.tasks.size > 1).toBe(overlaps);
  world.cluster.markGone(agentId);
  await world.advance(200);
  expect(world.tasks.size).toBeGreaterThan(1);
});
