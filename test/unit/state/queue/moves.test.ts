// The credit that a replacement gets for the task that it replaces, and its bounds.

import { expect, test } from "vitest";
import { MovePlanner } from "../../../../src/explain/queue/planned-moves.ts";
import { asId, type RoleName, type TaskId } from "../../../../src/kernel/ids.ts";
import { PLANNED_MOVES_WORK_MAX } from "../../../../src/state/scheduling/limits.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

/** The role "shop" runs "old" with 2 of 8 CPUs, and wants two more such tasks. Returns how many it is granted. */
function grants({ name = "marathon", outgoing = "old", work = "web", guaranteed = 0 }) {
  const cluster = new PreemptingCluster();
  const [agentId, role] = [cluster.cpuAgent(8), asId<RoleName>("shop")];
  const owner = cluster.subscribe({ name, roles: [role] });
  Object.assign(cluster.state, { builtInPrincipal: "" });
  cluster.run(owner, agentId, { old: 2 });
  cluster.quota("shop", { cpus: 2 }, { cpus: 2 });
  cluster.quota("bank", { cpus: guaranteed });
  cluster.request(owner, {
    demands: [demand("shop", 2, { name: work, count: 2 })],
    restarts: [{ role, group: "web", name: "web", count: 1, outgoing: [asId<TaskId>(outgoing)] }],
    protectsOtherTasks: true,
  });
  cluster.tick();
  return cluster.state.preemption.active.size;
}

test("a role at its limit is granted one replacement at a time", () => {
  expect(grants({ guaranteed: 4 })).toBe(1);
});

test.each([
  ["a team's own framework", { name: "own" }],
  ["a task that does not run", { outgoing: "unknown" }],
  ["other work of the role", { work: "api" }],
  ["room that is guaranteed to another role", { guaranteed: 5 }],
])("there is no credit for %s", (_, options) => {
  expect(grants(options)).toBe(0);
});

test("the plan of a drain ends after about one unit of work for each agent and instance", () => {
  const cluster = new PreemptingCluster();
  const owner = cluster.team("shop");
  cluster.run(owner, cluster.cpuAgent(1), { old: 1 });
  while (cluster.state.agents.size < 100) cluster.cpuAgent(1);
  const planner = new MovePlanner(cluster.state);
  const outgoing = [cluster.task(owner, "old")] as const;
  const move = {
    work: { needs: demand("shop", 2) },
    name: "web",
    priority: 0,
    outgoing,
    replicas: [],
    stopsFirst: true,
  };
  const most = PLANNED_MOVES_WORK_MAX / cluster.state.agents.size;
  let planned = 0;
  for (; !planner.isExhausted && planned <= most; planned++) planner.place(move);
  expect(planned).toBeLessThanOrEqual(most);
  expect(planned).toBeGreaterThan(most / 2);
}, 60_000);
