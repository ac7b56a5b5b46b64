// How status updates and timeouts change an instance: failures, backoff, kills and unreachable agents.

import { describe, expect, test } from "vitest";
import type { TaskState, TaskStatus } from "../../../../../src/contract/types.ts";
import { RECONCILE_ALL_INTERVAL_MS } from "../../../../../src/frameworks/runtime/limits.ts";
import { KILL_RETRY_MS } from "../../../../../src/frameworks/services/core/limits.ts";
import {
  deployed,
  eventsOf,
  failOver,
  instancesOf,
  running,
  SECOND,
  sendStatus,
  taskIdsOf,
  web,
  webPod,
} from "./scenario.ts";
import { World } from "./world.ts";

const firstTask = (world: World): string => taskIdsOf(world)[0] ?? "";
const killsOf = (world: World) => world.cluster.calls.filter(({ kind }) => kind === "kill");

test.each<[TaskState, Partial<TaskStatus>, string, boolean, boolean]>([
  // Columns: the state, further status fields, the condition, whether it counts as a failure, and whether it starts the
  // backoff.
  ["TASK_FAILED", {}, "Failed", true, true],
  ["TASK_FINISHED", {}, "Finished", true, true],
  ["TASK_KILLED", {}, "Killed", false, false],
  ["TASK_KILLED", { healthy: false }, "Killed", true, false],
  ["TASK_GONE", {}, "Gone", true, false],
  ["TASK_DROPPED", { reason: "REASON_INVALID_OFFERS" }, "Dropped", true, false],
])("%s %j ends an instance as %s", async (state, overrides, condition, isFailure, isDelayed) => {
  const world = await running();
  await sendStatus(world, firstTask(world), state, overrides);
  const { lastFailures, delays } = world.services.state();
  expect([lastFailures.has("/web"), delays.has("/web")]).toEqual([isFailure, isDelayed]);
  const conditions = eventsOf(world, "instance_changed_event").map((event) => event.condition);
  expect(conditions.slice(0, 6)).toEqual([
    "Scheduled",
    "Provisioned",
    "Starting",
    "Running",
    condition,
    "Scheduled",
  ]);
});

test.each([
  ["TASK_FINISHED", false],
  ["TASK_FAILED", true],
] as const)("%s after a requested kill starts no backoff", async (state, isFailure) => {
  const world = await running();
  const taskId = firstTask(world);
  await world.runUntilSettled(world.services.kill(instancesOf(world).map(({ id }) => id)));
  await sendStatus(world, taskId, state);
  const { lastFailures, delays } = world.services.state();
  expect([lastFailures.has("/web"), delays.has("/web")]).toEqual([isFailure, false]);
});

test("records a task's start time, message and addresses, and ignores duplicate and outdated updates", async () => {
  const world = new World();
  world.behave = () => [];
  await world.change(web({ portDefinitions: [{ port: 0 }] }));
  await world.clock.advance(SECOND);
  const taskId = firstTask(world);
  const ip_addresses = [
    { ip_address: "192.0.2.1" },
    { ip_address: "2001:db8::1", protocol: "IPv6" as const },
    {},
  ];
  const container_status = { network_infos: [{ ip_addresses }] };
  await sendStatus(world, taskId, "TASK_STARTING", { timestamp: 4, message: "fetching", container_status });
  await sendStatus(world, taskId, "TASK_RUNNING", { timestamp: 5.5 });
  await sendStatus(world, taskId, "TASK_RUNNING", { timestamp: 6 });
  await sendStatus(world, taskId, "TASK_STAGING");
  const ipAddresses = [
    { ipAddress: "192.0.2.1", protocol: "IPv4" },
    { ipAddress: "2001:db8::1", protocol: "IPv6" },
  ];
  const task = instancesOf(world)[0]?.tasks._app;
  expect(task).toMatchObject({ state: "TASK_RUNNING", startedAt: 5_500, message: "fetching", ipAddresses });
  expect(eventsOf(world, "status_update_event")).toMatchObject([
    {
      taskStatus: "TASK_STARTING",
      message: "fetching",
      slaveId: "a0",
      host: "host-a0",
      ports: task?.hostPorts,
    },
    { taskStatus: "TASK_RUNNING", message: "", ipAddresses },
  ]);
});

const UNKNOWN = "gone.instance-0a1b2c3d-0000-4000-8000-0123456789ab._app.1";

test.each([
  [UNKNOWN, "TASK_RUNNING", true],
  [UNKNOWN, "TASK_KILLING", false],
  [UNKNOWN, "TASK_UNREACHABLE", false],
  [UNKNOWN, "TASK_UNKNOWN", false],
  [UNKNOWN, "TASK_FAILED", false],
  ["not-an-instance", "TASK_RUNNING", false],
] as const)("the unknown task %s in %s is killed: %s", async (taskId, state, isKilled) => {
  const world = new World();
  await sendStatus(world, taskId, state, { agent_id: { value: "a1" } });
  await world.clock.advance(100);
  expect(killsOf(world)).toEqual(
    isKilled ? [{ kind: "kill", taskId, agentId: "a1", reason: { cause: "superseded" } }] : [],
  );
});

describe("the launch backoff", () => {
  test.each([
    ["an app", web({ backoffSeconds: 1, backoffFactor: 2, maxLaunchDelaySeconds: 3 })],
    ["a pod", webPod({ scheduling: { backoff: { backoff: 1, backoffFactor: 2, maxLaunchDelay: 3 } } })],
  ])("of %s grows to its maximum, survives a failover, and resets after a quiet period", async (_, specs) => {
    const world = await deployed(specs);
    const delays = [];
    for (const seconds of [2, 3, 4, 7, 0]) {
      world.cluster.setTaskState(firstTask(world), "TASK_FAILED");
      await world.clock.advance(100);
      failOver(world);
      delays.push(world.services.state().delays.get("/web")?.ms);
      await world.clock.advance(seconds * SECOND);
    }
    expect(delays).toEqual([1_000, 2_000, 3_000, 3_000, 1_000]);
  });

  test("counts simultaneous failures once, and is removed with the app", async () => {
    const world = await running({ instances: 3, backoffFactor: 2 });
    for (const taskId of taskIdsOf(world)) await sendStatus(world, taskId, "TASK_FAILED");
    expect(world.services.state().delays.get("/web")?.ms).toBe(1_000);
    await world.change({ "/web": undefined });
    await world.settle();
    failOver(world);
    const { delays, lastFailures } = world.services.state();
    expect([delays.size, lastFailures.size]).toEqual([0, 0]);
  });
});

const container = (name: string, killGracePeriodSeconds: number) => ({
  name,
  exec: { command: { shell: "./serve" } },
  resources: { cpus: 0.1, mem: 32 },
  lifecycle: { killGracePeriodSeconds },
});

test.each([
  ["the default", web(), 3],
  ["an app's", web({ taskKillGracePeriodSeconds: 8 }), 8],
  ["a pod's longest", webPod({ containers: [container("a", 1), container("b", 6)] }), 6],
])("a kill is retried after %s grace period", async (_, specs, seconds) => {
  const world = await deployed(specs);
  const tasks = taskIdsOf(world).length;
  let kills = 0;
  world.cluster.isLost = ({ kind }) => kind === "kill" && ++kills > 0;
  await world.change({ "/web": undefined });
  await world.clock.advance(seconds * SECOND + KILL_RETRY_MS - 100);
  expect(kills).toBe(tasks);
  await world.clock.advance(200);
  expect(kills).toBe(2 * tasks);
});

describe("an unreachable instance", () => {
  const unreachableStrategy = { inactiveAfterSeconds: 3, expungeAfterSeconds: 6 };
  const conditionOf = (world: World, taskId: string) =>
    instancesOf(world).find(({ id }) => taskId.startsWith(id))?.condition;

  test.each([
    ["an app", web({ unreachableStrategy })],
    ["a pod", webPod({ scheduling: { unreachableStrategy } })],
  ])("of %s becomes inactive and is expunged on time, also across a failover", async (_, specs) => {
    const world = await deployed(specs);
    const taskId = firstTask(world);
    world.cluster.disconnectAgent("a0");
    const conditions = [];
    for (const ms of [2_900, 200, 2_800, 200]) {
      await world.clock.advance(ms);
      conditions.push(conditionOf(world, taskId));
      if (ms === 200) failOver(world);
    }
    expect(conditions).toEqual(["Unreachable", "UnreachableInactive", "UnreachableInactive", undefined]);
  });

  test.each([
    [-4, "UnreachableInactive"],
    [3_600, "Unreachable"],
  ])("counts from the master's time if it is in the past: %i s", async (offset, condition) => {
    const world = await running({ unreachableStrategy });
    const taskId = firstTask(world);
    const nanoseconds = BigInt(world.clock.wallMs() + offset * SECOND) * 1_000_000n;
    await sendStatus(world, taskId, "TASK_UNREACHABLE", { unreachable_time: { nanoseconds } });
    expect(conditionOf(world, taskId)).toBe(condition);
    await world.clock.advance(7 * SECOND);
    expect(conditionOf(world, taskId)).toBeUndefined();
  });
});

test("periodic reconciliation finds a task whose terminal update was lost", async () => {
  const world = await running();
  const taskId = firstTask(world);
  world.cluster.isUpdateLost = ({ state }) => state === "TASK_FAILED";
  world.cluster.setTaskState(taskId, "TASK_FAILED");
  await world.clock.advance(RECONCILE_ALL_INTERVAL_MS - 5 * SECOND);
  expect(taskIdsOf(world)).toEqual([]);
  await world.clock.advance(10 * SECOND);
  expect(world.cluster.calls).toContainEqual({ kind: "reconcile", tasks: [{ taskId, agentId: "a0" }] });
  expect(taskIdsOf(world)).toHaveLength(1);
});
