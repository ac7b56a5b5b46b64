// `runTasks` against a scripted master: every task has exactly one outcome, even if calls and updates are lost.

import { afterEach, expect, test } from "vitest";
import type { SchedulerCall } from "../../../../src/contract/types.ts";
import { Framework, runTasks, type TaskRequest } from "../../../../src/frameworks/sdk/index.ts";
import { LIMIT_RETRY_MS, WARNING_DELAY_MS } from "../../../../src/frameworks/sdk/limits.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { ScriptedMaster } from "./scripted-master.ts";

let master: ScriptedMaster;
let framework: Framework;

async function setUp(clock = nodeClock): Promise<void> {
  master = await new ScriptedMaster().start();
  framework = new Framework({ masters: [master.address], name: "test", platform: { clock } });
  await framework.start();
}

afterEach(async () => {
  await framework.stop();
  await master.close();
});

function task(id: string, cpus = 1): TaskRequest {
  return { id, cpus, mem: 32, command: "true" };
}

let offers = 0;

function offer(cpus: number): void {
  const scalar = (name: string, value: number) => ({ name, type: "SCALAR", scalar: { value } });
  master.sendRecord(
    JSON.stringify({
      type: "OFFERS",
      offers: {
        offers: [
          {
            id: { value: `o${++offers}` },
            framework_id: { value: "f-1" },
            agent_id: { value: "a" },
            hostname: "h",
            resources: [scalar("cpus", cpus), scalar("mem", 1024)],
          },
        ],
      },
    }),
  );
}

function sendUpdate(id: string, state: string): void {
  master.sendRecord(
    JSON.stringify({ type: "UPDATE", update: { status: { task_id: { value: id }, state } } }),
  );
}

function launched(call: SchedulerCall): string[] {
  return (call.accept?.operations ?? []).flatMap((operation) =>
    (operation.launch?.task_infos ?? []).map(({ task_id }) => task_id.value),
  );
}

function accepts(): string[][] {
  return master.ofType("ACCEPT").map(launched);
}

function reconciled(): (string | undefined)[] {
  return master
    .ofType("RECONCILE")
    .flatMap((call) => (call.reconcile?.tasks ?? []).map(({ task_id }) => task_id.value));
}

test("launches a small task ahead of a large one that does not fit", async () => {
  await setUp();
  const outcome = runTasks(framework, [task("large", 8), task("small", 1)]);
  offer(2);
  await master.until(() => accepts().length === 1);
  offer(8);
  await master.until(() => accepts().length === 2);
  expect(accepts()).toEqual([["small"], ["large"]]);
  for (const id of ["small", "large"]) sendUpdate(id, "TASK_FINISHED");
  expect((await outcome).map(({ taskId, attempts }) => [taskId, attempts])).toEqual([
    ["large", 1],
    ["small", 1],
  ]);
});

test("retries a failed task under a new id, up to the attempt limit", async () => {
  await setUp();
  const outcome = runTasks(framework, [task("t")], { attemptsMax: 2 });
  offer(1);
  await master.until(() => accepts().length === 1);
  sendUpdate("t", "TASK_FAILED");
  await master.until(() => master.ofType("REVIVE").length === 2);
  offer(1);
  await master.until(() => accepts().length === 2);
  sendUpdate("t.2", "TASK_FAILED");
  expect(await outcome).toMatchObject([{ taskId: "t.2", attempts: 2, status: { state: "TASK_FAILED" } }]);
});

test("reconciles a launch whose response was lost instead of repeating it", async () => {
  await setUp();
  const outcome = runTasks(framework, [task("t")]);
  master.respond = ({ type }) => (type === "ACCEPT" ? "disconnect" : { status: 202 });
  offer(1);
  await master.until(() => reconciled().length > 0);
  expect(master.subscribedAs).toHaveLength(2);
  expect(reconciled()[0]).toBe("t");
  sendUpdate("t", "TASK_RUNNING");
  sendUpdate("t", "TASK_FINISHED");
  expect(await outcome).toMatchObject([{ taskId: "t", attempts: 1 }]);
  expect(accepts()).toEqual([["t"]]);
});

test("repeats a lost launch under a new id", async () => {
  await setUp();
  const outcome = runTasks(framework, [task("t")]);
  master.respond = ({ type }) => (type === "ACCEPT" ? "disconnect" : { status: 202 });
  offer(1);
  await master.until(() => reconciled().length > 0);
  master.respond = () => ({ status: 202 });
  sendUpdate("t", "TASK_UNKNOWN");
  await master.until(() => master.ofType("REVIVE").length === 2);
  offer(1);
  await master.until(() => accepts().length === 2);
  sendUpdate("t.2", "TASK_FINISHED");
  expect(await outcome).toMatchObject([{ taskId: "t.2", attempts: 1 }]);
});

test("reconciles every active task after a broken stream until an update arrives", async () => {
  await setUp();
  const outcome = runTasks(framework, [task("a"), task("b")]);
  offer(2);
  await master.until(() => accepts().length === 1);
  master.breakStream();
  await master.until(() => reconciled().length >= 2);
  expect(new Set(reconciled())).toEqual(new Set(["a", "b"]));
  sendUpdate("a", "TASK_FINISHED");
  await master.until(() => reconciled().length >= 3);
  expect(reconciled().slice(2)).toEqual(["b"]);
  sendUpdate("b", "TASK_FINISHED");
  expect(await outcome).toHaveLength(2);
});

test("repeats a lost REVIVE after the next subscription", async () => {
  await setUp();
  master.respond = ({ type }) => (type === "REVIVE" ? "disconnect" : { status: 202 });
  const outcome = runTasks(framework, [task("t")]);
  await master.until(() => master.ofType("REVIVE").length === 1);
  master.respond = () => ({ status: 202 });
  await master.until(() => master.ofType("REVIVE").length === 2);
  expect(master.subscribedAs).toHaveLength(2);
  offer(1);
  await master.until(() => accepts().length === 1);
  sendUpdate("t", "TASK_FINISHED");
  expect(await outcome).toHaveLength(1);
});

test("ignores a second terminal update of a task", async () => {
  await setUp();
  let updates = 0;
  const outcome = runTasks(framework, [task("a"), task("b")], { onUpdate: () => void updates++ });
  offer(2);
  await master.until(() => accepts().length === 1);
  for (const id of ["a", "a", "b"]) sendUpdate(id, "TASK_FINISHED");
  await outcome;
  expect(updates).toBe(2);
});

test("fails the run after repeated rejected launches", async () => {
  await setUp();
  master.respond = ({ type }) => (type === "ACCEPT" ? { status: 400, text: "bad task" } : { status: 202 });
  const outcome = expect(runTasks(framework, [task("t")])).rejects.toMatchObject({ message: "bad task" });
  for (let i = 1; i <= 3; i++) {
    offer(1);
    await master.until(() => accepts().length === i);
  }
  await outcome;
});

test("a callback that throws fails the run instead of losing its tasks", async () => {
  await setUp();
  const run = runTasks(framework, [task("t")], {
    onLaunch: () => {
      throw new Error("callback failed");
    },
  });
  const outcome = expect(run).rejects.toThrow("callback failed");
  offer(1);
  await outcome;
});

test("fails the run when the framework ends", async () => {
  await setUp();
  const stopped = expect(runTasks(framework, [task("t")])).rejects.toMatchObject({ code: "stopped" });
  await framework.stop();
  await stopped;
});

test("resolves at once without tasks, and rejects duplicate ids", async () => {
  await setUp();
  expect(await runTasks(framework, [])).toEqual([]);
  await expect(runTasks(framework, [task("t"), task("t")])).rejects.toThrow("same id");
});

test("does not count launches lost in a failover as attempts, and sends one REVIVE for all", async () => {
  await setUp();
  const ids = Array.from({ length: 30 }, (_, i) => `t${i}`);
  const outcome = runTasks(
    framework,
    ids.map((id) => task(id, 0.01)),
    { attemptsMax: 1 },
  );
  offer(1);
  await master.until(() => accepts().length === 1);
  const before = master.ofType("REVIVE").length;
  for (const id of ids) sendUpdate(id, "TASK_UNKNOWN");
  await master.until(() => master.ofType("REVIVE").length > before);
  offer(1);
  await master.until(() => accepts().length === 2);
  expect(master.ofType("REVIVE")).toHaveLength(before + 1);
  for (const id of accepts()[1] ?? []) sendUpdate(id, "TASK_FINISHED");
  expect((await outcome).map(({ status, attempts }) => [status.state, attempts])).toEqual(
    ids.map(() => ["TASK_FINISHED", 1]),
  );
});

test("declines offers that fit no task with a long filter, and reports the reason", async () => {
  await setUp({
    ...nodeClock,
    after: (ms, action) => nodeClock.after(ms === WARNING_DELAY_MS ? 200 : ms, action),
  });
  const warning = new Promise<string>((resolve) => {
    void runTasks(framework, [task("big", 64)], {
      onWaiting: ({ id }, reason) => resolve(`${id}: ${reason}`),
    }).catch(() => undefined);
  });
  offer(2);
  await master.until(() => master.ofType("DECLINE").length === 1);
  expect(master.ofType("DECLINE")[0]?.decline?.filters?.refuse_seconds).toBeGreaterThanOrEqual(60);
  expect(await warning).toBe(
    "big: no agent has 64 CPUs free (the most is 2); wait for tasks to end, or add an agent",
  );
});

test("states pending tasks as demand, launches by priority, and uses no attempt for a preemption", async () => {
  await setUp();
  const outcome = runTasks(framework, [task("a"), task("b"), { ...task("urgent"), priority: 5 }], {
    attemptsMax: 1,
  });
  await master.until(() => master.ofType("REQUEST").length === 1);
  expect(master.ofType("REQUEST")[0]?.request?.requests).toMatchObject([
    { name: "urgent", count: 1, priority: 5 },
    { name: "a", count: 2 },
  ]);
  offer(3);
  await master.until(() => accepts().length === 1);
  const preempted = {
    task_id: { value: "b" },
    state: "TASK_KILLED",
    reason: "REASON_CONTAINER_PREEMPTED",
  } as const;
  master.sendEvent({ type: "UPDATE", update: { status: preempted } });
  offer(1);
  await master.until(() => accepts().length === 2);
  expect(accepts()).toEqual([["urgent", "a", "b"], ["b.2"]]);
  for (const id of ["a", "b.2", "urgent"]) sendUpdate(id, "TASK_FINISHED");
  expect((await outcome).map(({ attempts }) => attempts)).toEqual([1, 1, 1]);
});

test("a launch that is refused at a limit waits, and uses neither an attempt nor its id", async () => {
  await setUp({ ...nodeClock, after: (ms, run) => nodeClock.after(ms === LIMIT_RETRY_MS ? 50 : ms, run) });
  const reasons: string[] = [];
  const outcome = runTasks(framework, [task("t")], {
    attemptsMax: 1,
    onWaiting: (_, why) => reasons.push(why),
  });
  const status = { task_id: { value: "t" }, state: "TASK_ERROR", reason: "REASON_CONTAINER_LIMITATION" };
  for (const launches of [1, 2]) {
    offer(1);
    await master.until(() => accepts().length === launches);
    master.sendRecord(
      JSON.stringify({ type: "UPDATE", update: { status: { ...status, message: "at the limit" } } }),
    );
    await master.until(() => master.ofType("REVIVE").length === launches + 1);
  }
  offer(1);
  await master.until(() => accepts().length === 3);
  sendUpdate("t", "TASK_FINISHED");
  expect(await outcome).toMatchObject([{ taskId: "t", attempts: 1, status: { state: "TASK_FINISHED" } }]);
  expect(reasons).toEqual(["at the limit"]);
});
