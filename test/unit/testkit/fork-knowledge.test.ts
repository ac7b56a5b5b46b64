// A fork takes its masters and the behavior of its tasks from the log, also from a bundle that has only the last entry.
// Guards: nothing.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { writeBundle } from "../../../src/host/bundle/write-bundle.ts";
import { type AttemptOptions, attempt } from "../../../src/testkit/attempt.ts";
import { saveLog } from "../../../src/testkit/failure.ts";
import {
  type Cluster,
  type SimulationOptions,
  simulate,
  type TaskBehavior,
} from "../../../src/testkit/index.ts";
import { momentsOf } from "../../forks/moments.ts";

const directory = await mkdtemp(join(tmpdir(), "tepui-fork-knowledge-"));
afterAll(() => rm(directory, { recursive: true }));

const OPTIONS = { seed: 1, shrinkFor: 0, quiet: true };
const APP = { cmd: "serve", cpus: 0.1, mem: 64 };
const RUN = { ...APP, disk: 0 };

async function record(options: SimulationOptions, body: AttemptOptions["test"]) {
  const log = await mkdtemp(join(directory, "log-"));
  const { world, failure } = await attempt({
    seed: "1",
    options: { masters: 1, agents: 1, ...options },
    test: body,
    shouldInject: () => true,
  });
  expect(failure).toBeUndefined();
  await saveLog(world.mostUpToDate(), log);
  const [bundle, last] = [`${log}.tepui`, (await momentsOf(log)).at(-1)?.index ?? 0];
  await writeBundle({ dataDirectory: log, file: bundle, first: last, last });
  return { log, bundle };
}

test.each([
  { masters: 1, isOneDown: false, survives: false },
  { masters: 3, isOneDown: true, survives: false },
  { masters: 5, isOneDown: true, survives: true },
])("a fork loses its leader: %j", async ({ masters, isOneDown, survives }) => {
  const faults = [{ fault: "leader dies", at: 0, for: "1h" }] as const;
  const sources = await record({ masters }, async (cluster, world) => {
    // Simulated masters have no health monitor.
    const condition = { subject: "master", id: "m2", type: "down" } as const;
    world
      .leader()
      ?.master?.submitWithCallback(
        { kind: "set-condition", condition, isRaised: isOneDown },
        () => undefined,
      );
    await cluster.run("1s");
  });
  for (const from of Object.values(sources)) {
    const { assumptions } = await simulate({ ...OPTIONS, from }, async (cluster) => {
      await cluster.run("15s", { faults });
      expect(cluster.leader() !== undefined).toBe(survives);
    });
    expect(assumptions.join()).toContain(`the cluster had ${masters} master`);
  }
});

test("jobs hang, fail and succeed, and a service crashes, as they did in the log", async () => {
  const behaviors: Record<string, TaskBehavior> = {
    "/hangs": { runsFor: "10h" },
    "/fails": { runsFor: "3s", exitCode: 7 },
    "/works": { runsFor: "3s" },
    "/regressed": { runsFor: "3s" },
    "/web": { usage: { mem: 500 } },
  };
  const jobs = ["hangs", "fails", "works", "regressed"];
  const sources = await record(
    { tasks: ({ job, service }) => behaviors[job ?? service ?? ""] },
    async (cluster) => {
      // In one release, the jobs would wait for the crashing service.
      await cluster.apply(jobs.map((id) => ({ id, run: RUN })));
      await cluster.apply({ ...APP, id: "/web" }, { wait: false });
      for (const id of jobs) await cluster.startJob(id);
      await cluster.run("5s");
      behaviors["/regressed"] = { runsFor: "10h" };
      await cluster.startJob("regressed");
      await cluster.run("20s");
    },
  );
  for (const from of Object.values(sources)) {
    const { assumptions } = await simulate({ ...OPTIONS, from }, async (cluster) => {
      for (const id of jobs) await cluster.startJob(id);
      await cluster.run("70s");
      expect(jobs.map((id) => cluster.job(id))).toMatchObject([
        { active: 2, succeeded: 0 },
        { failed: 2, succeeded: 0 },
        { succeeded: 2 },
        { active: 2, succeeded: 1 },
      ]);
      expect(cluster.service("web").state).toBe("failing");
      await cluster.apply(
        { ...cluster.service("web").definition, mem: 32, cpus: 1 },
        { force: true, wait: false },
      );
      await cluster.run("20s");
      expect(cluster.service("web").state).toBe("failing");
      await cluster.apply({ ...APP, id: "/web", mem: 512 }, { force: true });
      await cluster.run("5s");
      expect(cluster.service("web").healthy).toBe(1);
    });
    for (const text of [
      "/hangs, /regressed run until they are killed",
      "/fails exit with code 7",
      "/web run out of memory",
      "/web do not repeat the recorded crash",
    ])
      expect(assumptions.join()).toContain(text);
  }
});

test("a job repeats its later tasks in order, and a service starts as slowly as it did", async () => {
  const healthChecks = [
    { protocol: "COMMAND", command: { value: "check" }, delaySeconds: 0, intervalSeconds: 2 },
  ];
  let [at, exitCode] = [new Date(), 1];
  const runTwice = async (cluster: Cluster) => {
    for (const _ of [1, 2]) {
      await cluster.startJob("report");
      await cluster.run("5s");
    }
  };
  const tasks: SimulationOptions["tasks"] = ({ job }) =>
    job ? { runsFor: "1s", exitCode: exitCode-- } : { readyAfter: "20s" };
  const { log } = await record({ tasks }, async (cluster) => {
    await cluster.apply([
      { ...APP, id: "/web", healthChecks },
      { id: "report", run: RUN },
    ]);
    await cluster.run("1s");
    at = new Date();
    await cluster.run("5s");
    await runTwice(cluster);
  });
  await simulate({ ...OPTIONS, seed: 2, from: log, at }, async (cluster) => {
    await cluster.apply({ ...APP, id: "/web", healthChecks, instances: 2 }, { wait: false });
    await runTwice(cluster);
    expect(cluster.job("report")).toMatchObject({ failed: 1, succeeded: 1, state: "succeeded" });
    expect(cluster.service("web")).toMatchObject({ running: 2, healthy: 1 });
    await cluster.until(() => cluster.service("web").healthy === 2, { within: "15s" });
  });
});
