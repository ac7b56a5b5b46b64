// A drain without room stops instances after the handover time, down to the minimum.
import { expect, test } from "vitest";
import { SECOND } from "../core/scenario.ts";
import { World } from "../core/world.ts";
import { healthy, serving } from "./versions.ts";

test.each([
  [1, 4],
  [0.5, 2],
  [0, 1],
])("with minimumHealthCapacity %d, %d of 4 instances stay", async (minimumHealthCapacity, count) => {
  const upgradeStrategy = { minimumHealthCapacity, maximumOverCapacity: 1 };
  const world = await healthy({ instances: 4, upgradeStrategy }, new World({ agents: 1 }));
  world.cluster.drain("a0");
  await world.clock.advance(595 * SECOND);
  expect(serving(world)).toHaveLength(4);
  await world.clock.advance(100 * SECOND);
  expect(serving(world)).toHaveLength(count);
});
