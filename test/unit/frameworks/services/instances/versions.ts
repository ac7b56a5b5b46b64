// An app whose command names its version, for the tests of updates.
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { deployed, SECOND, web } from "../core/scenario.ts";
import { World } from "../core/world.ts";

export type Fields = Partial<AppDefinition>;

export const CHECKED: Fields = { healthChecks: [{ protocol: "HTTP" }] };
export const NO_SURGE: Fields = { upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 } };

export const launched = (world: World, cmd = "old") =>
  [...world.cluster.tasks.values()].filter(({ info }) => info.command?.value === cmd);
export const serving = (world: World, cmd = "old") =>
  launched(world, cmd).filter(({ state }) => state === "TASK_RUNNING");

export async function healthy(fields: Fields = {}, world = new World()): Promise<World> {
  world.behave = ({ command }) => [command?.value === "crash" ? "TASK_FAILED" : "TASK_RUNNING"];
  await deployed(web({ cmd: "old", instances: 2, ...fields }), world);
  await world.clock.advance(40 * SECOND);
  return world;
}

export async function update(world: World, fields: Fields): Promise<void> {
  await world.change(web({ instances: 2, ...fields }), { force: true });
  await world.clock.advance(10 * SECOND);
}

export async function crashOld(world: World): Promise<void> {
  for (const { id } of serving(world)) world.cluster.setTaskState(id, "TASK_FAILED");
  await world.clock.advance(10 * SECOND);
}
