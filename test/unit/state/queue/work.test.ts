// The work of a pass and the number of offers in a cluster of many small instances and a few large tasks.
import { expect, it } from "vitest";
import { asMillis, asWallMillis } from "../../../../src/kernel/ids.ts";
import { decideSchedulingPass } from "../../../../src/state/scheduling/pass.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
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
