// The leader decides a grant in the entry of the task's end, but many ends cause no more passes than its ticks would.
import { expect, it } from "vitest";
import { DEADLINE_CHECK_MS } from "../../../../src/master/limits.ts";
import { committedEvents } from "../../../../src/testkit/master-log.ts";
import type { Cluster, TaskBehavior } from "../../../../src/testkit/types.ts";
import { recordDecisions } from "./decisions.ts";
import { inCluster, type Meter } from "./meter.ts";

const AGENTS = 4;

/** Two teams wait, and an agent has memory for the given number of tasks. */
async function fill(cluster: Cluster, tasksPerAgent: number): Promise<void> {
  const mem = Math.floor(7_000 / tasksPerAgent);
  const run = { cmd: "compute", docker: { image: "busybox" }, cpus: 0.1, mem, instances: 500 };
  await cluster.apply(["a", "b"].map((team) => ({ id: `${team}.batch`, run })));
  await Promise.all([cluster.startJob("a.batch"), cluster.startJob("b.batch")]);
}

it("offers a freed agent in the entry that records the end, and ends the grant in that of the launch", async () => {
  let started = 0;
  const tasks = (): TaskBehavior => ({ runsFor: 10_000 + 2_030 * started++ });
  const scenario = async (cluster: Cluster, { world }: Meter) => {
    await fill(cluster, 1);
    await cluster.run(20_000);
    return await committedEvents(world.mostUpToDate());
  };
  const entries = await inCluster([{ count: AGENTS }], scenario, { tasks });
  const kinds = entries.map(({ events }) => events.map(({ kind }) => kind).join(" "));
  expect(kinds).toContainEqual(expect.stringMatching(/TaskStatusUpdated.* PreemptionStarted.* OffersMade/));
  expect(kinds).toContainEqual(expect.stringMatching(/TaskLaunched.* PreemptionEnded/));
});

it("runs at most one pass for each tick, however many tasks end", async () => {
  const ticks = 10;
  const scenario = async (cluster: Cluster, meter: Meter) => {
    await fill(cluster, 4);
    await cluster.run(1_000);
    let passes = 0;
    const { events } = await meter.measure(async () => {
      const decisions = await recordDecisions(() => cluster.run(ticks * DEADLINE_CHECK_MS));
      passes = decisions.filter(({ kind }) => kind === "preempt").length;
    });
    return { passes, launches: events.filter(({ kind }) => kind === "TaskLaunched").length };
  };
  const { passes, launches } = await inCluster([{ count: AGENTS }], scenario, {
    tasks: () => ({ runsFor: 100 }),
  });
  expect(launches).toBeGreaterThan(ticks);
  expect(passes).toBeLessThanOrEqual(ticks + 1);
});
