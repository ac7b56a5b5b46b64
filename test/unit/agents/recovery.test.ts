// An agent that is killed and restarted recovers its tasks, loses no status update and runs nothing twice.

import { describe, expect, test } from "vitest";
import { isTerminal } from "../../../src/agents/checkpoints/records.ts";
import type { RegisterAgent, ToAgent } from "../../../src/contract/agent-protocol.ts";
import type { TaskState } from "../../../src/contract/types.ts";
import { fc } from "../../support/seeded.ts";
import { someOf } from "../../support/thorough.ts";
import { FRAMEWORK, framework, Rig, runCommand, seconds } from "./rig/rig.ts";
import { containerId } from "./rig/scripted-runtime.ts";

async function restartAgent(rig: Rig, downMs = 1_000): Promise<void> {
  rig.kill();
  await rig.clock.advance(downMs);
  await rig.startAgent();
  await rig.clock.advance(100);
}

function lastStatus(rig: Rig, taskId: string) {
  return rig.master.statuses(taskId).at(-1);
}

test("keeps monitoring a task that is still running", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "exit:4:60000"));
  await restartAgent(rig);
  expect(rig.master.states("t")).toEqual(["TASK_STARTING", "TASK_RUNNING"]);
  await rig.clock.advance(60_000);
  expect(lastStatus(rig, "t")).toMatchObject({
    state: "TASK_FAILED",
    message: "Command exited with status 4",
  });
});

test("reports the real exit code of a task that exited while the agent was down", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "exit:0:500"));
  await restartAgent(rig);
  expect(lastStatus(rig, "t")).toMatchObject({ state: "TASK_FINISHED", source: "SOURCE_EXECUTOR" });
});

test("terminates a task that was killed during launch, even if its container is gone after a restart", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "undying:500"));
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
  await rig.clock.advance(1_000);
  expect(rig.machine.signals).toMatchObject([{ signal: "SIGKILL" }]);
  rig.kill();
  rig.machine.forgetAll();
  await restartAgent(rig);
  expect(rig.master.states("t")).toEqual(["TASK_KILLED"]);
});

test("also recovers tasks of a framework without checkpointing", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run({ ...runCommand("t", "run"), framework: { ...framework, checkpoint: false } });
  await restartAgent(rig);
  expect(rig.machine.running()).toHaveLength(1);
});

test("reports a task with an unknown exit status as failed, not killed", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "run"));
  const [id = expect.fail()] = rig.machine.running();
  rig.machine.exit(id, 9, { isUnseen: true });
  await rig.clock.advance(100);
  expect(lastStatus(rig, "t")).toMatchObject({
    state: "TASK_FAILED",
    message: "The container terminated without an exit status",
  });
});

test("fails a task whose container has disappeared", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "run"));
  rig.kill();
  rig.machine.forgetAll();
  await restartAgent(rig);
  expect(lastStatus(rig, "t")).toMatchObject({
    state: "TASK_FAILED",
    source: "SOURCE_AGENT",
    reason: "REASON_EXECUTOR_TERMINATED",
  });
});

test.each(["slow:5000", "pull:5000"])("starts a task that had not started yet (%s)", async (script) => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", script));
  await restartAgent(rig);
  expect(rig.machine.launched).toEqual([]);
  await rig.clock.advance(10_000);
  expect(rig.master.states("t")).toEqual(["TASK_STARTING", "TASK_RUNNING"]);
  expect(rig.machine.launched).toHaveLength(1);
});

test.each([
  ["PARTITION_AWARE", "TASK_DROPPED"],
  ["REGION_AWARE", "TASK_LOST"],
] as const)(
  "cannot know after a reboot whether a task had started: %s receives %s",
  async (capability, state) => {
    const machineIdentity = { machineId: "machine", bootId: "one" };
    const rig = new Rig({ settings: { machineIdentity } });
    await rig.startAgent();
    const frameworkInfo = { ...framework, capabilities: [{ type: capability }] };
    await rig.run({ ...runCommand("t", "slow:5000"), framework: frameworkInfo });
    rig.reconfigure({ machineIdentity: { ...machineIdentity, bootId: "two" } });
    await restartAgent(rig);
    await rig.clock.advance(10_000);
    expect(rig.master.states("t")).toEqual([state]);
    expect(lastStatus(rig, "t")?.reason).toBe("REASON_AGENT_RESTARTED");
    expect(rig.machine.launched).toEqual([]);
  },
);

test("recovers containers concurrently", async () => {
  const rig = new Rig();
  await rig.startAgent();
  const ids = Array.from({ length: 30 }, (_, index) => `t${index}`);
  for (const id of ids) await rig.run(runCommand(id, "run"));
  rig.machine.recoveryMs = 1_000;
  const agent = rig.newAgent();
  const started = agent.start();
  await rig.clock.advance(1_100);
  await started;
  expect(agent.status().tasksLive).toBe(ids.length);
});

test("resends unacknowledged updates in order, with the same UUIDs", async () => {
  const rig = new Rig();
  rig.master.acknowledges = false;
  await rig.startAgent();
  await rig.run(runCommand("t", "exit:0"));
  const [first] = rig.master.statuses("t");
  rig.master.acknowledges = true;
  await restartAgent(rig);
  expect(rig.master.statuses("t")[1]?.uuid).toEqual(first?.uuid);
  expect(rig.master.states("t")).toEqual(["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"]);
});

test("keeps a kill's deadline across the restart", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "stubborn", { kill_policy: { grace_period: seconds(30) } }));
  const startMs = rig.clock.monotonicMs();
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
  await rig.clock.advance(100);
  await restartAgent(rig, 10_000);
  await rig.clock.advance(60_000);
  const sigkill = rig.machine.signals.find(({ signal }) => signal === "SIGKILL");
  expect((sigkill?.atMs ?? 0) - startMs).toBeGreaterThanOrEqual(30_000);
  expect((sigkill?.atMs ?? 0) - startMs).toBeLessThan(30_100);
  expect(lastStatus(rig, "t")?.state).toBe("TASK_KILLED");
});

test("kills and removes orphan containers", async () => {
  const rig = new Rig();
  const foreign = rig.machine.runtime(() => true);
  await foreign.launch({
    id: containerId("stray"),
    argv: ["run"],
    environment: {},
    sandbox: "/x",
    sandboxMount: "/x",
    limits: { cpuMillis: 0, cpuHard: false, memoryBytes: 0 },
  });
  await rig.startAgent();
  await rig.clock.advance(100);
  expect([...rig.machine.containers]).toEqual([]);
});

test("exits on a failed checkpoint write before performing its effects", async () => {
  const rig = new Rig();
  await rig.startAgent();
  rig.disk.broken = true;
  await rig.run(runCommand("t", "run"));
  expect(rig.machine.launched).toEqual([]);
  expect(rig.exits).toEqual([{ reason: "checkpoint failed: EIO", failed: true }]);
});

describe("a crash at any checkpoint write", () => {
  const scripts = [
    "exit:0",
    "exit:5",
    "exit:0:300",
    "run",
    "stubborn",
    "slow:200",
    "fail:launch-failed",
    "oom",
  ];
  const plan = fc.record({
    seed: fc.nat(1_000_000),
    tasks: fc.array(fc.constantFrom(...scripts), { minLength: 1, maxLength: 5 }),
    /** Disk operations between one crash and the next. */
    crashes: fc.array(fc.integer({ min: 1, max: 25 }), { minLength: 1, maxLength: 4 }),
    kept: fc.double({ min: 0, max: 1, noNaN: true }),
    killAtMs: fc.array(fc.nat(1_500), { maxLength: 5 }),
  });

  test("terminates every task once, reports it to the master and runs nothing twice", async () => {
    await fc.assert(
      fc.property(plan, async ({ seed, tasks, crashes, kept, killAtMs }) => {
        const rig = new Rig({ seed });
        const names = tasks.map((_script, index) => `t${index}`);
        const cluster = new ReferenceMaster(rig, new Map(names.map((name, at) => [name, tasks[at] ?? ""])));
        const remaining = [...crashes];
        planCrash(rig, remaining, kept);
        void rig.newAgent().start();
        for (const [at, delayMs] of killAtMs.entries())
          rig.clock.after(delayMs, () => cluster.kill(names[at]));
        await rig.clock.advance(3_000);
        for (const name of names) cluster.kill(name);
        await rig.clock.advance(120_000);
        for (const name of names) cluster.expectTerminatedOnce(name);
        expect(cluster.vanished).toEqual([]);
        expect([...rig.machine.containers.keys()]).toEqual([]);
      }),
      { numRuns: someOf(150) },
    );
  });

  function planCrash(rig: Rig, remaining: number[], kept: number): void {
    const gap = remaining.shift();
    if (gap === undefined) return;
    const at = rig.disk.operations + gap;
    rig.disk.beforeOperation = (operation) => {
      if (operation !== at) return;
      rig.disk.beforeOperation = () => undefined;
      rig.kill();
      rig.disk.losePower(kept);
      rig.clock.after(50, () => {
        planCrash(rig, remaining, kept);
        void rig.newAgent().start();
      });
    };
  }

  /** Resends a task until it gets an update for it, remembers kills and acknowledges every update. */
  class ReferenceMaster {
    readonly vanished: string[] = [];
    readonly #rig: Rig;
    readonly #scripts: ReadonlyMap<string, string>;
    readonly #states = new Map<string, TaskState>();
    readonly #kills = new Set<string>();
    readonly #terminalUuids = new Map<string, Set<string>>();

    constructor(rig: Rig, scripts: ReadonlyMap<string, string>) {
      this.#rig = rig;
      this.#scripts = scripts;
      rig.master.onRegister = (frame, reply) => this.#register(frame, reply);
      rig.master.onStatus = ({ status }) =>
        this.#recordUpdate(status.task_id.value, status.state, String(status.uuid));
    }

    kill(name: string | undefined): void {
      if (name === undefined) return;
      this.#kills.add(name);
      this.#rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: name });
    }

    expectTerminatedOnce(name: string): void {
      expect(this.#terminalUuids.get(name)?.size).toBe(1);
      const runs = this.#rig.machine.launched.filter(({ environment }) => environment.MESOS_TASK_ID === name);
      expect(runs.length).toBeLessThanOrEqual(1);
      expect(isTerminal((this.#rig.master.states(name).at(-1) ?? "TASK_STAGING") as TaskState)).toBe(true);
    }

    #register(frame: RegisterAgent, reply: (frame: ToAgent) => void): void {
      reply({ kind: "registered", agentId: "cluster-S0", silenceMsMax: 1_000_000 });
      const listed = new Set(frame.tasks.map(({ taskId }) => taskId));
      for (const [name, script] of this.#scripts) {
        const state = this.#states.get(name);
        if (state === undefined) reply(runCommand(name, script));
        else if (!isTerminal(state) && !listed.has(name)) this.vanished.push(name);
        if (this.#kills.has(name)) reply({ kind: "kill", frameworkId: FRAMEWORK, taskId: name });
      }
    }

    #recordUpdate(name: string, state: TaskState, uuid: string): void {
      this.#states.set(name, state);
      if (!isTerminal(state)) return;
      this.#terminalUuids.set(name, (this.#terminalUuids.get(name) ?? new Set()).add(uuid));
    }
  }
});
