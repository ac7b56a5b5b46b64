// The queue's limits, and a cluster whose masters are not all upgraded.
import { expect, it } from "vitest";
import { listQueue } from "../../../../src/explain/queue/listing.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { DEMANDS_MAX, HOLDS_MAX, HOLDS_PER_TOP_ROLE_MAX } from "../../../../src/state/scheduling/limits.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

it.each([
  { max: HOLDS_MAX, roleOf: (at: number) => `team${at}` },
  { max: HOLDS_PER_TOP_ROLE_MAX, roleOf: (at: number) => `eng/team${at}` },
])("places at most $max holds", ({ max, roleOf }) => {
  const cluster = new PreemptingCluster({ preemption: false });
  cluster.run(cluster.team("busy"), cluster.cpuAgent(1), { running: 1 });
  const roles = Array.from({ length: max + 1 }, (_, at) => demand(roleOf(at), 1));
  cluster.request(cluster.subscribe({ roles: roles.map(({ role }) => role) }), { demands: roles });
  cluster.tick();
  expect(cluster.state.preemption.holds.size).toBe(max);
});

it("lists 100,000 waiting tasks, with the estimated starts of the first", () => {
  const cluster = new PreemptingCluster();
  const frameworkId = cluster.team("lab");
  cluster.run(frameworkId, cluster.cpuAgent(2), { a: 1, b: 1 }, { terms: { timeLimitMs: 60_000 } });
  const demands = Array.from({ length: DEMANDS_MAX }, (_, at) =>
    demand("lab", 1, { id: `${at}`, count: 100, timeLimitMs: 60_000 }),
  );
  cluster.request(frameworkId, { demands });
  const queue = listQueue(cluster.state, asMillis(cluster.now));
  expect(queue.map(({ id }) => id)).toEqual(demands.map(({ id }) => id));
  expect([queue[0]?.expectedStart, queue.at(-1)?.expectedStart]).toEqual([cluster.now + 59_999, null]);
  expect(queue[1]?.expectedStart).toBeGreaterThan(cluster.now);
});
