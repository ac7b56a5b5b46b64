// The services record why they kill a task, and why they do not restart, replace or kill one.

import { expect, test } from "vitest";
import { RESTART_LABELS } from "../../../../src/frameworks/services/core/settings/labels.ts";
import { SKIP_REPEAT_MS } from "../../../../src/kernel/declarations/skips.ts";
import {
  deployed,
  failOver,
  instancesOf,
  running,
  SECOND,
  skipsOf,
  taskIdsOf,
  web,
  webPod,
} from "./core/scenario.ts";
import type { World } from "./core/world.ts";

const agentOf = (world: World) => world.tasksOf("/web")[0]?.agentId ?? "";
const crash = (world: World, at = 0) => world.cluster.setTaskState(taskIdsOf(world)[at] ?? "", "TASK_FAILED");
const failCheck = (world: World, verdict: object) =>
  world.services.handle({
    kind: "health",
    taskId: taskIdsOf(world)[0] ?? "",
    check: 0,
    isHealthy: false,
    ...verdict,
  });

test.each<[string, (world: World) => unknown]>([
  ["update", (world) => world.change(web({ cmd: "new" }))],
  ["scale-down", (world) => world.change(web({ instances: 0 }))],
  ["deleted", (world) => world.change({ "/web": undefined })],
  ["drain", (world) => world.cluster.scheduleMaintenance([agentOf(world)])],
  ["user", (world) => void world.services.kill([instancesOf(world)[0]?.id ?? ""], {})],
  ["health-check", (world) => void failCheck(world, { shouldKill: true })],
])("a kill has the cause %s, also when the next leader repeats it", async (cause, act) => {
  const world = await running();
  world.cluster.onKill = () => undefined;
  await act(world);
  await world.clock.advance(10 * SECOND);
  const before = world.cluster.killCauses().length;
  failOver(world);
  await world.clock.advance(10 * SECOND);
  expect(world.cluster.killCauses().length).toBeGreaterThan(before);
  expect(new Set(world.cluster.killCauses())).toEqual(new Set([cause]));
});

const NEVER = { labels: { TEPUI_RESTART: "none" } };

test.each<[string, Parameters<typeof running>[0], (world: World) => unknown]>([
  ["restart-policy", NEVER, crash],
  [
    "retries-exhausted",
    { labels: { TEPUI_RESTART_ATTEMPTS: "1" } },
    (world) => {
      world.behave = () => ["TASK_RUNNING", "TASK_FAILED"];
      crash(world);
    },
  ],
  [
    "replacement-disabled",
    { unreachableStrategy: "disabled" },
    (world) => world.cluster.disconnectAgent(agentOf(world)),
  ],
  ["pinned-instance", NEVER, (world) => world.cluster.scheduleMaintenance([agentOf(world)])],
  ["host-silent", {}, (world) => failCheck(world, { isSpared: true })],
])("the skip %s is stored until the service is deleted", async (reason, fields, act) => {
  const world = await running(fields);
  act(world);
  await world.clock.advance(10 * SECOND);
  failOver(world);
  expect(skipsOf(world)).toEqual([reason]);
  await world.change({ "/web": undefined });
  expect(skipsOf(world)).toEqual([]);
});

test("a decision that lasts is written once per interval, also across failovers", async () => {
  const world = await running();
  const written = new Set();
  for (let round = 0; round < 6; round++) {
    void failCheck(world, { isSpared: true });
    await world.clock.advance(SKIP_REPEAT_MS / 4);
    written.add(world.store.get("skips//web"));
    failOver(world);
  }
  expect(written.size).toBe(2);
});

function deployedWithSidecar(labels = {}) {
  const resources = { cpus: 0.1, mem: 32, disk: 0, gpus: 0 };
  const containers = ["main", "sidecar"].map((name) => ({
    name,
    resources,
    exec: { command: { shell: "run" } },
  }));
  return deployed(webPod({ containers, labels }));
}

const CRASH = [0, "TASK_FAILED"] as const;
const SIDECAR_KILL = [
  [1, "TASK_KILLING"],
  [1, "TASK_KILLED"],
] as const;

// The status updates of two tasks can arrive in any order.
test.each([
  { updates: [CRASH, ...SIDECAR_KILL], isCrash: true },
  { updates: [...SIDECAR_KILL, CRASH], isCrash: true },
  { updates: [[0, "TASK_KILLING"], ...SIDECAR_KILL, [0, "TASK_KILLED"]] as const, isCrash: false },
])("a pod's crash starts the backoff and counts as an attempt: $updates", async ({ updates, isCrash }) => {
  const world = await deployedWithSidecar({ [RESTART_LABELS.attemptsMax]: "5" });
  const ids = taskIdsOf(world);
  for (const [at, state] of updates) {
    world.cluster.setTaskState(ids[at] ?? "", state);
    await world.clock.advance(100);
  }
  expect(world.services.state().delays.has("/web")).toBe(isCrash);
  expect(instancesOf(world).some(({ restarts }) => restarts?.count === 1)).toBe(isCrash);
});

test("a pod's failure is that of the container that crashed, and not of the one that was then killed", async () => {
  const world = await deployedWithSidecar();
  const [main = "", sidecar = ""] = taskIdsOf(world);
  world.cluster.setTaskState(main, "TASK_FAILED", { message: "status 3" });
  await world.clock.advance(SECOND);
  world.cluster.setTaskState(sidecar, "TASK_KILLED");
  await world.clock.advance(SECOND);
  expect(world.services.state().lastFailures.get("/web")).toMatchObject({
    taskId: main,
    state: "TASK_FAILED",
    message: "status 3",
  });
});
