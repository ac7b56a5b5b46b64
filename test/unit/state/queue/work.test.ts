// The work of a pass and the number of offers in a cluster of many small instances and a few large tasks.
import { expect, it } from "vitest";
import { asMillis, asWallMillis } from "../../../../src/kernel/ids.ts";
import type { Framework } from "../../../../src/state/model.ts";
import { decideSchedulingPass } from "../../../../src/state/scheduling/pass.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
import { tasksWithTerms } from "../../../../src/state/scheduling/shares/task-index.ts";
import { FOREVER, Lab } from "./lab.ts";

const AGENTS = 20;

/** One agent is too small for any task, so no holder can use all agents. */
async function fullLab(instancesPerAgent: number, run: object = {}): Promise<Lab> {
  const lab = new Lab({ cpus: [...Array<number>(AGENTS).fill(8), 0.001], preemption: true });
  await lab.service("/a/web", { cpus: 0.01, mem: 1, instances: instancesPerAgent * AGENTS });
  await lab.job("large", FOREVER, { cpus: 5, instances: AGENTS, ...run });
  await lab.run(3);
  return lab;
}

function workOfPass({ cluster: { state, now, wallOffsetMs } }: Lab): number {
  const searches = new SearchSchedule();
  decideSchedulingPass(state, { now: asMillis(now), wall: asWallMillis(now + wallOffsetMs), searches });
  return searches.work;
}

it("reads no agent again for another blocked run of the same size", async () => {
  const lab = await fullLab(1);
  const work: number[] = [];
  for (const id of ["one", "two", "three"]) {
    await lab.job(id, FOREVER, { cpus: 5 });
    work.push(workOfPass(lab));
  }
  const { clients } = lab.cluster.state.allocator;
  expect((work[2] ?? 0) - (work[1] ?? 0) - clients.size).toBeLessThan(AGENTS / 4);
});

it("does not consider the instances beside a large task that cannot be preempted", async () => {
  const workWith = async (instancesPerAgent: number) => {
    const lab = await fullLab(instancesPerAgent, { timeLimitSeconds: 60 });
    await lab.job("entitled", FOREVER, { role: "b", cpus: 5 });
    expect([lab.victims, lab.holders()]).toEqual([[], ["entitled"]]);
    return workOfPass(lab);
  };
  expect((await workWith(20)) - (await workWith(10))).toBeLessThan(5 * AGENTS);
});

it("preempts the large tasks among the instances if it may", async () => {
  const lab = await fullLab(10);
  await lab.job("entitled", FOREVER, { role: "b", cpus: 5, instances: 3 });
  expect(lab.cluster.state.preemption.active.size + lab.starts("entitled").length).toBe(3);
});

it("searches for the tail of a long queue once a second, and still starts its backfill in that time", async () => {
  const lab = new Lab({ cpus: [4], idlePassMs: 3_600_000 });
  await lab.job("first", FOREVER, { cpus: 2, timeLimitSeconds: 3_000 });
  await lab.job("second", 60, { cpus: 2, timeLimitSeconds: 100 });
  for (let number = 0; number < 20; number++)
    await lab.job(`large${number}`, FOREVER, { cpus: 4, timeLimitSeconds: 10, owner: `user${number % 2}` });
  await lab.job("small", 1, { cpus: 2, timeLimitSeconds: 20 });
  const { state, now, wallOffsetMs } = lab.cluster;
  const searches = new SearchSchedule();
  const second = asMillis(Math.ceil(now / 1_000) * 1_000);
  decideSchedulingPass(state, { now: second, wall: asWallMillis(second + wallOffsetMs), searches });
  const pauses = [...searches.all()].map(({ dueAt }) => dueAt - second);
  expect([200, 1_000].map((ms) => pauses.filter((each) => each === ms).length)).toEqual([8, 13]);
  await lab.run(60);
  const [secondAt = 0, smallAt = 0] = ["second", "small"].map(
    (id) => lab.launches.find(({ name }) => name === id)?.at,
  );
  expect(smallAt - secondAt - 60).toSatisfy((seconds) => seconds > 0 && seconds < 1.3);
});

it("notices a service's task of a lower priority that starts after its first search", async () => {
  const lab = new Lab({ cpus: [4], preemption: true });
  await lab.service("/a/plain", { cpus: 1 });
  await lab.job("huge", FOREVER, { role: "a", cpus: 4, backfill: false, timeLimitSeconds: 10 });
  const framework = [...lab.cluster.state.frameworks.values()].find(({ spec }) => spec.name === "marathon");
  const listed = () => [...tasksWithTerms(framework as Framework)].map(({ priority }) => priority);
  expect(listed()).toEqual([]);
  await lab.service("/b/low", { role: "b", cpus: 1, labels: { TEPUI_PRIORITY: "-5" } });
  await lab.run(5);
  expect(listed()).toEqual([-5]);
  await lab.service("/b/low", { role: "b", cpus: 1, instances: 0 });
  await lab.run(5);
  expect(listed()).toEqual([]);
});

it("makes no more offers for small services when the master responds slowly", async () => {
  const lab = new Lab({ cpus: Array<number>(100).fill(8), latencyMs: 700 });
  await lab.service("/a/first", {});
  await lab.run(10);
  const before = lab.events.length;
  for (let number = 0; number < 5; number++) {
    lab.putService(`/a/app${number}`, { role: "a" });
    await lab.run(0.3);
  }
  await lab.run(10);
  expect(lab.launches).toHaveLength(6);
  for (const event of lab.events.slice(before))
    if (event.kind === "OffersMade") expect(event.offers.length).toBeLessThanOrEqual(16);
});

it("reads no instance for a holder if no task has to leave held resources", async () => {
  const workWith = async (instancesPerAgent: number) => {
    const lab = await fullLab(instancesPerAgent);
    await lab.job("blocked", FOREVER, { cpus: 5 });
    expect(lab.holders()).toEqual(["blocked"]);
    return workOfPass(lab);
  };
  // It reads those of its held agent.
  expect((await workWith(8)) - (await workWith(2))).toBe(6);
});

it("keeps to samples in an update whose role always has queued instances", async () => {
  const lab = new Lab({ cpus: Array<number>(150).fill(8), latencyMs: 300 });
  const app = {
    cpus: 0.1,
    instances: 100,
    upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 0.3 },
  };
  await lab.service("/a/web", app);
  await lab.run(10);
  const from = lab.events.length;
  let started = 0;
  lab.behaviors.set("/a/web", () => ({ runMs: FOREVER, startMs: (started++ % 20) * 150 }));
  lab.putService("/a/web", { role: "a", ...app, cmd: "new" });
  await lab.run(90);
  expect(lab.launches).toHaveLength(200);
  expect(
    lab.events.slice(from).filter((event) => event.kind === "OffersMade" && event.offers.length > 50).length,
  ).toBe(0);
});
