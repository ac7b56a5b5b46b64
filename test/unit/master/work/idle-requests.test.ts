// What the frameworks ask of the masters while nothing changes.
import { afterEach, expect, it, vi } from "vitest";
import { SimTransport } from "../../../../src/testkit/machines/sdk-transport.ts";
import { inCluster } from "./meter.ts";
import { agentsIn, appOf, jobOf } from "./workload.ts";

afterEach(() => void vi.restoreAllMocks());

/** Returns the path and the status of each request that the action causes, and that gets a response. */
async function requestsIn(action: () => Promise<unknown>): Promise<readonly string[]> {
  const spy = vi.spyOn(SimTransport.prototype, "request");
  await action();
  return spy.mock.settledResults.flatMap(({ type, value }, at) =>
    type === "fulfilled" ? `${spy.mock.calls[at]?.[0].path.split("?")[0]} ${value.status}` : [],
  );
}

it("lists no unchanged namespaces, and makes few other requests", async () => {
  const requests = await inCluster(agentsIn(["w"], 2), async (cluster) => {
    await cluster.apply([appOf("/a/web", 1), jobOf("b.batch", 1)]);
    await cluster.run("10 s");
    return await requestsIn(() => cluster.run("120 s"));
  });
  expect(requests).toContain("/tepui/v1/namespaces 304");
  expect(requests).not.toContain("/tepui/v1/namespaces 200");
  // In two minutes: the list of agents, the repeated statements of demand, and the waits for the namespaces.
  expect(requests.length).toBeLessThanOrEqual(40);
}, 60_000);

it("notices a new namespace at once in every process, also after a restart of the leader", async () => {
  await inCluster(agentsIn(["w"], 1), async (cluster, { world }) => {
    await cluster.apply(appOf("/a/web", 1));
    for (const name of ["c", "d"]) {
      await cluster.run("20 s");
      await world.operator.post("/tepui/v1/namespaces", { name });
      await cluster.run("200 ms");
      const known = world.builtIns.machines.map(({ ports }) => ports?.namespaces.current.policies.has(name));
      expect(known).toEqual([true, true]);
      const leader = world.leader();
      leader?.kill();
      leader?.start();
    }
  });
}, 60_000);
