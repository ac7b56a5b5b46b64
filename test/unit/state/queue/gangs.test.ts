// A gang starts, is preempted and starts again as a whole.
import { expect, it } from "vitest";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import { FOREVER, Lab } from "./lab.ts";

const GANG = { gang: true, instances: 4 };

it("frees room for a gang that asks for exactly its fair half", async () => {
  const lab = new Lab({ cpus: [4, 4], preemption: true });
  await lab.job("sweep", FOREVER, { role: "b", instances: 20 });
  await lab.job("gang", FOREVER, GANG);
  await lab.run(75);
  expect([lab.starts("gang"), lab.victims]).toEqual([[2, 2, 2, 2], Array(4).fill("sweep fair-share")]);
});

it("kills nothing for a gang that may take only a part of what it needs", async () => {
  const lab = new Lab({ cpus: [4, 4], preemption: true });
  await lab.job("sweep", FOREVER, { role: "b", instances: 20 });
  await lab.job("gang", FOREVER, { ...GANG, instances: 5 });
  await lab.run(75);
  expect([lab.starts("gang"), lab.victims]).toEqual([[], []]);
});

it("spares all victims if one of the gang's agents leaves during the notice", async () => {
  const lab = new Lab({ cpus: [2, 2], preemption: true });
  await lab.job("low", FOREVER, { instances: 4, priority: -1 });
  await lab.job("gang", FOREVER, GANG);
  expect(lab.cluster.state.preemption.active.size).toBe(4);
  lab.agents[0]?.leave(60_000, false);
  await lab.run(30);
  expect(lab.victims).toEqual([]);
});

it("preempts a gang on all of its agents, and starts it again without a failure", async () => {
  const lab = new Lab({ cpus: [2, 2], preemption: true });
  await lab.job("gang", 100, GANG);
  await lab.job("urgent", 10, { priority: 1 });
  await lab.run(120);
  expect(lab.victims).toEqual(Array(4).fill("gang priority"));
  expect(lab.starts("gang")).toEqual([0, 0, 0, 0, 12, 12, 12, 12]);
  expect(lab.runOf("gang")?.run.end?.outcome).toBe("succeeded");
});

it("prefers a single task to a gang as the victim", async () => {
  const lab = new Lab({ cpus: [3, 2], preemption: true });
  await lab.job("single", FOREVER);
  await lab.job("gang", FOREVER, GANG);
  await lab.job("urgent", 10, { priority: 1 });
  await lab.run(5);
  expect(lab.victims).toEqual(["single priority"]);
});

it("starts two gangs that each need most of the cluster one after the other", async () => {
  const lab = new Lab({ cpus: [2, 2, 2] });
  await lab.stream("c");
  await lab.job("one", 20, { ...GANG, instances: 5 });
  await lab.job("two", 20, { ...GANG, instances: 5, role: "b" });
  await lab.run(90);
  const [one, two] = [lab.starts("one"), lab.starts("two")];
  expect([one, two]).toEqual([Array(5).fill(one[0]), Array(5).fill(two[0])]);
  expect((two[0] ?? 0) - (one[0] ?? 0)).toBeGreaterThanOrEqual(20);
});

it("keeps a gang in the smallest rack that has room, or else spreads it", async () => {
  const lab = new Lab({ cpus: [3, 2, 3, 2] });
  const agentsOf = (name: string) =>
    [...new Set(lab.launches.filter((each) => each.name === name).map(({ agentId }) => agentId))].sort();
  await lab.job("fits", 1, { ...GANG, colocateBy: "rack" });
  await lab.run(2);
  await lab.job("spreads", 1, { ...GANG, instances: 7, colocateBy: "rack" });
  expect([agentsOf("fits"), agentsOf("spreads")]).toEqual([
    ["a1", "a3"],
    ["a0", "a1", "a2"],
  ]);
});

it("starts all tasks again after one has failed, until the retries are used up", async () => {
  const lab = new Lab({ cpus: [2, 2] });
  // Another task fails in each attempt, after task 3 has succeeded.
  const behave = (taskId: string) => {
    const [, index, attempt] = taskId.split(".").map(Number);
    return index === 3 ? { runMs: 1_000 } : index === attempt ? { runMs: 5_000, fails: true } : {};
  };
  await lab.job("gang", FOREVER, { ...GANG, restart: { policy: "ON_FAILURE", retries: 1 } }, behave);
  await lab.run(3);
  lab.jobs.crash(500);
  await lab.run(30);
  expect(lab.starts("gang")).toEqual([0, 0, 0, 0, 6, 6, 6, 6]);
  expect(lab.runOf("gang")).toMatchObject({
    live: 0,
    run: { end: { outcome: "failed", message: "task 2: TASK_FAILED" } },
  });
});

it.each([
  [{ gang: true, instances: 501 }, "GANG_TASKS_MAX"],
  [{ ...GANG, parallel: 2 }, "run at the same time"],
  [{ colocateBy: "zone" }, "needs gang"],
  [{ backfill: true, taskKillGracePeriodSeconds: 121 }, "BACKFILL_GRACE_SECONDS_MAX"],
])("refuses a job with %j", (run, message) => {
  expect(JSON.stringify(parseJob({ id: "job", run: { cmd: "work", ...run } }))).toContain(message);
});

it.each([true, false])(
  "neither starts nor holds a gang that needs a guarantee whose role has waiting work (preemption: %s)",
  async (preemption) => {
    const lab = new Lab({ cpus: [4], preemption, roles: { b: { guarantees: { cpus: 2 } } } });
    await lab.job("guaranteed", 20, { role: "b", instances: 100 });
    await lab.job("gang", 50, { gang: true, instances: 3 });
    await lab.job("small", 50, { role: "c" });
    await lab.run(100);
    expect([lab.starts("gang"), lab.holders().includes("gang")]).toEqual([[], false]);
    expect(lab.starts("small")).toHaveLength(1);
  },
);
