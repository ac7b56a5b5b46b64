// The signals, deadlines and checkpoints of a termination and of a drain.
import { expect, test } from "vitest";
import { taskKey } from "../../../../src/agents/checkpoints/records.ts";
import { BACKEND_REMOVAL_MS } from "../../../../src/agents/cluster-network/limits.ts";
import {
  EXECUTOR_SHUTDOWN_GRACE_MS,
  SIGKILL_REPEAT_MS,
  UPDATES_PENDING_MAX,
} from "../../../../src/agents/limits.ts";
import { onHandoverExpired, setDrain } from "../../../../src/agents/supervisor/draining.ts";
import {
  killNow,
  killTask,
  onStopDue,
  shutdownAgent,
  shutdownExecutor,
  shutdownFramework,
  signalTermination,
  terminateContainer,
} from "../../../../src/agents/supervisor/termination.ts";
import { SERVICE_LABEL } from "../../../../src/contract/cluster-network.ts";
import { bareCore, NOW_MS } from "../rig/bare-core.ts";
import { executorInfo, FRAMEWORK, seconds } from "../rig/rig.ts";

const NOTHING = { effects: [], deadlines: {}, saved: [] };
const EXECUTOR = { executor: executorInfo("e") };
const signal = (name: string, id = "c") => ({ do: "signal", id, signal: name });

test("a termination is checkpointed, and a second one can only shorten it", () => {
  const { core, container, take } = bareCore();
  const c = container("c");
  terminateContainer(core, c, "user", 500, "kim");
  expect(take()).toEqual({ effects: [signal("SIGTERM")], deadlines: { "kill:c": 500 }, saved: [c] });
  for (const graceMs of [500, 900]) terminateContainer(core, c, "kill", graceMs);
  expect(take()).toEqual(NOTHING);
  terminateContainer(core, c, "kill", 200);
  expect(take()).toEqual({ effects: [], deadlines: { "kill:c": 200 }, saved: [c] });
  expect(c.ending).toEqual({
    cause: "user",
    by: "kim",
    duringLaunch: false,
    sinceMs: NOW_MS,
    killAtMs: NOW_MS + 200,
  });
});

test("a launching container gets no signal until it runs, and then SIGKILL", () => {
  const { core, container, take } = bareCore();
  const c = container("c", { phase: "launching" });
  for (const graceMs of [500, 200]) terminateContainer(core, c, "kill", graceMs);
  for (const act of [killNow, onStopDue]) act(core, c);
  expect(take()).toEqual({ ...NOTHING, saved: [c] });
  expect(c.ending).not.toHaveProperty("by");
  c.phase = "running";
  signalTermination(core, c);
  expect(take()).toEqual({
    effects: [signal("SIGKILL")],
    deadlines: { "kill:c": SIGKILL_REPEAT_MS },
    saved: [],
  });
});

test("nothing happens to what is unknown, has ended, or was not asked to stop", () => {
  const { core, container, task, take } = bareCore();
  const c = container("c");
  task(c, "finished", { state: "TASK_FINISHED" });
  task(c, "dropped", { containerId: null });
  for (const id of ["unknown", "finished", "dropped"]) killTask(core, FRAMEWORK, id, null);
  for (const act of [signalTermination, onStopDue]) act(core, c);
  terminateContainer(core, container("ended", { phase: "ended" }), "kill", 0);
  shutdownExecutor(core, FRAMEWORK, "unknown");
  shutdownFramework(core, "unknown");
  setDrain(core, null);
  expect(take()).toEqual(NOTHING);
});

test.each([
  ["kill", 500, BACKEND_REMOVAL_MS, "TASK_KILLING"],
  ["user", 500, BACKEND_REMOVAL_MS, "TASK_KILLING"],
  ["kill", 0, 0, "TASK_KILLING"],
  ["completion-time", 500, 0, "TASK_RUNNING"],
  ["disk-limit", 500, 0, "TASK_RUNNING"],
] as const)(
  "a backend that stops for '%s' within %i ms gets SIGTERM after %i ms",
  (cause, graceMs, delayMs, state) => {
    const { core, container, task, take } = bareCore();
    const c = container("c", { networks: [{ labels: { labels: [{ key: SERVICE_LABEL }] } }] });
    const t = task(c, "t");
    terminateContainer(core, c, cause, graceMs);
    const { effects, deadlines } = take();
    expect([t.state, deadlines["stop:c"], deadlines["kill:c"]]).toEqual([
      state,
      delayMs || undefined,
      delayMs + graceMs,
    ]);
    expect(effects.some((each) => each.do === "signal")).toBe(delayMs === 0);
    onStopDue(core, c);
    expect(take().effects).toEqual([signal("SIGTERM")]);
  },
);

test("a pod's members stop within both their own grace period and the pod's", () => {
  const { core, container, take } = bareCore();
  const pod = container("pod", { kind: "pod" });
  for (const [id, graceMs] of Object.entries({ quick: 100, slow: 900 }))
    container(id, { kind: "member", parent: "pod", graceMs });
  terminateContainer(core, pod, "kill", 500);
  expect(take()).toMatchObject({
    effects: [signal("SIGTERM", "quick"), signal("SIGTERM", "slow")],
    deadlines: { "kill:quick": 100, "kill:slow": 500 },
  });
  const late = container("late", { kind: "member", parent: "pod" });
  killNow(core, pod);
  expect([take().deadlines, late.ending?.cause]).toEqual([
    { "kill:quick": 0, "kill:slow": 0, "kill:late": 0 },
    "parent-gone",
  ]);
});

test("a kill is stored only while its executor is disconnected, and the executor reports its own tasks", () => {
  const { core, container, task, take } = bareCore();
  const [c, policy] = [container("c", EXECUTOR), { grace_period: seconds(1) }];
  const [early, late] = [task(c, "early"), task(c, "late")];
  killTask(core, FRAMEWORK, "early", policy);
  core.streamOf.set(c.containerId, "s");
  killTask(core, FRAMEWORK, "late", null);
  expect([take().saved, early.kill, late.kill]).toEqual([[early], { policy }, null]);
  terminateContainer(core, c, "executor-shutdown", 1);
  expect(take().effects).toMatchObject([{ event: { type: "SHUTDOWN" } }]);
});

test.each([false, true])(
  "an executor stops with its last undelivered task, unless it has subscribed: %s",
  (subscribed) => {
    const { core, container, task } = bareCore();
    const c = container("c", { ...EXECUTOR, subscribed });
    const [first] = ["a", "b"].map((id) => task(c, id, { delivered: false }));
    killTask(core, FRAMEWORK, "a", null);
    expect(first?.updates).toMatchObject([
      {
        state: "TASK_KILLED",
        reason: "REASON_TASK_KILLED_DURING_LAUNCH",
        message: "Killed before delivery to the executor",
      },
    ]);
    expect(c.ending).toBeNull();
    killTask(core, FRAMEWORK, "b", null);
    expect(c.ending?.cause).toBe(subscribed ? undefined : "executor-shutdown");
  },
);

test("a removed framework's executor keeps the volumes of its live tasks, and other frameworks are untouched", () => {
  const { core, container, task, take } = bareCore();
  const [c, foreign] = [container("c", EXECUTOR), container("foreign", { frameworkId: "other" })];
  shutdownFramework(core, FRAMEWORK);
  take();
  for (const name of ["a", "b"]) task(c, name, { volumes: [name] });
  task(c, "finished", { volumes: ["x"], state: "TASK_FINISHED" });
  task(c, "plain");
  const kept = task(foreign, "kept");
  shutdownFramework(core, FRAMEWORK);
  expect([c.volumes, c.ending?.cause, foreign.ending, [...core.tasks.values()]]).toEqual([
    ["a", "b"],
    "framework-gone",
    null,
    [kept],
  ]);
  expect(take().saved).toContain(c);
});

test("the agent's shutdown bounds every grace period, and keeps its first reason", () => {
  const { core, container, take } = bareCore();
  container("quick");
  const slow = container("slow", { graceMs: 600_000 });
  for (const reason of ["first", "second"]) shutdownAgent(core, reason, true);
  expect(take().deadlines).toEqual({ "kill:quick": 3_000, "kill:slow": EXECUTOR_SHUTDOWN_GRACE_MS });
  expect([core.shutdown, slow.ending?.cause]).toEqual([
    { reason: "first", byMaster: true },
    "agent-shutdown",
  ]);
});

const HANDOVER = { labels: { labels: [{ key: "TEPUI_HANDOVER_SECONDS", value: "60" }] } };

test.each(["updates", "settled"])(
  "a handover repeats the newest of the task's %s, and a canceled one kills nothing",
  (field) => {
    const { core, container, task, take } = bareCore();
    const c = container("c");
    const t = task(c, "t", { [field]: [{}, {}, { healthy: true }] }, HANDOVER);
    setDrain(core, { markGone: false });
    onHandoverExpired(core, "unknown");
    expect(t.updates.at(-1)).toMatchObject({ healthy: true, message: "The agent is draining" });
    take();
    task(c, "unannounced");
    setDrain(core, null);
    onHandoverExpired(core, taskKey(FRAMEWORK, "t"));
    expect([take().saved.slice(1), t.drainsSinceMs, c.ending]).toEqual([[t], undefined, null]);
  },
);

test.each([
  ["TASK_STARTING", 30],
  ["TASK_RUNNING", 3],
])("a drain kills a task in %s at once, if its maximum is %i s", (state, maximum) => {
  const { core, container, task } = bareCore();
  const t = task(
    container("c", EXECUTOR),
    "t",
    { state },
    { ...HANDOVER, kill_policy: { grace_period: seconds(3) } },
  );
  setDrain(core, { markGone: false, maxGracePeriod: seconds(maximum) });
  expect([t.kill, t.updates]).toEqual([{ policy: null }, []]);
});

test("the start of a handover is checkpointed even if the task's queue has no room for the announcement", () => {
  const { core, container, task, take } = bareCore();
  const t = task(container("c"), "t", { updates: Array(UPDATES_PENDING_MAX).fill({}) }, HANDOVER);
  setDrain(core, { markGone: false });
  expect(take().saved).toContain(t);
});
