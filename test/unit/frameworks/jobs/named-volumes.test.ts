import { expect, it } from "vitest";
import { JobsWorld, job } from "./world.ts";

it("a run waits for the list of volumes, and then runs all tasks on its volume's agent", async () => {
  const world = new JobsWorld();
  world.cluster.volumeListing = "missing";
  const run = { instances: 6, volumes: [{ name: "data", containerPath: "data" }] };
  void world.jobs?.define(job("shop.dump", { run }), "create");
  void world.jobs?.start("shop.dump");
  await world.advance(10);
  expect([world.tasks.size, world.jobs?.needsVolumes()]).toEqual([0, true]);
  world.cluster.createVolume("shop/data", "a2");
  world.cluster.volumeListing = "current";
  await world.advance(30);
  expect([...world.tasks.values()].map(({ agent }) => agent)).toEqual(Array(6).fill("a2"));
});
