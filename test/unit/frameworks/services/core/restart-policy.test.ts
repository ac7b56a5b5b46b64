// Restart policies: an instance that has ended for good is not launched again, also not by the next leader.
import { describe, expect, test } from "vitest";
import type { TaskState, TaskStatus } from "../../../../../src/contract/types.ts";
import { WINDOW_ATTEMPTS_MAX } from "../../../../../src/frameworks/services/core/limits.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { validateRestartPolicy } from "../../../../../src/frameworks/services/definitions/validation/restart-policy.ts";
import { commandsOf, failOver, instancesOf, running, SECOND, taskIdsOf, web } from "./scenario.ts";
import { World } from "./world.ts";

const ON_FAILURE = { TEPUI_RESTART: "on-failure" };
const MINUTE = 60 * SECOND;

/** Every task exits with `ending` as soon as it runs. */
async function exiting(ending: TaskState, overrides: Partial<AppDefinition>) {
  const world = new World();
  const launched: string[] = [];
  world.behave = ({ agent_id }) => {
    launched.push(agent_id.value);
    return ["TASK_STARTING", "TASK_RUNNING", ending];
  };
  await world.change(web(overrides));
  return { world, launched };
}

async function end(world: World, state: TaskState, status: Partial<TaskStatus> = {}, waitMs = 10 * SECOND) {
  world.cluster.setTaskState(taskIdsOf(world)[0] ?? "", state, status);
  await world.clock.advance(waitMs);
}

const outcomesOf = (world: World) => instancesOf(world).map(({ outcome }) => outcome);

test.each([
  [ON_FAILURE, "TASK_FINISHED", 1, "complete"],
  [{ TEPUI_RESTART: " None " }, "TASK_FINISHED", 1, "complete"],
  [{ TEPUI_RESTART: "none" }, "TASK_FAILED", 1, "failed"],
  [{ ...ON_FAILURE, TEPUI_RESTART_ATTEMPTS: "2" }, "TASK_FAILED", 3, "failed"],
  [{ TEPUI_RESTART_ATTEMPTS: "1" }, "TASK_FINISHED", 2, "complete"],
] as const)("with %j, tasks that end as %s run %i times", async (labels, ending, runs, outcome) => {
  const { world, launched } = await exiting(ending, { labels });
  await world.clock.advance(MINUTE);
  failOver(world);
  await world.clock.advance(MINUTE);
  expect([launched.length, outcomesOf(world)]).toEqual([runs, [outcome]]);
});

test("a migration runs once, whenever the leader fails", async () => {
  for (let ms = 0; ms < 40; ms += 2) {
    const { world, launched } = await exiting("TASK_FINISHED", { labels: ON_FAILURE });
    await world.clock.advance(ms);
    world.kill();
    await world.clock.advance(SECOND);
    world.start();
    await world.clock.advance(2 * MINUTE);
    expect([ms, launched.length, outcomesOf(world)]).toEqual([ms, 1, ["complete"]]);
  }
});

test("a new configuration runs again, scaling runs only the added instances, and a deletion leaves nothing", async () => {
  const { world, launched } = await exiting("TASK_FINISHED", { labels: ON_FAILURE });
  for (const [change, total] of [
    [{ cmd: "two" }, 2],
    [{ cmd: "two", instances: 3 }, 4],
    [{ cmd: "two", instances: 2 }, 4],
  ] as const) {
    await world.clock.advance(MINUTE);
    await world.change(web({ labels: ON_FAILURE, ...change }));
    await world.clock.advance(MINUTE);
    expect(launched.length).toBe(total);
  }
  expect(outcomesOf(world)).toEqual(["complete", "complete"]);
  await world.change({ "/web": undefined });
  await world.settle();
  expect([...world.store.keys()].filter((key) => key.startsWith("instance/"))).toEqual([]);
});

test("attempts survive a failover, and expire after the window", async () => {
  const world = await running({
    labels: { TEPUI_RESTART_ATTEMPTS: "1", TEPUI_RESTART_WINDOW_SECONDS: "60" },
  });
  await end(world, "TASK_FAILED", {}, 2 * MINUTE);
  await end(world, "TASK_FAILED");
  expect(taskIdsOf(world)).toHaveLength(1);
  failOver(world);
  await world.clock.advance(SECOND);
  await end(world, "TASK_FAILED", {}, 2 * MINUTE);
  expect([taskIdsOf(world), outcomesOf(world)]).toEqual([[], ["failed"]]);
});

test("a preemption uses no attempt, but a failed health check does", async () => {
  const world = await running({ labels: { TEPUI_RESTART_ATTEMPTS: "1" } });
  for (const _ of [1, 2]) await end(world, "TASK_KILLED", { reason: "REASON_CONTAINER_PREEMPTED" });
  await end(world, "TASK_KILLED", { healthy: false });
  expect(taskIdsOf(world)).toHaveLength(1);
  await end(world, "TASK_KILLED", { healthy: false });
  expect(outcomesOf(world)).toEqual(["failed"]);
});

test("without restarts, an unreachable task is not replaced", async () => {
  const world = await running({ labels: { TEPUI_RESTART: "none" } });
  await end(world, "TASK_UNREACHABLE", {}, 60 * MINUTE);
  expect(instancesOf(world)).toMatchObject([{ condition: "Unreachable", incarnation: 1 }]);
});

test("the concurrency bounds the instances that run at a time", async () => {
  const world = await running({ instances: 3, labels: { ...ON_FAILURE, TEPUI_CONCURRENCY: "2" } });
  for (const count of [2, 2, 1]) {
    expect(taskIdsOf(world)).toHaveLength(count);
    await end(world, "TASK_FINISHED");
  }
  expect(outcomesOf(world)).toEqual(["complete", "complete", "complete"]);
});

describe("on every agent", () => {
  const labels = { ...ON_FAILURE, TEPUI_EVERY_AGENT: "true", TEPUI_RESTART_ATTEMPTS: "1" };

  test("each agent runs it once, including one that joins later", async () => {
    const { world, launched } = await exiting("TASK_FINISHED", { labels });
    await world.settle();
    failOver(world);
    world.addAgent("a3");
    await world.clock.advance(5 * MINUTE);
    expect(launched.sort()).toEqual(["a0", "a1", "a2", "a3"]);
  });

  test("each agent has its own attempts", async () => {
    const { world, launched } = await exiting("TASK_FAILED", { labels });
    await world.clock.advance(5 * MINUTE);
    expect(launched.sort()).toEqual(["a0", "a0", "a1", "a1", "a2", "a2"]);
  });
});

describe("a rolling update", () => {
  const oneByOne = {
    instances: 3,
    upgradeStrategy: { minimumHealthCapacity: 2 / 3, maximumOverCapacity: 0 },
  };

  test("halts at an instance that has used up its attempts", async () => {
    const labels = { TEPUI_RESTART_ATTEMPTS: "1" };
    const world = await running({ ...oneByOne, labels, cmd: "old" });
    world.behave = () => ["TASK_STARTING", "TASK_FAILED"];
    await world.change(web({ ...oneByOne, labels, cmd: "broken" }));
    await world.clock.advance(5 * MINUTE);
    expect(commandsOf(world)).toEqual(["old", "old"]);
  });

  test("waits for its delay after each instance", async () => {
    const world = await running({ ...oneByOne, cmd: "old" });
    await world.change(web({ ...oneByOne, labels: { TEPUI_UPDATE_DELAY_SECONDS: "60" }, cmd: "new" }));
    for (const expected of ["new old old", "new new old", "new new new"]) {
      await world.clock.advance(30 * SECOND);
      expect(commandsOf(world).toSorted().join(" ")).toBe(expected);
      await world.clock.advance(35 * SECOND);
    }
  });
});

test("too many attempts within a window are refused by name", () => {
  const pathsOf = (labels: Record<string, string>) =>
    [...validateRestartPolicy({ labels })].map(({ path }) => path);
  const windowed = (attempts: number) => ({
    TEPUI_RESTART_ATTEMPTS: `${attempts}`,
    TEPUI_RESTART_WINDOW_SECONDS: "1",
  });
  expect(pathsOf(windowed(WINDOW_ATTEMPTS_MAX))).toEqual([]);
  expect(pathsOf(windowed(WINDOW_ATTEMPTS_MAX + 1))).toEqual(["/labels/TEPUI_RESTART_ATTEMPTS"]);
});
