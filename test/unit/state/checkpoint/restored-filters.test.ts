// Memory use of filters after a restart. There may be one per framework and agent.
import { expect, it } from "vitest";
import { asId, type RoleName } from "../../../../src/kernel/ids.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { Cluster, scalars } from "../support/cluster.ts";

const HOUR_MS = 3_600_000;

it("restored filters share their agent's resource list, like newly created ones", () => {
  const cluster = new Cluster();
  for (let number = 0; number < 5; number++) cluster.subscribe({ roles: [asId<RoleName>("dev")] });
  for (let number = 0; number < 3; number++) cluster.agent(scalars({ cpus: 4, mem: 64 }));
  for (let round = 0; round < 5; round++) {
    for (const { id, frameworkId } of cluster.allocate()) cluster.decline(frameworkId, [id], HOUR_MS);
  }

  const restored = decodeSnapshot(encodeSnapshot(cluster.state));
  if (!restored.ok) throw new Error(restored.error.message);
  for (const state of [cluster.state, restored.value]) {
    const agents = [...state.allocator.agents.values()];
    const lists = agents.flatMap(({ filters }) =>
      [...filters.values()].flat().map(({ resources }) => resources),
    );
    expect(lists).toHaveLength(15);
    expect(new Set(lists).size).toBe(3);
    expect(new Set([...lists, ...agents.map(({ total }) => total)]).size).toBe(3);
    for (const { total, free } of agents) expect(free).toBe(total);
  }
});
