// No demand starves, and demand that cannot start keeps nothing from the others.
import { describe, expect, it } from "vitest";
import { OPEN_ENDED_TIMEOUT_MS_MIN } from "../../../../src/state/scheduling/limits.ts";
import { failOver } from "../support/fail-over.ts";
import { FOREVER, Lab } from "./lab.ts";

describe("a 3-CPU task beside a stream of 1-CPU tasks", () => {
  it.each([
    { role: "a", preemption: false },
    { role: "b", preemption: false },
    { role: "a", preemption: true },
  ])("starts once the running tasks have ended: %j", async ({ role, preemption }) => {
    const lab = new Lab({ cpus: [4], preemption });
    await lab.stream(role);
    await lab.job("large", 5, { cpus: 3 });
    await lab.run(30);
    expect(lab.starts("large")[0]).toBeLessThan(25);
    expect(lab.victims).toEqual([]);
  });

  it("starts if only its role's limit is in the way, and leaves the agents to others meanwhile", async () => {
    const lab = new Lab({ cpus: [8], roles: { a: { limits: { cpus: 4 } } } });
    await lab.stream("a");
    await lab.job("large", 5, { cpus: 3 });
    await lab.job("other", 60, { role: "b", cpus: 4 });
    await lab.run(30);
    expect(lab.starts("other")).toEqual([2]);
    expect(lab.starts("large")[0]).toBeLessThan(25);
  });

  it("starts although a role with a lower share waits at its limit", async () => {
    const lab = new Lab({ cpus: [5], roles: { b: { limits: { cpus: 1 } } } });
    await lab.job("limited", 200, { role: "b", instances: 5 });
    await lab.stream("a");
    await lab.job("large", 5, { cpus: 3 });
    await lab.run(30);
    expect(lab.starts("large")[0]).toBeLessThan(25);
  });

  it("starts as an instance of a service", async () => {
    const lab = new Lab({ cpus: [4] });
    await lab.stream("b");
    await lab.service("/a/web", { cpus: 3 });
    await lab.run(30);
    expect(lab.starts("/a/web")[0]).toBeLessThan(25);
  });

  it("starts although each task of the stream outlasts the least timeout", async () => {
    const lab = new Lab({ cpus: [4] });
    const runMs = (taskId: string) =>
      2 * OPEN_ENDED_TIMEOUT_MS_MIN + 200_000 * (Number(taskId.split(".")[1]) % 4);
    await lab.job("stream", 0, { instances: 200 }, (taskId) => ({ runMs: runMs(taskId) }));
    await lab.job("large", 5, { cpus: 3 });
    await lab.run(3_700);
    expect(lab.starts("large")).toHaveLength(1);
  });

  it("waits for a stream of a higher priority", async () => {
    const lab = new Lab({ cpus: [4] });
    await lab.stream("a");
    await lab.job("large", 5, { cpus: 3, priority: -1 });
    await lab.run(100);
    expect(lab.starts("large")).toEqual([]);
  });
});

describe("demand that cannot start", () => {
  it.each([
    ["fits no agent", { cpus: 5 }, "too-large"],
    ["is too large a gang", { gang: true, instances: 5 }, "too-large"],
    ["exceeds its limit", { role: "c", cpus: 2 }, "over-limit"],
    ["needs the resources of a service", { cpus: 3 }, "lasting-tasks"],
  ])("gets no hold if it %s", async (_name, run, reason) => {
    const lab = new Lab({ cpus: [4], roles: { c: { limits: { cpus: 1 } } } });
    await lab.service("/a/web", { cpus: 2 });
    await lab.job("mistake", 5, run);
    await lab.job("small", 5, { role: "b", cpus: 2 });
    expect(lab.starts("small")).toEqual([2]);
    expect(lab.queue().map((each) => [each.name, each.reason.kind, each.expectedStart])).toEqual([
      ["mistake", reason, null],
    ]);
  });

  it("loses its hold when a task without a time limit does not end", async () => {
    const lab = new Lab({ cpus: [4] });
    await lab.job("endless", FOREVER, { role: "b", cpus: 2 });
    await lab.job("large", 5, { cpus: 3 });
    await lab.job("small", 5, { role: "b" });
    await lab.run(400);
    expect(lab.starts("small")).toEqual([OPEN_ENDED_TIMEOUT_MS_MIN / 1_000]);
    expect(lab.holders()).toEqual([]);
  });

  it("does not keep a role from its fair share for days", async () => {
    const lab = new Lab({ cpus: [4] });
    await lab.job("long", 100_000, { timeLimitSeconds: 100_000 });
    await lab.job("whole", 5, { cpus: 4 });
    await lab.job("own", 5);
    await lab.job("other", 5, { role: "b" });
    expect([lab.starts("own"), lab.starts("other")]).toEqual([[], [3]]);
    await lab.service("/a/web", { cpus: 1 });
    expect(lab.starts("/a/web")).toEqual([4]);
  });
});

it("keeps the order and the hold across a failover and a restart of the framework", async () => {
  const lab = new Lab({ cpus: [4] });
  await lab.job("first", 100, { cpus: 2 });
  await lab.service("/a/web", { cpus: 3 });
  await lab.job("small", 5, { role: "b", cpus: 2 });
  const before = lab.queue().map(({ name, position, waitingSince }) => [name, position, waitingSince]);
  const [holdId] = lab.cluster.state.preemption.holds.keys();
  failOver(lab.cluster);
  await lab.run(5);
  lab.services.crash(10_000);
  await lab.run(20);
  expect(before.map(([name]) => name)).toEqual(["/a/web", "small"]);
  expect(lab.queue().map(({ name, position, waitingSince }) => [name, position, waitingSince])).toEqual(
    before,
  );
  expect(lab.cluster.state.preemption.holds.get(holdId ?? 0)?.name).toBe("/a/web");
  await lab.run(80);
  expect([lab.starts("/a/web"), lab.starts("small")]).toEqual([[100], []]);
});

describe("a sweep on an almost idle cluster", () => {
  async function sweep(latencyMs: number, disturb: (lab: Lab) => void = () => undefined) {
    const lab = new Lab({ cpus: [4, 4], preemption: true, latencyMs });
    await lab.service("/b/web", { role: "b", cpus: 0.1 });
    await lab.run(5);
    disturb(lab);
    await lab.job("sweep", 0.3, { instances: 500 });
    await lab.run(300);
    const { run, tasks } = lab.runOf("sweep") ?? {};
    const rescinds = lab.events.filter(
      (event) => event.kind === "OffersRescinded" && event.cause === "preemption",
    );
    return {
      lab,
      rescinds,
      outcome: run?.end?.outcome,
      attempts: new Set([...(tasks?.values() ?? [])].map(({ attempt }) => attempt)),
    };
  }

  it.each([5, 400])("loses no offer to preemption, with a latency of %i ms", async (latencyMs) => {
    expect(await sweep(latencyMs)).toMatchObject({
      rescinds: [],
      outcome: "succeeded",
      attempts: new Set([1]),
    });
  });

  it("uses no attempt for a launch whose offer was invalid", async () => {
    const { lab, outcome, attempts } = await sweep(50, ({ cluster, agents }) =>
      cluster.clock.after(200, () => agents[0]?.leave(500, false)),
    );
    expect(lab.events.some(({ kind }) => kind === "TaskRefused")).toBe(true);
    expect({ outcome, attempts }).toEqual({ outcome: "succeeded", attempts: new Set([1]) });
  });
});
