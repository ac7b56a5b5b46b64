// The lifecycle of pods' tasks on a node, with a fake API server and a virtual clock.
import { expect, test } from "vitest";
import type { Pod } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { BIND_TIMEOUT_MS, KUBELET_REPORT_MS } from "../../../../../src/frameworks/kubernetes/node/limits.ts";
import { PodTasks } from "../../../../../src/frameworks/kubernetes/node/pod-tasks.ts";
import { deferred } from "../../../../../src/kernel/deferred.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";

const ID = { namespace: "shop", name: "web-0", uid: "u1" };
const TERMINATING = { deletionTimestamp: "2026-01-01T00:00:00Z" };

function pod(status: Pod["status"] = { phase: "Running" }, metadata: object = {}): Pod {
  const spec = { containers: [], terminationGracePeriodSeconds: 10 };
  return { metadata: { ...ID, resourceVersion: "1", ...metadata }, spec, status };
}

/** A node with the task `t`. `calls` has what reached the API server and the host, and `reports` the terminal statuses. */
function node({ isBound = true, isBelowLimit = false, timeLimitMs = Number.POSITIVE_INFINITY } = {}) {
  const clock = new VirtualClock();
  const world = {
    isReachable: true,
    hasBudget: false,
    refusesStatus: false,
    isBound,
    exited: Promise.resolve(),
  };
  const calls: string[] = [];
  const reports: string[] = [];
  const exitCodes: (number | undefined)[] = [];
  const events: string[] = [];
  async function respond<Value>(action: () => Value): Promise<Value> {
    if (!world.isReachable) throw new Error("connection refused");
    return action();
  }
  const tasks = new PodTasks({
    clock,
    logger: silentLogger,
    api: {
      isBound: () => respond(() => world.isBound),
      evict: (_, seconds) =>
        respond(() => {
          if (world.hasBudget) throw new Error("too many requests");
          calls.push(`evict ${seconds}`);
        }),
      delete: ({ uid }, seconds) => respond(() => void calls.push(`delete ${uid} ${seconds}`)),
      markDisrupted: (_, { reason }) =>
        respond(() => {
          if (world.refusesStatus) throw new Error("internal error");
          calls.push(`mark ${reason}`);
        }),
      recordEvent: (_, reason) => respond(() => void events.push(reason)),
    },
    killProcesses(uid) {
      calls.push(`SIGKILL ${uid}`);
      return world.exited;
    },
    wasKilledBelowLimit: () => isBelowLimit,
    report: (id, { state, message, exitCode }) => {
      reports.push(`${id} ${state} ${message}`);
      exitCodes.push(exitCode);
    },
  });
  tasks.launch("t", ID, undefined, timeLimitMs);
  if (isBound) tasks.podChanged(pod());
  return { tasks, clock, world, calls, reports, events, exitCodes };
}

const OUT_OF_MEMORY = [{ name: "app", state: { terminated: { exitCode: 137, reason: "OOMKilled" } } }];

test.each<[Pod, string]>([
  [pod({ phase: "Succeeded" }), "TASK_FINISHED The pod succeeded"],
  [pod({ phase: "Failed", reason: "Evicted", message: "disk" }), "TASK_FAILED The pod failed: Evicted: disk"],
  [
    pod({ phase: "Failed", containerStatuses: OUT_OF_MEMORY }),
    "TASK_FAILED The pod failed: container app exited with status 137 (OOMKilled)",
  ],
  [pod({ phase: "Failed" }, TERMINATING), "TASK_KILLED The pod was deleted"],
])("a task ends once with its pod, which is kept: %#", async (ended, expected) => {
  const { tasks, clock, calls, reports } = node();
  await clock.advance(10 * BIND_TIMEOUT_MS);
  expect(reports).toEqual([]);
  tasks.podChanged(ended);
  tasks.podChanged(ended);
  await clock.advance(5000);
  expect(reports).toEqual([`t ${expected}`]);
  expect(calls).toEqual(["SIGKILL u1"]);
});

test("the status of a pod that was killed below its own limit names the cause", async () => {
  const { tasks, clock, reports } = node({ isBelowLimit: true });
  tasks.podChanged(pod({ phase: "Failed", containerStatuses: OUT_OF_MEMORY }));
  await clock.advance(0);
  expect(reports).toEqual([
    expect.stringContaining("(OOMKilled): its node or the machine ran out of memory"),
  ]);
});

const exitedWith = (...codes: number[]) =>
  codes.map((exitCode) => ({ name: "c", state: { terminated: { exitCode } } }));

test.each<[Pod["status"], number | undefined]>([
  [{ phase: "Succeeded", containerStatuses: exitedWith(0), initContainerStatuses: exitedWith(143) }, 0],
  [{ phase: "Failed", containerStatuses: exitedWith(0, 3), initContainerStatuses: exitedWith(143) }, 3],
  [{ phase: "Failed", containerStatuses: [{ name: "c" }], initContainerStatuses: exitedWith(0, 2) }, 2],
  [{ phase: "Running", containerStatuses: [{ name: "c" }], initContainerStatuses: exitedWith(0) }, undefined],
])("a task has the exit code of its pod's failed container: %#", async (status, exitCode) => {
  const { tasks, clock, exitCodes } = node();
  tasks.podDeleted(pod(status));
  await clock.advance(0);
  expect(exitCodes).toEqual([exitCode]);
});

test("the task of a force-deleted pod ends only after its processes have exited", async () => {
  const { tasks, clock, world, reports } = node();
  const exited = deferred();
  world.exited = exited.promise;
  tasks.podDeleted(pod());
  await clock.advance(5000);
  expect(reports).toEqual([]);
  exited.resolve();
  await clock.advance(0);
  expect(reports).toEqual(["t TASK_KILLED The pod was deleted"]);
});

test("a kill evicts the pod with its own grace period and waits for it", async () => {
  const { tasks, clock, calls, reports, events } = node();
  tasks.kill("t", 60_000);
  tasks.podChanged(pod(undefined, TERMINATING));
  await clock.advance(9000);
  expect([calls, reports, events]).toEqual([["evict 10"], [], ["TaskKilled"]]);
  tasks.podDeleted(pod(undefined, TERMINATING));
  await clock.advance(0);
  expect(reports).toEqual(["t TASK_KILLED The pod was evicted"]);
});

test.each([
  { graceMs: 60_000, deleteAtMs: 50_000, seconds: 10 },
  { graceMs: 10_000, deleteAtMs: 5000, seconds: 5 },
])("a disruption budget delays a kill of $graceMs ms by $deleteAtMs ms", async (row) => {
  const { tasks, clock, world, calls } = node();
  world.hasBudget = true;
  tasks.kill("t", row.graceMs);
  await clock.advance(row.deleteAtMs - 1);
  expect(calls).toEqual([]);
  await clock.advance(1);
  expect(calls).toEqual(["mark TaskKilled", `delete u1 ${row.seconds}`]);
});

test("a pod is not deleted without its condition, and a second kill keeps the first cause", async () => {
  const { tasks, clock, world, calls } = node();
  Object.assign(world, { hasBudget: true, refusesStatus: true });
  void tasks.killAll(600_000);
  tasks.kill("t", 10_000);
  await clock.advance(6000);
  expect(calls).toEqual([]);
  world.refusesStatus = false;
  await clock.advance(1000);
  expect(calls).toEqual(["mark NodeStopped", "delete u1 3"]);
});

test("a pod that outlasts its grace period keeps its cause", async () => {
  const { tasks, clock, calls } = node();
  tasks.kill("t", 10_000);
  const conditions = [{ type: "DisruptionTarget", status: "True", reason: "EvictionByEvictionAPI" }];
  tasks.podChanged(pod({ phase: "Running", conditions }, TERMINATING));
  await clock.advance(10_000 + KUBELET_REPORT_MS);
  expect(calls.filter((call) => !call.startsWith("SIGKILL"))).toEqual(["evict 10", "delete u1 0"]);
});

test("without an API server, the pod is killed at the earliest deadline and deleted later", async () => {
  const { tasks, clock, world, calls, reports } = node();
  world.isReachable = false;
  for (const graceMs of [60_000, 2000, 60_000]) tasks.kill("t", graceMs);
  await clock.advance(2000 + KUBELET_REPORT_MS - 1);
  expect([calls, reports]).toEqual([[], []]);
  await clock.advance(1);
  expect(calls).toContain("SIGKILL u1");
  expect(reports).toEqual(["t TASK_KILLED The pod was killed at the end of its grace period"]);
  world.isReachable = true;
  await clock.advance(1000);
  expect(calls.slice(-3)).toEqual(["mark NoTask", "SIGKILL u1", "delete u1 0"]);
});

test("a task whose pod is never bound fails, but only once the API server confirms it", async () => {
  const { clock, world, reports } = node({ isBound: false });
  await clock.advance(BIND_TIMEOUT_MS - 1);
  world.isReachable = false;
  await clock.advance(BIND_TIMEOUT_MS);
  expect(reports).toEqual([]);
  world.isReachable = true;
  await clock.advance(1000);
  expect(reports).toEqual(["t TASK_FAILED The pod was not bound to the node"]);
});

test("a kill before the binding ends the task at once and leaves the pod alone", async () => {
  const { tasks, clock, calls, reports } = node({ isBound: false });
  tasks.kill("t");
  await clock.advance(0);
  expect(reports).toEqual(["t TASK_KILLED Killed before the pod was bound"]);
  expect(calls).toEqual(["SIGKILL u1"]);
});

test("a kill evicts a pod whose binding the watch delivers late", async () => {
  const { tasks, clock, world, calls, reports } = node({ isBound: false });
  world.isBound = true;
  tasks.kill("t", 30_000);
  await clock.advance(0);
  tasks.podChanged(pod());
  expect([calls, reports]).toEqual([["evict 10"], []]);
});

test("killing one of a pod's two tasks does not touch the pod", async () => {
  const { tasks, clock, calls, reports } = node();
  tasks.launch("second", ID);
  tasks.kill("t");
  await clock.advance(60_000);
  expect([calls, reports]).toEqual([[], ["t TASK_KILLED The pod has another task"]]);
});

test("a pod without a task is killed and deleted, unless it has ended", async () => {
  const { tasks, clock, calls, events } = node();
  tasks.podChanged(pod({ phase: "Succeeded" }, { uid: "done" }));
  tasks.podChanged(pod({ phase: "Pending" }, { uid: "stray" }));
  await clock.advance(0);
  expect([calls, events]).toEqual([["mark NoTask", "SIGKILL stray", "delete stray 0"], ["NoTask"]]);
});

test("a pod without a task is killed even if it cannot get its condition", async () => {
  const { tasks, clock, world, calls } = node();
  world.refusesStatus = true;
  tasks.podChanged(pod(undefined, { uid: "stray" }));
  await clock.advance(0);
  expect(calls).toEqual(["SIGKILL stray"]);
});

test("killAll gives disruption budgets the node's grace period, and evicts DaemonSets' pods last", async () => {
  const { tasks, clock, world, calls, reports } = node();
  const daemon = pod(undefined, { uid: "u2", ownerReferences: [{ kind: "DaemonSet", name: "logs" }] });
  tasks.launch("daemon", daemon.metadata);
  tasks.podChanged(daemon);
  world.hasBudget = true;
  const reportsAtEnd = tasks.killAll(600_000).then(() => reports.length);
  await clock.advance(500_000);
  expect(calls).toEqual([]);
  world.hasBudget = false;
  await clock.advance(1000);
  expect(calls).toEqual(["evict 10"]);
  tasks.podDeleted(pod());
  await clock.advance(0);
  expect(calls).toEqual(["evict 10", "SIGKILL u1", "evict 10"]);
  tasks.podDeleted(daemon);
  expect(await reportsAtEnd).toBe(2);
});

test.each([
  [{}, true],
  [{ activeDeadlineSeconds: 60 }, false],
])(
  "a pod is evicted at its task's time limit, unless the kubelet enforces it: %j",
  async (spec, isEvicted) => {
    const { tasks, clock, calls } = node({ timeLimitMs: 60_000 });
    tasks.podChanged({ ...pod(), spec: { ...pod().spec, ...spec } });
    await clock.advance(59_000);
    expect(calls).toEqual([]);
    await clock.advance(4_000);
    expect(calls.includes("evict 10")).toBe(isEvicted);
  },
);
