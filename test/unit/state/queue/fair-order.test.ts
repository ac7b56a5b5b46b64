// Recent usage orders the queue, by team and then by user, and no run starves.
// Guards: nothing.
import { describe, expect, it } from "vitest";
import { frameworkSpec } from "../../../../src/api/convert/frameworks.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import { failOver } from "../support/fail-over.ts";
import { FOREVER, Lab } from "./lab.ts";

const HOUR = 3_600;
const DAY = 24 * HOUR;
const slowLab = (cpus: readonly number[], roles = {}) => new Lab({ cpus, roles, idlePassMs: 3_600_000 });

/** Submits the jobs NAME0, NAME1 and so on. */
async function submit(
  lab: Lab,
  name: string,
  count: number,
  seconds: number,
  run: Parameters<Lab["job"]>[2],
) {
  for (let at = 0; at < count; at++) await lab.job(`${name}${at}`, seconds, run);
}

/** The first letter of each task's job, in the order of the launches. */
function initials(lab: Lab, from = 0): string {
  return lab.launches
    .slice(from)
    .map(({ name }) => name[0])
    .join("");
}

describe("a colleague's job after eight of another member", () => {
  const gang = { gang: true, instances: 2 };
  it.each([
    { kind: "one task", many: { cpus: 2 }, one: { cpus: 2 }, after: 0 },
    { kind: "a gang", many: gang, one: gang, after: 0 },
    { kind: "one task behind arrays", many: { instances: 5 }, one: {}, after: 0 },
    { kind: "a smaller one, a day later", many: { cpus: 2 }, one: {}, after: DAY },
    { kind: "a larger one, a day later", many: {}, one: gang, after: DAY },
  ])("is next: $kind", async ({ many, one, after }) => {
    const lab = slowLab([2]);
    const timeLimitSeconds = 2 * DAY;
    await submit(lab, "kim", 8, 30 * HOUR, { ...many, timeLimitSeconds, owner: "kim" });
    await lab.run(after);
    await lab.job("lee", HOUR, { ...one, timeLimitSeconds, owner: "lee" });
    expect(lab.queue()[0]).toMatchObject({ name: "lee", owner: "lee" });
    const before = lab.launches.length;
    await lab.run(31 * HOUR);
    expect(lab.launches[before]?.name).toBe("lee");
  });

  it("gets an agent that becomes free before the one that is held for it", async () => {
    const lab = slowLab([1, 1]);
    await lab.job("kept", 500, { timeLimitSeconds: 500, owner: "kim" });
    await submit(lab, "kim", 8, 100, { timeLimitSeconds: 900, owner: "kim" });
    await lab.job("lee", 10, { owner: "lee" });
    await lab.run(100);
    expect(initials(lab)).toBe("kkl");
  });

  it("is second if neither has used anything", async () => {
    const lab = slowLab([3]);
    await lab.job("filler", 20, { role: "b", cpus: 3 });
    await submit(lab, "kim", 8, 100, { owner: "kim" });
    await lab.job("lee", 100, { owner: "lee" });
    await lab.run(20);
    expect(initials(lab)).toBe("fklk");
  });

  it("waits for a higher priority", async () => {
    const lab = slowLab([1]);
    await submit(lab, "kim", 3, 100, { priority: 1, owner: "kim" });
    await lab.job("lee", 10, { owner: "lee" });
    await lab.run(400);
    expect(initials(lab)).toBe("kkkl");
  });
});

describe("a team that used everything last week", () => {
  async function afterWeek(idleSeconds = 0): Promise<Lab> {
    const lab = slowLab([2, 2]);
    await lab.job("week", 7 * DAY, { instances: 4 });
    await lab.run(7 * DAY + idleSeconds);
    return lab;
  }

  it.each([
    { kind: "one-task jobs", jobs: 12, run: {} },
    { kind: "an array", jobs: 1, run: { instances: 12 } },
    { kind: "gangs", jobs: 6, run: { gang: true, instances: 2 } },
  ])("waits for another team's $kind, also after a failover", async ({ jobs, run }) => {
    const lab = await afterWeek();
    await lab.job("filler", 100, { role: "c", instances: 4 });
    for (const role of ["a", "b"])
      await submit(lab, role, jobs, HOUR, { ...run, role, timeLimitSeconds: HOUR });
    failOver(lab.cluster);
    await lab.run(10);
    const expected = lab.queue().map(({ name }) => name[0]);
    await lab.run(7 * HOUR);
    expect(expected.join("")).toBe("b".repeat(jobs) + "a".repeat(jobs));
    expect(initials(lab, 8)).toBe("b".repeat(12) + "a".repeat(12));
  });

  it.each([
    { weeks: 1, first: "b" },
    { weeks: 4, first: "a" },
  ])("is compared with yesterday's user after $weeks weeks: $first is first", async ({ weeks, first }) => {
    const lab = await afterWeek(weeks * 7 * DAY);
    await lab.job("day", FOREVER, { role: "b", instances: 4 });
    await lab.run(DAY);
    for (const role of ["a", "b"]) await lab.job(role, 10, { role });
    expect(lab.queue()[0]?.name).toBe(first);
  });
});

it("offers a Mesos framework its share by DRF, whatever its role has used", async () => {
  const lab = slowLab(Array.from({ length: 9 }, () => 1));
  await lab.job("past", 10, { role: "a" });
  await lab.run(10);
  await lab.job("filler", 100, { role: "c", instances: 9 });
  for (const role of ["a", "b"]) await lab.job(role, HOUR, { role, instances: 20 });
  const spec = frameworkSpec({ name: "spark", user: "root", role: "c" });
  lab.cluster.submit({
    kind: "subscribe",
    frameworkId: null,
    spec,
    suppressedRoles: [],
    streamId: asId("s"),
  });
  await lab.run(98);
  const offers = [...lab.cluster.state.offers.values()].filter(({ role }) => role === "c");
  expect(offers.length).toBeGreaterThanOrEqual(4);
  expect(initials(lab, 10)).toMatch(/^b{4,}$/);
});

it("divides the time of one CPU by the teams' weights", async () => {
  const lab = slowLab([1], { a: { weight: 3 } });
  for (const role of ["a", "b"]) await lab.job(role, HOUR, { role, instances: 50 });
  await lab.run(19.5 * HOUR);
  expect([lab.starts("a").length, lab.starts("b").length]).toEqual([15, 5]);
});

it("starts a heavy team's gang beside a light team's stream, which delays it for at most 12 hours", async () => {
  const lab = slowLab([4]);
  await lab.job("week", 7 * DAY, { instances: 4 });
  await lab.run(7 * DAY);
  await lab.job("stream", 0, { role: "b", instances: 500, timeLimitSeconds: 2 * HOUR }, (taskId) => ({
    runMs: 3_000_000 + 710_000 * (Number(taskId.split(".")[1]) % 5),
  }));
  await lab.job("gang", HOUR, { gang: true, instances: 4 });
  await lab.run(12 * HOUR);
  expect(lab.starts("gang")[0]).toBeGreaterThan(7 * DAY + 9 * HOUR);
});

it("takes the shortest job first in backfill, after priority", async () => {
  const lab = slowLab([3]);
  await lab.job("x", 900, { cpus: 2, timeLimitSeconds: 900 });
  await lab.job("y", 20, { timeLimitSeconds: 20 });
  await lab.job("holder", 10, { cpus: 3, priority: 2 });
  await lab.job("long", 10, { timeLimitSeconds: 300 });
  await lab.job("short", 10, { timeLimitSeconds: 60 });
  await lab.job("urgent", 10, { timeLimitSeconds: 200, priority: 1 });
  await lab.run(900);
  expect(initials(lab)).toBe("xyuslh");
});

describe("a gang that has waited a day, and is then blocked by a new task without a time limit", () => {
  it.each([
    { kind: "a short limit", run: { role: "b", timeLimitSeconds: 60 }, waitMax: 1 },
    { kind: "a long limit", run: { role: "b", timeLimitSeconds: DAY }, waitMax: 360 },
    { kind: "no limit", run: { role: "b" }, waitMax: 360 },
    { kind: "no limit in the gang's team", run: { owner: "lee" }, waitMax: 360 },
  ])("lets a job with $kind pass, and starts when that task ends", async ({ run, waitMax }) => {
    const lab = new Lab({ cpus: [32], idlePassMs: 60_000 });
    await lab.job("day", DAY, { role: "b", cpus: 31 });
    await lab.job("gang", 60, { gang: true, instances: 32 });
    await lab.run(DAY - 12);
    await lab.job("blocker", 5 * HOUR, { role: "c" });
    await lab.run(19);
    expect(lab.holders()).toEqual(["gang"]);
    await lab.job("minute", 60, run);
    await lab.run(5 * HOUR);
    expect(lab.starts("minute")[0]).toBeLessThanOrEqual(DAY + 10 + waitMax);
    expect([lab.starts("gang")[0], lab.victims]).toEqual([DAY - 10 + 5 * HOUR, []]);
  });

  it("outlasts two teams' streams of such tasks", async () => {
    const lab = new Lab({ cpus: [4], idlePassMs: 60_000 });
    for (const role of ["b", "c"])
      await lab.job(role, 0, { role, instances: 500 }, (taskId) => ({
        runMs: 3_000_000 + 710_000 * (Number(taskId.split(".")[1]) % 5),
      }));
    await lab.job("gang", 60, { gang: true, instances: 4 });
    await lab.run(8 * HOUR);
    expect(lab.starts("gang")).toHaveLength(4);
  });
});

it.each([
  { kind: "short tasks", seconds: 30, others: {} },
  { kind: "tasks that fit before the other team's limits", seconds: 30, others: { timeLimitSeconds: HOUR } },
])("starts a job that needs its team's whole quota beside the team's $kind", async ({ seconds, others }) => {
  const lab = new Lab({ cpus: [6], roles: { a: { limits: { cpus: 3 } } }, idlePassMs: seconds * 100 });
  const uneven = (taskId: string) => ({ runMs: seconds * (500 + 97 * (Number(taskId.split(".")[1]) % 5)) });
  await lab.job("own", 0, { instances: 500, timeLimitSeconds: seconds }, uneven);
  await lab.job("other", 0, { role: "b", instances: 500, ...others }, uneven);
  await lab.job("large", 1, { cpus: 3 });
  await lab.run(10 * seconds);
  expect(lab.starts("large")).toHaveLength(1);
});

it("keeps holds in one order when a run overtakes another across a service's hold", async () => {
  const lab = slowLab([1, 1]);
  const on = (value: string) => ({
    placement: { constraints: [{ attribute: "hostname", operator: "IS", value }] },
  });
  await lab.job("filler", 100, { instances: 2, timeLimitSeconds: 100 });
  await lab.job("heavy", 10, { ...on("a0"), timeLimitSeconds: 10 });
  await lab.service("/c/web", { role: "c", cpus: 1, constraints: [["hostname", "IS", "a0"]] });
  await lab.run(5);
  expect(lab.holders()).toEqual(["heavy", "/c/web"]);
  await lab.job("light", 10, { ...on("a1"), role: "b" });
  await lab.run(2);
  // By age, "heavy" would go before the service and that before "light", which goes before "heavy" by usage.
  expect(lab.holders().slice(0, 2)).toEqual(["/c/web", "light"]);
});

it("preempts for a more urgent service instead, if that arrives during the notice and would take the offer", async () => {
  const lab = new Lab({ cpus: [2], preemption: true, preemptionNoticeMs: 3_000 });
  await lab.job("filler", FOREVER, { role: "b", instances: 2 });
  await lab.service("/a/low", { cpus: 1 });
  await lab.service("/a/high", { cpus: 1, labels: { TEPUI_PRIORITY: "1" } });
  await lab.run(10);
  const outcomes = lab.events.flatMap((each) => (each.kind === "PreemptionEnded" ? each.outcome : []));
  expect([outcomes, lab.victims]).toEqual([["obsolete", "launched"], ["filler fair-share"]]);
});

it("lists the queue without charging the estimated future to recent usage", async () => {
  const lab = slowLab([1]);
  for (const role of ["a", "b"]) await submit(lab, role, 2, DAY, { role, timeLimitSeconds: DAY });
  const before = structuredClone(lab.cluster.state);
  expect(lab.queue().at(-1)?.expectedStart).toBeGreaterThan(0);
  expect(structuredClone(lab.cluster.state)).toEqual(before);
});

it("does not let a user's short tasks delay that user's large run in another role of the team", async () => {
  const lab = new Lab({ cpus: [3], roles: { "a/speech": { weight: 5 }, "a/vision": { weight: 5 } } });
  await lab.job("short", 0, { role: "a/speech", instances: 200, timeLimitSeconds: 20 }, (taskId) => ({
    runMs: 10_000 + 3_100 * (Number(taskId.split(".")[1]) % 4),
  }));
  await lab.job("large", 5, { role: "a/vision", cpus: 3 });
  await lab.run(60);
  expect(lab.starts("large")).toHaveLength(1);
});
