// A draining agent kills its tasks, reports the reason, and drops new tasks until the drain is canceled.
import { describe, expect, test } from "vitest";
import type { ExecutorStream } from "../../../../src/agents/agent-types.ts";
import type { ExecutorEvent } from "../../../../src/contract/types.ts";
import { executorInfo, FRAMEWORK, framework, Rig, runCommand, runInExecutor, seconds } from "../rig/rig.ts";

async function startRig(): Promise<Rig> {
  const rig = new Rig();
  await rig.startAgent();
  return rig;
}

function lastStatus(rig: Rig, taskId: string) {
  return rig.master.statuses(taskId).at(-1);
}

async function drain(
  rig: Rig,
  config: { maxGracePeriod?: { nanoseconds: bigint }; markGone: boolean } | null,
) {
  rig.master.send({ kind: "drain", order: config });
  await rig.clock.advance(10_000);
}

function graceMs({ machine }: Rig): number {
  const [term, kill] = machine.signals;
  expect([term?.signal, kill?.signal]).toEqual(["SIGTERM", "SIGKILL"]);
  return (kill?.atMs ?? 0) - (term?.atMs ?? 0);
}

describe("a draining agent", () => {
  test("kills its tasks and reports the reason in KILLING and KILLED", async () => {
    const rig = await startRig();
    const killingAware = {
      ...framework,
      capabilities: [...(framework.capabilities ?? []), { type: "TASK_KILLING_STATE" }],
    } as const;
    await rig.run({ ...runCommand("t", "run"), framework: killingAware });
    await drain(rig, { markGone: false });
    expect(rig.master.states("t")).toEqual(["TASK_STARTING", "TASK_RUNNING", "TASK_KILLING", "TASK_KILLED"]);
    const [starting, runningStatus, ...killUpdates] = rig.master.statuses("t");
    expect([starting?.reason, runningStatus?.reason]).toEqual([undefined, undefined]);
    expect(killUpdates.map(({ reason }) => reason)).toEqual([
      "REASON_AGENT_DRAINING",
      "REASON_AGENT_DRAINING",
    ]);
  });

  test("does not change the reason of a task that exits by itself", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "oom"));
    await drain(rig, { markGone: false });
    expect(lastStatus(rig, "t")?.reason).toBe("REASON_CONTAINER_LIMITATION_MEMORY");
  });

  test.each([
    ["the task's own, if it is shorter", 2, 5, 2_000],
    ["the drain's maximum, if the task's own is longer", 7, 5, 5_000],
    ["the task's own, if the drain has no maximum", 7, null, 7_000],
    ["the default, if the task has none and it is shorter", null, 5, 3_000],
    ["the drain's maximum, if the default is longer", null, 1, 1_000],
  ])("uses as the grace period %s", async (_name, own, maxSeconds, expected) => {
    const rig = await startRig();
    const policy = own === null ? {} : { kill_policy: { grace_period: seconds(own) } };
    await rig.run(runCommand("t", "stubborn", policy));
    const longest = maxSeconds === null ? {} : { maxGracePeriod: seconds(maxSeconds) };
    await drain(rig, { markGone: false, ...longest });
    expect(graceMs(rig)).toBe(expected);
  });

  test("shortens the grace period on a second drain request", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn", { kill_policy: { grace_period: seconds(60) } }));
    await drain(rig, { markGone: false });
    expect(rig.machine.signals).toHaveLength(1);
    await drain(rig, { markGone: false, maxGracePeriod: seconds(1) });
    expect(lastStatus(rig, "t")?.state).toBe("TASK_KILLED");
  });

  test("drops new tasks with the draining reason", async () => {
    const rig = await startRig();
    await drain(rig, { markGone: false });
    await rig.run(runCommand("t", "run"));
    expect(rig.machine.launched).toEqual([]);
    expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_DROPPED", reason: "REASON_AGENT_DRAINING" });
    await drain(rig, null);
    await rig.run(runCommand("t2", "run"));
    expect(lastStatus(rig, "t2")?.state).toBe("TASK_RUNNING");
  });

  test("sends executors a KILL, with the maximum grace period if the task's is longer or unknown", async () => {
    const rig = new Rig();
    const agent = await rig.startAgent();
    const executor = executorInfo("e");
    await rig.run(runInExecutor("t1", executor));
    const events: ExecutorEvent[] = [];
    const stream: ExecutorStream = { id: "s", send: (event) => events.push(event), close: () => undefined };
    const ids = { framework_id: { value: FRAMEWORK }, executor_id: { value: "e" } };
    await agent.executors.call({ ...ids, type: "SUBSCRIBE", subscribe: {} }, stream);
    const short = runInExecutor("t2", executor);
    await rig.run({ ...short, task: { ...short.task, kill_policy: { grace_period: seconds(1) } } });
    await drain(rig, { markGone: false, maxGracePeriod: seconds(4) });
    const kills = events.flatMap((event) => (event.type === "KILL" ? [event.kill] : []));
    expect(kills).toEqual([
      { task_id: { value: "t1" }, kill_policy: { grace_period: seconds(4) } },
      { task_id: { value: "t2" } },
    ]);
  });
});

describe("a task with a handover label on a draining agent", () => {
  const handoverLabel = { labels: { labels: [{ key: "TEPUI_HANDOVER_SECONDS", value: "60" }] } };

  test("announces the drain and keeps running until its framework kills it", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run", handoverLabel));
    await drain(rig, { markGone: false });
    await drain(rig, { markGone: false });
    const [, before, announcement, ...more] = rig.master.statuses("t");
    expect(announcement).toMatchObject({ state: "TASK_RUNNING", reason: "REASON_AGENT_DRAINING" });
    expect(announcement?.container_status).toEqual(before?.container_status);
    expect(more).toEqual([]);
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
    await rig.clock.advance(1_000);
    expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_KILLED", reason: "REASON_AGENT_DRAINING" });
  });

  test.each([
    ["the requested time at most", undefined, 60_000],
    ["the drain's maximum minus its grace period", 10, 7_000],
    ["no time if its grace period uses up the maximum", 3, 0],
  ])("keeps running for %s", async (_name, maxSeconds, expected) => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn", handoverLabel));
    const config = {
      markGone: false,
      ...(maxSeconds === undefined ? {} : { maxGracePeriod: seconds(maxSeconds) }),
    };
    const { agentId } = rig.master;
    rig.master.onRegister = (_frame, reply) =>
      reply({ kind: "registered", agentId, silenceMsMax: 1_000_000, drain: config });
    const drainedMs = rig.clock.monotonicMs();
    await drain(rig, config);
    rig.kill();
    await rig.startAgent();
    await rig.clock.advance(60_000);
    expect(Math.abs((rig.machine.signals[0]?.atMs ?? 0) - drainedMs - expected)).toBeLessThan(100);
    expect(lastStatus(rig, "t")?.state).toBe("TASK_KILLED");
  });
});

describe("an agent that drains with markGone", () => {
  test("reports killed tasks as gone to partition-aware frameworks", async () => {
    const rig = await startRig();
    const killingAware = {
      ...framework,
      capabilities: [{ type: "PARTITION_AWARE" }, { type: "TASK_KILLING_STATE" }],
    } as const;
    await rig.run({ ...runCommand("t", "run"), framework: killingAware });
    await drain(rig, { markGone: true });
    const [killing, gone] = rig.master.statuses("t").slice(-2);
    expect(killing).toMatchObject({ state: "TASK_KILLING", reason: "REASON_AGENT_DRAINING" });
    expect(gone).toMatchObject({ state: "TASK_GONE_BY_OPERATOR", reason: "REASON_AGENT_DRAINING" });
  });

  test("reports TASK_KILLED to other frameworks", async () => {
    const rig = await startRig();
    await rig.run({ ...runCommand("t", "run"), framework: { ...framework, capabilities: [] } });
    await drain(rig, { markGone: true });
    expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_KILLED", reason: "REASON_AGENT_DRAINING" });
  });
});

describe("the drain request", () => {
  test("survives an agent restart, so tasks that exit before reregistration have the reason", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "stubborn", { kill_policy: { grace_period: seconds(60) } }));
    await drain(rig, { markGone: false });
    rig.kill();
    rig.master.down = true;
    await rig.startAgent();
    await rig.clock.advance(120_000);
    rig.master.down = false;
    rig.master.onRegister = (_frame, reply) =>
      reply({
        kind: "registered",
        agentId: rig.master.agentId,
        silenceMsMax: 1_000_000,
        drain: { markGone: false },
      });
    await rig.clock.advance(120_000);
    expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_KILLED", reason: "REASON_AGENT_DRAINING" });
  });

  test("is set by a registration that includes it and canceled by one that does not", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run"));
    const registered = { kind: "registered", agentId: rig.master.agentId, silenceMsMax: 1_000_000 } as const;
    rig.master.onRegister = (_frame, reply) => reply({ ...registered, drain: { markGone: false } });
    rig.master.breakConnection();
    await rig.clock.advance(10_000);
    expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_KILLED", reason: "REASON_AGENT_DRAINING" });
    rig.master.onRegister = (_frame, reply) => reply(registered);
    rig.master.breakConnection();
    await rig.clock.advance(10_000);
    await rig.run(runCommand("t2", "run"));
    expect(lastStatus(rig, "t2")?.state).toBe("TASK_RUNNING");
  });

  test("closes the connection and kills nothing if it is malformed", async () => {
    const rig = await startRig();
    await rig.run(runCommand("t", "run"));
    const dials = rig.master.dials.length;
    rig.master.send({ kind: "drain", order: { markGone: "yes" } } as never);
    await rig.clock.advance(10_000);
    expect(rig.master.dials.length).toBeGreaterThan(dials);
    expect(lastStatus(rig, "t")?.state).toBe("TASK_RUNNING");
  });
});
