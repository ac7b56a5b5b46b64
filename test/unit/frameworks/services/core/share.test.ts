// A namespace's share leaves agents out of each batch of offers. The following batches must bring them.
import { expect, test } from "vitest";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { asId } from "../../../../../src/kernel/ids.ts";
import { limitsOf } from "../../../../../src/state/namespaces/share.ts";
import { createNamespace } from "../../../state/support/namespaces.ts";
import { app } from "../placement/samples.ts";
import { SECOND } from "./scenario.ts";
import { World } from "./world.ts";

function sharedWorld(agents: number): World {
  const world = new World({ agents });
  const policy = { root: "all", plainProcesses: true, hostNetwork: true, max: { share: 80 } } as const;
  for (const name of ["shop", "bank"]) world.cluster.submit(createNamespace(name, { policy }));
  return world;
}

/** Returns the agents of the app's tasks, three seconds after its deployment. */
async function deploy(world: World, name: string, overrides: Partial<AppDefinition>): Promise<string[]> {
  const id = `/shop/${name}`;
  await world.change({ [id]: app({ id, role: "shop", cpus: 0.1, mem: 16, ...overrides }) });
  await world.clock.advance(3 * SECOND);
  return world.tasksOf(id).map(({ agentId }) => agentId);
}

test.each([5, 10])(
  "a service reaches each of %i agents",
  async (agents) => {
    const world = sharedWorld(agents);
    const all = [...world.cluster.agents.keys()];
    expect(limitsOf(world.cluster.state, asId("shop")).get("cpus")).toBe(3_200 * agents);
    expect((await deploy(world, "every", { labels: { TEPUI_EVERY_AGENT: "true" } })).sort()).toEqual(all);
    expect((await deploy(world, "spread", { instances: agents })).sort()).toEqual(all);
    for (const id of all)
      expect(await deploy(world, id, { constraints: [["hostname", "IS", `host-${id}`]] })).toEqual([id]);
  },
  60_000,
);

// The share of CPUs then runs out first, and the last agents are offered with hardly any.
test.each([5, 10])(
  "a service reaches each of %i agents while another team uses much memory",
  async (agents) => {
    const world = sharedWorld(agents);
    const all = [...world.cluster.agents.keys()];
    const mem = (limitsOf(world.cluster.state, asId("shop")).get("mem") ?? 0) / 1000 / 0.8 / agents / 4;
    const labels = { TEPUI_EVERY_AGENT: "true" };
    await world.change({ "/bank/cache": app({ id: "/bank/cache", role: "bank", cpus: 0.01, mem, labels }) });
    await world.clock.advance(3 * SECOND);
    expect(world.tasksOf("/bank/cache")).toHaveLength(agents);
    expect((await deploy(world, "spread", { instances: agents })).sort()).toEqual(all);
  },
  60_000,
);
