// Replays logs of the real services and jobs cores: unchanged, with other agents, and with other definitions.
// Guards: nothing.

import { describe, expect, test } from "vitest";
import { QueueWorld, type RecordedLog } from "../../../simulations/worlds/queue/world.ts";
import { formatWhatifReport } from "../../../src/cli/commands/explain/whatif-report.ts";
import { readApplication } from "../../../src/host/definitions/application.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { asId } from "../../../src/kernel/ids.ts";
import { PARALLEL_TASKS_MIN } from "../../../src/whatif/limits.ts";
import { appliedFiles } from "../../../src/whatif/replay/files.ts";
import type { WhatifReport } from "../../../src/whatif/report/report.ts";
import { type Question, whatif } from "../../../src/whatif/whatif.ts";
import { job } from "../frameworks/jobs/world.ts";
import { FOREVER, Lab } from "../state/queue/lab.ts";
import { failOver } from "../state/support/fail-over.ts";

const CHECKED = { cpus: 1, healthChecks: [{ protocol: "COMMAND", command: { value: "check" } }] };
const newLab = (cpus: number[], hasStores = true) => new Lab({ cpus, preemption: true, hasStores });

/** A replay ends at the last entry, so this writes one. */
async function endAfter(lab: Lab, seconds: number): Promise<void> {
  await lab.run(seconds);
  lab.cluster.submit({ kind: "update-weights", weights: [{ role: asId("c"), weightMillis: 2_000 }] });
}

async function ask({ snapshot, entries }: RecordedLog, question: Question = {}): Promise<WhatifReport> {
  const report = await whatif(snapshot, entries, question);
  if (!report.ok) throw new Error(report.error);
  return report.value;
}

async function file(definition: object): Promise<Question> {
  return { files: appliedFiles("my.yaml", await readApplication([definition])) };
}

const rowOf = ({ workloads }: WhatifReport["other"], name: string) =>
  workloads.find((row) => row.name === name);
const seconds = (value: number) => expect.closeTo(value * 1_000, -3.5);

function expectReproduced({ recorded, baseline, accuracy, unknowns }: WhatifReport): void {
  for (const list of ["workloads", "rows"] as const)
    expect(baseline[list]).toMatchObject(
      recorded[list].map(({ name, started, waiting, preempted, withdrawn, meanWaitMs }) => ({
        ...{ name, started, waiting, preempted, withdrawn },
        meanWaitMs: meanWaitMs === null ? null : seconds(meanWaitMs / 1_000),
      })),
    );
  expect(baseline.utilization.cpus).toBeCloseTo(recorded.utilization.cpus ?? 0, 1.7);
  expect(accuracy.onTime).toBe(accuracy.runs);
  expect(unknowns.filter(({ kind }) => kind === "refused-request")).toEqual([]);
}

/** "long" waits behind the hold of a gang, "short" is backfilled, and "eager" is preempted. */
async function holdScenario(hasStores = true) {
  const lab = newLab([2, 2], hasStores);
  const log = lab.record();
  await lab.job("etl", 170, { cpus: 1, timeLimitSeconds: 300 });
  await lab.job("train", 48, { cpus: 2, instances: 2, gang: true });
  await lab.job("long", 30, { cpus: 1 });
  await lab.job("short", 20, { cpus: 1, timeLimitSeconds: 60 });
  await lab.job("eager", 200, { cpus: 1, backfill: true });
  const tail = lab.record();
  await endAfter(lab, 450);
  return { log, tail };
}

const { log: held, tail } = await holdScenario();

describe("without a change", () => {
  test("a job waits behind a hold for as long as it did", async () => {
    const report = await ask(held);
    expect(rowOf(report.baseline, "/long")).toMatchObject({ kind: "job", meanWaitMs: seconds(217) });
    expect(rowOf(report.baseline, "/eager")).toMatchObject({ started: 2, preempted: 1 });
    expectReproduced(report);
    expect(report.unknowns).toEqual([]);
    expect(report.other).toEqual(report.baseline);
  });

  test("submissions are released, extended and started after each other as they were", async () => {
    const lab = newLab([2]);
    const log = lab.record();
    const jobs = assertDefined(lab.jobs.api, "the jobs");
    const submit = async (name: string, held: boolean, after: readonly string[]) => {
      lab.behaviors.set(name, () => ({ runMs: 100_000 }));
      void jobs.submit({ definition: job(name, { run: { role: "a", timeLimitSeconds: 60 } }), held, after });
      await lab.run(10);
      return assertDefined(lab.runOf(name), name).run;
    };
    const first = await submit("first", true, []);
    await submit("second", false, [first.id]);
    void jobs.update(first, { held: false });
    await lab.run(30);
    void jobs.update(first, { timeLimitSeconds: 200 });
    await endAfter(lab, 200);
    const report = await ask(log);
    expect(rowOf(report.baseline, "/second")).toMatchObject({ started: 1, meanWaitMs: seconds(110) });
    expectReproduced(report);
  });

  test("runs keep their owners, whose usage orders them", async () => {
    const lab = newLab([1]);
    const log = lab.record();
    for (const [at, owner] of ["kim", "kim", "lee"].entries()) await lab.job(`j${at}`, 30, { owner });
    await endAfter(lab, 100);
    expect(rowOf((await ask(log)).baseline, "/j2")?.meanWaitMs).toEqual(seconds(28));
  });

  test("the running tasks, the waiting runs and the hold of the start continue", async () => {
    const report = await ask(tail);
    expect(report.accuracy.runs).toBe(2);
    expectReproduced(report);
  });

  test("a task that is being preempted at the start does not end that way again", async () => {
    const lab = newLab([1]);
    await lab.job("low", 30, {}, () => ({ stopMs: 10_000 }));
    await lab.job("high", 5, { priority: 1 });
    await lab.run(3);
    const log = lab.record();
    await endAfter(lab, 60);
    const report = await ask(log);
    expect(rowOf(report.baseline, "/low")).toMatchObject({ started: 1, preempted: 1 });
    expectReproduced(report);
  });

  test("a long log, whose baseline runs in another thread, gives the same result there", async () => {
    const lab = newLab([500]);
    const log = lab.record();
    await lab.job("array", 10, { instances: PARALLEL_TASKS_MIN });
    await endAfter(lab, 15);
    const { baseline, other } = await ask(log);
    expect(rowOf(baseline, "/array")?.started).toBe(PARALLEL_TASKS_MIN);
    expect(baseline).toEqual(other);
  });

  test("an outside framework keeps its gangs, time limits and backfill", async () => {
    const report = await ask((await holdScenario(false)).log);
    expect(report.unknowns).toEqual([
      { kind: "outside-framework", names: ["jobs"] },
      { kind: "placement", names: ["jobs"] },
    ]);
    const expected = { started: 7, preempted: 1, p99WaitMs: seconds(217), meanWaitMs: seconds(86.5) };
    for (const { rows } of [report.recorded, report.baseline])
      expect(rows.find(({ role }) => role === "a")).toMatchObject(expected);
  });

  test("failures, stops, retries, marks and deletions are repeated, across a failover and a crash", async () => {
    const lab = newLab([2]);
    const log = lab.record();
    const failsOnce = (id: string) => ({ fails: id.endsWith(".1") });
    await lab.job("flaky", 10, { restart: { policy: "ON_FAILURE" } }, failsOnce);
    await lab.job("manual", 5, {}, failsOnce);
    await lab.job("endless", FOREVER);
    await lab.job("huge", 1, { cpus: 9 });
    lab.behaviors.set("child", () => ({ runMs: 5_000 }));
    lab.defineJob("child", { role: "a" }, { dependencies: [{ id: "manual" }] });
    failOver(lab.cluster);
    lab.jobs.crash(20_000);
    await lab.run(60);
    const { run } = lab.runOf("manual") ?? expect.unreachable();
    void lab.jobs.api?.retry(run, { work: run.work, all: false });
    void lab.jobs.api?.stopRun("endless", lab.runOf("endless")?.run.id ?? "");
    void lab.jobs.api?.remove("huge", { stopRuns: true });
    await lab.run(20);
    void lab.jobs.api?.markSucceeded("manual");
    await endAfter(lab, 30);
    const report = await ask(log);
    expect(report.baseline.workloads.map(({ started }) => started)).toEqual([2, 1, 2, 0, 2]);
    expectReproduced(report);
  });

  test("runs that schedules create at the same time keep their order", async () => {
    const lab = newLab([1]);
    const log = lab.record();
    for (const id of ["p", "q", "r"]) {
      lab.behaviors.set(id, () => ({ runMs: 15_000 }));
      lab.defineJob(id, { role: "a" }, { schedules: [{ id: "s", cron: "* * * * *" }] });
    }
    await endAfter(lab, 290);
    const report = await ask(log);
    expect(report.accuracy).toMatchObject({ runs: 12, onTime: 12 });
  });

  test("a version that never became healthy stalls its update until the rollback", async () => {
    const lab = newLab([8]);
    const log = lab.record();
    const deploy = (cmd: string, isHealthy: boolean) => {
      lab.behaviors.set("/a/web", () => ({ runMs: FOREVER, health: [{ afterMs: 20_000, isHealthy }] }));
      lab.putService("/a/web", {
        ...CHECKED,
        role: "a",
        cmd,
        instances: 3,
        upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 0.4 },
      });
      return lab.run(100);
    };
    await deploy("v1", true);
    await deploy("v2", true);
    await deploy("v3", false);
    const [id = ""] = lab.services.api?.state().deployments.keys() ?? [];
    void lab.services.api?.cancelDeployment(id, { force: false });
    await endAfter(lab, 100);
    const report = await ask(log);
    expect(rowOf(report.baseline, "/a/web")?.started).toBeLessThan(9);
    expectReproduced(report);
  });

  test("canaries are promoted at the recorded time", async () => {
    const lab = newLab([8]);
    const log = lab.record();
    for (const cmd of ["v1", "v2"]) {
      lab.putService("/a/web", { role: "a", cpus: 1, cmd, instances: 3, labels: { TEPUI_CANARY: "1" } });
      await lab.run(100);
    }
    void lab.services.api?.promote("/a/web", { force: false });
    await endAfter(lab, 100);
    const report = await ask(log);
    expect(rowOf(report.baseline, "/a/web")?.started).toBe(6);
    expectReproduced(report);
  });

  test("a release step takes as long as it did, and that of a copy succeeds", async () => {
    const lab = newLab([8]);
    const log = lab.record();
    lab.behaviors.set("/a/web/RELEASE", () => ({ runMs: 30_000 }));
    const web = { role: "a", cpus: 1, labels: { TEPUI_RELEASE_COMMAND: "migrate" } };
    for (const cmd of ["v1", "v2"]) {
      lab.putService("/a/web", { ...web, cmd });
      await lab.run(100);
    }
    await endAfter(lab, 100);
    const definition = { "x-variables": { cmd: null }, id: "/a/web", ...web, cmd: `\${var.cmd}` };
    const copy = await readApplication([definition], { name: "a/pr-7", set: { cmd: "v3" } });
    const report = await ask(log, { files: appliedFiles("my.yaml", copy) });
    expect(rowOf(report.baseline, "/a/web")?.started).toBe(2);
    expectReproduced(report);
    expect(rowOf(report.other, "/a/pr-7/web")?.started).toBe(1);
  });

  test("a crashed instance keeps its restart hold", async () => {
    const lab = newLab([2]);
    const log = lab.record();
    lab.behaviors.set("/a/db", (id) => ({ runMs: id.endsWith(".1") ? 100_000 : FOREVER, fails: true }));
    lab.putService("/a/db", { role: "a", cpus: 1, backoffSeconds: 20 });
    await lab.run(1);
    await lab.job("a-array", 3_600, { instances: 9 });
    await endAfter(lab, 200);
    const report = await ask(log);
    expect(report.baseline.workloads).toMatchObject([
      { started: 1, waiting: 8 },
      { started: 2, waiting: 0 },
    ]);
    expectReproduced(report);
  });

  test("agents drain, reboot and become unreachable as recorded", async () => {
    const lab = newLab([2, 2, 2]);
    const log = lab.record();
    await lab.service("/a/web", { cpus: 2, instances: 3 });
    lab.agents[0]?.leave(10_000, true);
    await lab.run(30);
    lab.cluster.submit({
      kind: "drain-agent",
      agentId: asId("a1"),
      config: { maxGraceNanos: 0n, markGone: false },
    });
    await lab.run(30);
    lab.cluster.submit({ kind: "reactivate-agent", agentId: asId("a1") });
    lab.agents[2]?.leave(1e9, false);
    await endAfter(lab, 1_000);
    const report = await ask(log);
    expect(rowOf(report.baseline, "/a/web")).toMatchObject({ started: 5, waiting: 1 });
    expectReproduced(report);
  });
});

describe("with other agents", () => {
  test("more machines like one end the wait", async () => {
    const report = await ask(held, { addAgents: [{ like: "A1", count: 2 }] });
    expect(rowOf(report.other, "/train")).toMatchObject({ started: 2, meanWaitMs: seconds(0) });
    const text = formatWhatifReport(report).join("\n");
    expect(text).toContain("Added agents: a1-copy1, a1-copy2.");
    expect(text).toMatch(/^job +\/long +1 +0 +21\d\.\d+ s → 0\.\d+ s/m);
  });

  test("without a rack, the gang never starts", async () => {
    const { other, changes } = await ask(held, { without: [" Rack = r1"] });
    expect(changes.removedAgents).toEqual(["a1"]);
    expect(rowOf(other, "/train")).toMatchObject({ started: 0, waiting: 2 });
    await expect(ask(held, { without: ["rack=r7"] })).rejects.toThrow(/rack "r7".*known values: r0, r1/);
  });

  test("a service follows its volume's move, and cannot run without the volume's agent", async () => {
    const lab = newLab([4, 4]);
    const log = lab.record();
    await lab.service("/a/db", {
      container: { type: "MESOS", volumes: [{ containerPath: "data", name: "data", mode: "RW" }] },
    });
    const [volume = expect.unreachable()] = lab.cluster.state.namedVolumes.values();
    lab.fleet.moveVolume(volume, null);
    await lab.run(30);
    const later = lab.record();
    await endAfter(lab, 30);
    expect(rowOf((await ask(log)).baseline, "/a/db")).toMatchObject({ started: 2, waiting: 0 });
    const { other } = await ask(later, { without: [volume.agentId === "a0" ? "a1" : "a0"] });
    expect(rowOf(other, "/a/db")).toMatchObject({ started: 0, waiting: 1 });
  });

  test("a service follows the move of its Ceph volume, and runs without the volume's agent", async () => {
    const lab = newLab([4, 4]);
    const log = lab.record();
    const config = { monitors: ["ceph.invalid"], pool: "p", user: "u", fsid: "f", sealed: "" };
    const name = { owner: "", name: "a/data" };
    lab.cluster.submit({ kind: "configure-ceph", config });
    lab.cluster.submit({ kind: "create-volume", ...name, sizeMb: 100, driver: "rbd", agentId: asId("a0") });
    await lab.service("/a/db", {
      container: { type: "MESOS", volumes: [{ containerPath: "data", name: "data", driver: "rbd" }] },
    });
    lab.fleet.moveVolume(name, null);
    await lab.run(30);
    const later = lab.record();
    await endAfter(lab, 30);
    expect(rowOf((await ask(log)).baseline, "/a/db")).toMatchObject({ started: 2, waiting: 0 });
    const { other } = await ask(later, {
      without: [...lab.cluster.state.namedVolumes.values()].map(({ agentId }) => agentId),
    });
    expect(rowOf(other, "/a/db")).toMatchObject({ started: 1, waiting: 0 });
  });

  test("schedules and dependencies create the runs that the log has skipped, with estimated durations", async () => {
    const lab = newLab([1]);
    const log = lab.record();
    for (const id of ["cron", "child"]) lab.behaviors.set(id, () => ({ runMs: 10_000 }));
    lab.defineJob(
      "cron",
      { role: "a" },
      { schedules: [{ id: "s", cron: "* * * * *", concurrencyPolicy: "FORBID" }] },
    );
    lab.defineJob("child", { role: "a" }, { dependencies: [{ id: "cron" }] });
    await lab.job("blocker", 250);
    await endAfter(lab, 340);
    const report = await ask(log, { addAgents: [{ like: "a0", count: 1 }] });
    expect([report.baseline, report.other].map((run) => rowOf(run, "/child")?.started)).toEqual([2, 5]);
    expect(formatWhatifReport(report).join("\n")).toMatch(
      /did not finish in the log.*\n.*: \/child, \/cron\./,
    );
  });
});

describe("with a file applied", () => {
  test("a time limit lets the recorded run pass the hold", async () => {
    const { other } = await ask(
      held,
      await file({ id: "long", run: { cmd: "work", role: "a", timeLimitSeconds: 60 } }),
    );
    expect(rowOf(other, "/long")).toMatchObject({ started: 1, meanWaitMs: seconds(0) });
  });

  test("a new service takes the room of the gang", async () => {
    const { other, unknowns } = await ask(
      held,
      await file({ id: "/a/web", cmd: "serve", role: "a", ...CHECKED }),
    );
    expect(rowOf(other, "/a/web")).toMatchObject({ kind: "service", started: 1 });
    expect(rowOf(other, "/train")).toMatchObject({ started: 0 });
    expect(unknowns).toContainEqual({ kind: "health", names: ["/a/web"] });
  });

  test("the admission check refuses an update that would stop a service for good", async () => {
    const lab = newLab([2]);
    const app = { role: "a", upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
    await lab.service("/a/db", app);
    const log = lab.record();
    await endAfter(lab, 60);
    await expect(ask(log, await file({ ...app, id: "/a/db", cmd: "serve", cpus: 8 }))).rejects.toThrow(
      /^my\.yaml: .*CPU/is,
    );
  });
});

test("an idle month costs few events, even while tasks run and wait", async () => {
  const behaviorOf = () => ({ runMs: FOREVER });
  const world = new QueueWorld({
    policy: {},
    idlePassMs: 86_400_000,
    roles: ["*"],
    latencyMs: 1,
    behaviorOf,
  });
  world.addAgent("a0", 2);
  world.putService("/a/web", {});
  world.runJob("endless", { instances: 2 });
  await world.cluster.run(30 * 86_400_000);
  expect(world.cluster.loop.events).toBeLessThan(2_000);
});
