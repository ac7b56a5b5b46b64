// Task groups: pods that the agent runs itself, and groups for custom executors.

import { expect, test } from "vitest";
import type { RunGroup } from "../../../../src/contract/agent-protocol.ts";
import type { Resource, TaskInfo, TaskStatus } from "../../../../src/contract/types.ts";
import { taskEndOf } from "../../../../src/kernel/declarations/launch-failure.ts";
import { commandTask, executorInfo, FRAMEWORK, framework, Rig, seconds } from "../rig/rig.ts";

const { command: _none, ...pod } = executorInfo("pod", { type: "DEFAULT" });

function group(...tasks: readonly TaskInfo[]): RunGroup {
  return { kind: "run-group", framework, executor: pod, tasks };
}

async function rigWith(...tasks: readonly TaskInfo[]) {
  const rig = new Rig();
  const agent = await rig.startAgent();
  rig.master.send(group(...tasks));
  await rig.clock.advance(100);
  return { rig, agent };
}

const statesOf = (rig: Rig, id: string) => rig.master.statuses(id).map(({ state }) => state);

async function acknowledgeAll(rig: Rig, ms = 100): Promise<void> {
  const acknowledged = new Set<TaskStatus>();
  for (let passedMs = 0; passedMs < ms; passedMs += 10) {
    for (const status of rig.master.statuses()) {
      if (!acknowledged.has(status)) rig.master.acknowledge(status, FRAMEWORK);
      acknowledged.add(status);
    }
    await rig.clock.advance(10);
  }
}

test("lets a task mount directories of its group's sandbox", async () => {
  const source = { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path: "shared" } } as const;
  const volumes = [{ container_path: "data", mode: "RW", source } as const];
  const { rig, agent } = await rigWith(commandTask("a", "run", { container: { type: "MESOS", volumes } }));
  const [spec] = rig.machine.launched;
  const pod = agent.status().executors[0]?.containerId ?? "none";
  expect(spec?.mounts).toMatchObject([{ kind: "sandbox", path: "shared", target: "data" }]);
  expect(spec?.mounts?.[0]).toHaveProperty("sandbox", expect.stringMatching(new RegExp(`/runs/${pod}$`)));
});

test("makes the volumes in the executor's sandbox available to its tasks", async () => {
  const rig = new Rig({ runtime: "containerd", settings: { gpus: ["gpu=0", "gpu=1"] } });
  await rig.startAgent();
  const volume = { role: "dev", id: "v1", since: 1, source: null };
  rig.master.send({ kind: "volumes", registration: "cluster-S0 1", asOf: 1, volumes: [volume] });
  await rig.clock.advance(20);
  const persistent: Resource = {
    name: "disk",
    type: "SCALAR",
    scalar: { value: 64 },
    reservations: [{ type: "DYNAMIC", role: "dev" }],
    disk: { persistence: { id: "v1" }, volume: { container_path: "data", mode: "RW" } },
  };
  const host = { container_path: "conf", mode: "RO", host_path: "/etc/app" } as const;
  const container = { type: "MESOS", volumes: [host], linux_info: { share_pid_namespace: false } } as const;
  const gpu: Resource = { name: "gpus", type: "SCALAR", scalar: { value: 1 } };
  const executor = { ...pod, container, resources: [persistent, gpu] };
  const seen = ["data", "conf", "data/logs", "own"].map((path) => ({
    container_path: `/mnt/${path}`,
    mode: "RW" as const,
    source: { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path } } as const,
  }));
  const image = { type: "DOCKER", docker: { name: "app" } } as const;
  const task = commandTask("a", "run", { container: { type: "MESOS", volumes: seen, mesos: { image } } });
  rig.master.send({ ...group(task), executor });
  await rig.clock.advance(100);
  const [spec] = rig.machine.launched;
  expect(spec?.mounts).toMatchObject([
    { kind: "host", source: expect.stringMatching(/volumes\/roles\/dev\/v1$/), readOnly: false },
    { kind: "host", source: "/etc/app", target: "/mnt/conf", readOnly: true },
    { kind: "sandbox", sandbox: expect.stringMatching(/\/v1$/), path: "logs", target: "/mnt/data/logs" },
    { kind: "sandbox", path: "own" },
  ]);
  expect(spec?.gpus?.devices).toEqual(["gpu=0"]);
});

test("runs each task in its own container, nested in the pod", async () => {
  const { rig, agent } = await rigWith(commandTask("a", "run"), commandTask("b", "run"));
  await acknowledgeAll(rig);
  expect(rig.machine.running()).toHaveLength(2);
  const [a, b] = ["a", "b"].map((id) => rig.master.statuses(id).at(-1));
  for (const status of [a, b]) {
    expect(status).toMatchObject({
      state: "TASK_RUNNING",
      source: "SOURCE_EXECUTOR",
      executor_id: { value: "pod" },
      container_status: { container_id: { parent: { value: expect.any(String) } } },
    });
  }
  const { executors } = agent.status();
  expect(executors).toMatchObject([{ frameworkId: FRAMEWORK, executorId: "pod" }]);
  expect(a?.container_status?.container_id?.parent?.value).toBe(executors[0]?.containerId);
});

test("shares the group's memory among its tasks unless they opt out", async () => {
  const alone = { type: "MESOS", linux_info: { share_cgroups: false } } as const;
  const { rig } = await rigWith(commandTask("a", "run"), commandTask("b", "run", { container: alone }));
  const MB = 1024 * 1024;
  const limits = rig.machine.launched.map((spec) => spec.limits);
  expect(limits).toMatchObject([
    { memoryBytes: 128 * MB, softMemoryBytes: 64 * MB },
    { memoryBytes: 64 * MB },
  ]);
});

test("resizes a pod to fit its tasks, which may each use all its memory", async () => {
  const { rig } = await rigWith(commandTask("a", "run"), commandTask("b", "exit:0:500"));
  const MB = 1024 * 1024;
  const [shared] = rig.machine.pods;
  const id = shared?.id;
  expect(shared?.limits).toMatchObject({ cpuMillis: 1000, cpuHard: false, memoryBytes: 128 * MB });
  const [a] = rig.machine.launched;
  expect(a?.group).toBe(id);
  rig.master.send(group(commandTask("c", "run")));
  await rig.clock.advance(100);
  await acknowledgeAll(rig, 1_000);
  expect(rig.machine.launched.at(-1)?.limits.memoryBytes).toBe(192 * MB);
  expect(rig.machine.resized).toMatchObject([
    { id, cpuMillis: 1500, memoryBytes: 192 * MB },
    { id: a?.id, memoryBytes: 192 * MB, softMemoryBytes: 64 * MB },
    { memoryBytes: 192 * MB, softMemoryBytes: 64 * MB },
    // The hard limit does not shrink, because the memory may still be in use.
    { id, cpuMillis: 1000, memoryBytes: 192 * MB, softMemoryBytes: 128 * MB },
  ]);
});

test("kills the group and terminates the pod when a task fails", async () => {
  const { rig, agent } = await rigWith(commandTask("a", "run"), commandTask("b", "exit:1:500"));
  await acknowledgeAll(rig, 2_000);
  expect(statesOf(rig, "b").at(-1)).toBe("TASK_FAILED");
  expect(statesOf(rig, "a").at(-1)).toBe("TASK_KILLED");
  expect(rig.master.frames.filter(({ kind }) => kind === "executor-exited")).toHaveLength(1);
  expect(agent.status()).toMatchObject({ containers: 0, executors: [] });
});

test("keeps the other tasks running when a task finishes", async () => {
  const { rig, agent } = await rigWith(commandTask("a", "run"), commandTask("b", "exit:0:500"));
  await acknowledgeAll(rig, 2_000);
  expect(statesOf(rig, "b").at(-1)).toBe("TASK_FINISHED");
  expect(statesOf(rig, "a").at(-1)).toBe("TASK_RUNNING");
  expect(agent.status().executors).toHaveLength(1);
});

test("accepts further groups in a pod and isolates their failures", async () => {
  const { rig } = await rigWith(commandTask("a", "run"));
  rig.master.send(group(commandTask("b", "run"), commandTask("c", "exit:1:500")));
  await acknowledgeAll(rig, 2_000);
  expect(statesOf(rig, "a").at(-1)).toBe("TASK_RUNNING");
  expect(statesOf(rig, "b").at(-1)).toBe("TASK_KILLED");
});

test("keeps a pod and its tasks running across an agent restart", async () => {
  const { rig } = await rigWith(commandTask("a", "run"), commandTask("b", "run"));
  await acknowledgeAll(rig);
  const agent = await rig.startAgent();
  expect(agent.status().executors).toHaveLength(1);
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "a" });
  await acknowledgeAll(rig, 2_000);
  expect([statesOf(rig, "a").at(-1), statesOf(rig, "b").at(-1)]).toEqual(["TASK_KILLED", "TASK_KILLED"]);
  expect(agent.status()).toMatchObject({ containers: 0, tasks: [] });
  expect(["a", "b"].map((id) => taskEndOf(rig.master.statuses(id).at(-1) ?? {}).killCause)).toEqual([
    undefined,
    "task-group",
  ]);
});

test("kills all tasks on executor shutdown, each within its own grace period", async () => {
  const stubborn = commandTask("a", "stubborn", { kill_policy: { grace_period: seconds(1) } });
  const { rig, agent } = await rigWith(stubborn, commandTask("b", "run"));
  await acknowledgeAll(rig);
  rig.master.send({ kind: "shutdown-executor", frameworkId: FRAMEWORK, executorId: "pod" });
  await acknowledgeAll(rig, 3_000);
  expect([statesOf(rig, "a").at(-1), statesOf(rig, "b").at(-1)]).toEqual(["TASK_KILLED", "TASK_KILLED"]);
  expect(agent.status().containers).toBe(0);
});

test("rejects the whole group if one task is invalid", async () => {
  const invalid = commandTask("b", "run", {
    container: { type: "MESOS", mesos: { image: { type: "APPC" } } },
  });
  const { rig } = await rigWith(commandTask("a", "run"), invalid);
  expect(rig.machine.running()).toEqual([]);
  for (const id of ["a", "b"]) {
    const rejected = {
      state: "TASK_ERROR",
      reason: "REASON_TASK_GROUP_INVALID",
      executor_id: { value: "pod" },
    };
    expect(rig.master.statuses(id)).toMatchObject([rejected]);
  }
});

test("drops a group for a terminated executor, because a new executor has no resources allocated", async () => {
  const { rig } = await rigWith(commandTask("a", "exit:0:50"));
  await acknowledgeAll(rig, 500);
  rig.master.send({ ...group(commandTask("b", "run")), joinsExecutor: true });
  await rig.clock.advance(100);
  expect(rig.master.statuses("b")).toMatchObject([
    { state: "TASK_DROPPED", reason: "REASON_EXECUTOR_TERMINATED" },
  ]);
});

test("ignores a duplicate group", async () => {
  const { rig } = await rigWith(commandTask("a", "run"));
  rig.master.send(group(commandTask("a", "run")));
  await rig.clock.advance(100);
  expect(rig.machine.launched).toHaveLength(1);
});

test("closes the connection on an empty group", async () => {
  const { rig } = await rigWith();
  await rig.clock.advance(500);
  expect(rig.master.frames.filter(({ kind }) => kind === "register")).toHaveLength(2);
});
