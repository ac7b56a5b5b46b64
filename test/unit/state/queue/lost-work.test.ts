// Fair share lets tasks finish within their time limits, and counts the work that the others have lost.
import { expect, test } from "vitest";
import { explainDemand } from "../../../../src/explain/queue/explain.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";
import { Lab } from "./lab.ts";

/** A "day" has 24 seconds. A service keeps the share of role `a` high, so the long job is the only possible victim. */
async function longJob(run: object, options: Partial<ConstructorParameters<typeof Lab>[0]> = {}) {
  const lab = new Lab({ cpus: [4], preemption: true, ...options });
  await lab.service("/a/base", { cpus: 2 });
  await lab.job("long", 100, { cpus: 2, ...run });
  return lab;
}

async function runDays(lab: Lab, days: number): Promise<void> {
  for (let day = 0; day < days; day++) {
    await lab.run(23);
    await lab.job(`daily${day}`, 1, { role: "b" });
  }
}

function verdicts({ cluster: { state, now } }: Lab) {
  return [...state.preemption.statements.values()].flatMap(({ frameworkId, demands }) =>
    demands.map((demand) => explainDemand(state, frameworkId, demand, now)),
  );
}

test("a job within its time limit finishes, and why names the protection", async () => {
  const lab = await longJob({ timeLimitSeconds: 60 * 3_600 });
  await runDays(lab, 1);
  expect(verdicts(lab)).toEqual([{ kind: "no-victims", protectedBy: ["budget", "time-limit"] }]);
  await lab.run(80);
  expect(lab.victims).toEqual([]);
  expect(lab.starts("daily0")).toEqual([101]);
});

test.each([
  ["has no time limit", {}],
  ["has a time limit of a month", { timeLimitSeconds: 30 * 86_400 }],
  ["has opted in", { timeLimitSeconds: 200, backfill: true }],
  ["is a gang", { gang: true, instances: 2, cpus: 1 }],
])("a job that %s is preempted, but ends", async (_, run) => {
  const lab = await longJob(run);
  await runDays(lab, 2);
  expect(verdicts(lab)).toEqual([{ kind: "no-victims", protectedBy: ["budget", "lost-work"] }]);
  await runDays(lab, 7);
  expect(new Set(lab.victims)).toEqual(new Set(["long fair-share"]));
  expect(new Set(lab.starts("long")).size).toBe(3);
  expect(lab.runOf("long")?.run.end).toMatchObject({ outcome: "succeeded" });
});

test("without the protection, the job is preempted every day", async () => {
  const lab = await longJob({ timeLimitSeconds: 200 }, { fairShareProtectionMs: 0 });
  await runDays(lab, 6);
  await lab.run(5);
  expect(lab.victims).toEqual(Array(6).fill("long fair-share"));
});

test.each([
  ["guarantee", { role: "b" }],
  ["priority", { priority: 1 }],
])("a %s preempts in spite of a time limit and lost work", async (reason, run) => {
  const roles = reason === "guarantee" ? { b: { guarantees: { cpus: 1 } } } : {};
  const lab = await longJob({ timeLimitSeconds: 200 }, { roles });
  for (const name of ["first", "second"]) {
    await lab.run(20);
    await lab.job(name, 1, run);
  }
  await lab.run(5);
  expect(lab.victims).toEqual([`long ${reason}`, `long ${reason}`]);
});

function twoTeams(cpus: number) {
  const cluster = new PreemptingCluster();
  return { cluster, agentId: cluster.cpuAgent(cpus), a: cluster.team("a"), b: cluster.team("b") };
}

test("an older task is the victim if the younger one has lost more in earlier attempts", () => {
  const { cluster, agentId, a, b } = twoTeams(2);
  cluster.run(a, agentId, { older: 1 });
  cluster.run(a, agentId, { repeated: 1 }, { terms: { lostMs: 1_000 } });
  cluster.wait(5_000);
  expect(cluster.victimsFor(b, demand("b", 1))).toEqual(["older"]);
});

test("two young tasks are preempted instead of an old one", () => {
  const { cluster, agentId, a, b } = twoTeams(4);
  cluster.run(a, agentId, { old: 2 });
  cluster.wait(60_000);
  cluster.run(a, agentId, { young1: 1, young2: 1 });
  expect(cluster.victimsFor(b, demand("b", 2))).toEqual(["young1", "young2"]);
});

test("a batch task that states no lost work inherits that of its workload", () => {
  const { cluster, agentId, a, b } = twoTeams(2);
  const batch = { wire: { labels: { labels: [{ key: "TEPUI_BATCH", value: "true" }] } } };
  cluster.run(a, agentId, { base: 1 }, { terms: { timeLimitMs: 3_600_000 } });
  cluster.run(a, agentId, { first: 1 }, batch);
  cluster.wait(60_000);
  expect(cluster.victimsFor(b, demand("b", 1))).toEqual(["first"]);
  cluster.tick(2_000);
  cluster.stopKilled();
  cluster.victimsFor(b);
  cluster.run(a, agentId, { second: 1 }, batch);
  cluster.failOver();
  cluster.wait(110_000);
  expect(cluster.victimsFor(b, demand("b", 1))).toEqual([]);
  cluster.tick(20_000);
  expect(cluster.victims()).toEqual(["second"]);
});
