// Tests a third-party client: the unmodified npm package mesos-framework 0.5.3, as scheduler and executor.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { releasedNode } from "../../support/old-version.ts";
import { type App, startApp } from "./app.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster({ masters: 3, hasStableLeader: true, agents: 1 });
  await cluster.ready();
});
afterAll(() => cluster?.destroy());

const small = { cpus: 0.1, mem: 32, ports: 0, disk: 0 };
const sleeper = {
  instances: 2,
  priority: 1,
  command: "sleep 1000",
  resources: small,
};

function portOf(api: string): number {
  return Number(api.split(":")[1]);
}

async function runningTasks(app: App, count: number): Promise<string[]> {
  return eventually(`${count} tasks to run`, () => {
    const running = app.events.filter(({ event, state }) => event === "update" && state === "TASK_RUNNING");
    const ids = [...new Set(running.map(({ taskId }) => taskId ?? ""))];
    return ids.length >= count ? ids : undefined;
  });
}

describe("mesos-framework scheduler", () => {
  test("follows a follower's redirect, then launches, kills and reconciles tasks", async () => {
    const leader = await cluster.leader();
    const other = cluster.masters.find((master) => master !== leader);
    const app = await startApp({
      port: portOf(other?.api ?? ""),
      frameworkName: "plain",
      tasks: { sleeper },
    });
    try {
      const subscribed = await app.waitFor("the subscription", ({ event }) => event === "subscribed");
      expect(subscribed.port).toBe(portOf(leader.api));
      const [first = "", second = ""] = await runningTasks(app, 2);
      const mark = app.events.length;
      const agentId = app.events.find((event) => event.taskId === first)?.agentId;
      app.send({ do: "kill", taskId: first, agentId });
      await app.waitFor("the kill", ({ taskId, state }) => taskId === first && state === "TASK_KILLED", mark);
      app.send({ do: "reconcile", taskId: second, agentId });
      const update = await app.waitFor(
        "the reconciliation",
        ({ reason }) => reason === "REASON_RECONCILIATION",
        mark,
      );
      expect(update).toMatchObject({ taskId: second, state: "TASK_RUNNING" });
      app.send({ do: "teardown" });
    } finally {
      await app.stop();
    }
  });

  test("keeps its tasks across a leader failover", async () => {
    const leader = await cluster.leader();
    const app = await startApp({ port: portOf(leader.api), frameworkName: "failover", tasks: { sleeper } });
    try {
      const before = await app.waitFor("the subscription", ({ event }) => event === "subscribed");
      const ids = await runningTasks(app, 2);
      const mark = app.events.length;
      await leader.stop("SIGKILL");
      const next = await cluster.leader();
      leader.start();
      app.send({ do: "use-master", port: portOf(next.api) });
      const after = await app.waitFor("the second subscription", ({ event }) => event === "subscribed", mark);
      expect(after.frameworkId).toBe(before.frameworkId);
      for (const taskId of ids) {
        app.send({ do: "reconcile", taskId });
        const update = await app.waitFor(`the state of ${taskId}`, (event) => event.taskId === taskId, mark);
        expect(update.state).toBe("TASK_RUNNING");
      }
      app.send({ do: "tasks" });
      const known = await app.waitFor("its tasks", ({ event }) => event === "tasks", mark);
      expect(known.launched?.map(({ taskId }) => taskId).sort()).toEqual([...ids].sort());
      app.send({ do: "teardown" });
    } finally {
      await app.stop();
    }
  });
});

describe("mesos-framework executor", () => {
  test("runs as a custom executor and handles status updates, messages and kills", async () => {
    const leader = await cluster.leader();
    const command = `exec ${await releasedNode()} --no-deprecation ${join(import.meta.dirname, "executor-app.mjs")}`;
    const resources = [
      { name: "cpus", type: "SCALAR", scalar: { value: 0.1 } },
      { name: "mem", type: "SCALAR", scalar: { value: 128 } },
    ];
    const executor = {
      executor_id: { value: "made-of-mesos-framework" },
      command: { shell: true, value: command },
      resources,
    };
    const executorTask = { name: "custom", task_id: { value: "custom-1" }, resources, executor };
    const app = await startApp({ port: portOf(leader.api), frameworkName: "custom", executorTask });
    try {
      const [taskId = ""] = await runningTasks(app, 1);
      const running = app.events.find(({ state }) => state === "TASK_RUNNING");
      expect(running?.executorId).toBe("made-of-mesos-framework");
      app.send({ do: "message", agentId: running?.agentId, executorId: running?.executorId, data: "hello" });
      const echo = await app.waitFor("the executor's message", ({ event }) => event === "message");
      expect(echo.data).toBe("HELLO");
      app.send({ do: "kill", taskId, agentId: running?.agentId });
      await app.waitFor("the kill", (event) => event.taskId === taskId && event.state === "TASK_KILLED");
      app.send({ do: "teardown" });
    } finally {
      await app.stop();
    }
  });
});
