// Instances whose agent returns after they were expunged as unreachable.
import { expect, test } from "vitest";
import { EXPUNGED_SURPLUS_MAX } from "../../../../../src/frameworks/services/core/limits.ts";
import { deployed, failOver, instancesOf, running, SECOND, taskIdsOf, web, webPod } from "./scenario.ts";
import { World } from "./world.ts";

const AT_ONCE = { unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 } };
const INACTIVE = { unreachableStrategy: { inactiveAfterSeconds: 5, expungeAfterSeconds: 600 } };
const containers = ["a", "b"].map((name) => ({
  name,
  resources: { cpus: 0.1, mem: 32, disk: 0, gpus: 0 },
  exec: { command: { shell: "serve" } },
}));

const remembered = ({ store }: World) => [...store.values()].filter(({ kind }) => kind === "expunged").length;

/** @returns a function that brings the agent back */
async function loseAgent(world: World): Promise<() => Promise<void>> {
  const agentId = world.tasksOf("/web").at(-1)?.agentId ?? "";
  world.cluster.disconnectAgent(agentId);
  await world.clock.advance(10 * SECOND);
  return async () => {
    world.cluster.reconnectAgent(agentId);
    await world.clock.advance(10 * SECOND);
  };
}

test.each([
  ["an app", web({ ...AT_ONCE, instances: 5 })],
  ["a pod", webPod({ containers, scheduling: AT_ONCE })],
  ["an inactive pod", webPod({ containers, scheduling: INACTIVE })],
  ["an app on every agent", web({ ...AT_ONCE, labels: { TEPUI_EVERY_AGENT: "true" } })],
])("%s keeps the instances that return before their replacements are ready", async (_, specs) => {
  for (const hasFailover of [false, true]) {
    const world = await deployed(specs);
    await world.clock.advance(10 * SECOND);
    const before = taskIdsOf(world);
    world.behave = () => ["TASK_STARTING"];
    const bringBack = await loseAgent(world);
    if (hasFailover) failOver(world);
    await bringBack();
    expect(taskIdsOf(world)).toEqual(before);
    expect(new Set(instancesOf(world).map(({ condition }) => condition))).toEqual(new Set(["Running"]));
    expect(remembered(world)).toBe(0);
  }
});

test("an instance is taken back if its replacement was ready and has failed since", async () => {
  const world = await running(AT_ONCE);
  const bringBack = await loseAgent(world);
  const [old, replacement = ""] = taskIdsOf(world);
  world.behave = () => ["TASK_STARTING"];
  world.cluster.setTaskState(replacement, "TASK_FAILED");
  await world.clock.advance(10 * SECOND);
  await bringBack();
  expect(taskIdsOf(world)).toEqual([old]);
});

test("an old version serves until the update has replaced it", async () => {
  const world = await running(AT_ONCE);
  world.behave = () => ["TASK_STARTING"];
  await world.change(web({ ...AT_ONCE, cmd: "new" }));
  await world.clock.advance(10 * SECOND);
  const [old] = world.tasksOf("/web");
  world.cluster.disconnectAgent(old?.agentId ?? "");
  await world.clock.advance(10 * SECOND);
  world.cluster.reconnectAgent(old?.agentId ?? "");
  await world.clock.advance(10 * SECOND);
  const [first, next = ""] = taskIdsOf(world);
  expect(first).toBe(old?.id);
  world.cluster.setTaskState(next, "TASK_RUNNING");
  await world.settle();
  expect(taskIdsOf(world)).toEqual([next]);
});

test.each([AT_ONCE, INACTIVE])("an old version does not return after its update: %j", async (strategy) => {
  const world = await running(strategy);
  const bringBack = await loseAgent(world);
  await running({ ...strategy, cmd: "new" }, world);
  const [, updated] = taskIdsOf(world);
  await bringBack();
  expect([taskIdsOf(world), remembered(world)]).toEqual([[updated], 0]);
});

test("the records are bounded, and are deleted with their service", async () => {
  const world = await running(AT_ONCE, new World({ agents: EXPUNGED_SURPLUS_MAX + 4 }));
  for (let lost = 0; lost < EXPUNGED_SURPLUS_MAX + 3; lost++) await loseAgent(world);
  expect([instancesOf(world).length, remembered(world)]).toEqual([1, 1 + EXPUNGED_SURPLUS_MAX]);
  await world.change({ "/web": undefined });
  await world.settle();
  await world.clock.advance(SECOND);
  expect(remembered(world)).toBe(0);
});
