// A long queue in a full cluster costs a few searches for each launch, whatever its length and its number of teams.
import { expect, it } from "vitest";
import { frameworkOf } from "../../../../src/state/lookups.ts";
import { FOREVER, Lab } from "../../state/queue/lab.ts";
import { countSearches } from "./meter.ts";

const ENDS = 10;

/** Each agent has room for one task, and twice as many tasks wait, in runs of two. */
async function fullCluster(agents: number, teams: number): Promise<Lab> {
  const lab = new Lab({ cpus: Array<number>(agents).fill(4), preemption: true, idlePassMs: 60_000 });
  for (let run = 0; run < (3 * agents) / 2; run++)
    lab.runJob(`job${run}`, { role: `team${run % teams}`, cpus: 3, instances: 2 });
  await lab.run(30);
  expect(lab.launches.length - lab.victims.length).toBe(agents);
  return lab;
}

it.each([
  [30, 5],
  [120, 20],
])("searches at most ten times for a launch: %i agents, %i teams", async (agents, teams) => {
  const lab = await fullCluster(agents, teams);
  const before = lab.launches.length;
  const searches = await countSearches(async () => {
    for (const agent of lab.agents.slice(0, ENDS)) {
      agent.kill(() => true, { state: "TASK_FINISHED" });
      await lab.run(1.5);
    }
  });
  const launches = lab.launches.length - before;
  expect(launches).toBeGreaterThanOrEqual(ENDS);
  expect(searches / launches).toBeLessThanOrEqual(10);
});

it("serves a run with a higher priority although others of its size have found nothing", async () => {
  const lab = await fullCluster(4, 1);
  await lab.job("urgent", FOREVER, { role: "team0", cpus: 3, priority: 10 });
  await lab.run(30);
  expect(lab.starts("urgent")).toHaveLength(1);
});

it("logs nothing when the jobs repeat their roles, so blocked runs get no pass", async () => {
  const { cluster } = await fullCluster(4, 1);
  const id = [...cluster.state.frameworks.values()].find(({ spec }) => spec.name === "jobs")?.id;
  const { id: frameworkId, spec, suppressedRoles } = frameworkOf(cluster.state, id ?? expect.unreachable());
  const update = (roles: typeof spec.roles) =>
    cluster.submit({
      kind: "update-framework",
      frameworkId,
      spec: structuredClone(spec),
      suppressedRoles: roles,
    });
  expect(update(suppressedRoles.toReversed())).toMatchObject({ events: [] });
  expect(update(spec.roles)).toMatchObject({ events: [{ kind: "FrameworkUpdated" }] });
});
