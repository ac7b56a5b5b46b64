// What users wait for when the leading master's machine falls silent, in virtual time.
import { expect } from "vitest";
import { Store } from "../../../src/frameworks/sdk/store.ts";
import type { Daemon } from "../cluster/backend.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterTests } from "../cluster/tests.ts";

const test = clusterTests({ masters: 3, services: 2, agents: [{}, {}] });

async function prepare(cluster: Cluster) {
  await cluster.createNamespace("shop");
  const kim = await cluster.member("kim", "shop");
  await kim.run("service run web --cpus 0.1 -- sleep 10000");
  return kim;
}

/** @returns the milliseconds from the fault to the end of each action */
async function timeAfter(lost: readonly Daemon[], actions: Record<string, () => Promise<unknown>>) {
  await Promise.all(lost.map((each) => each.losePower()));
  const startMs = performance.now();
  const timed = Object.entries(actions).map(async ([name, action]) => {
    await action();
    return [name, Math.round(performance.now() - startMs)] as const;
  });
  return await Promise.all(timed);
}

const slowerThan = (limitMs: number, times: readonly (readonly [string, number])[]) =>
  times.filter(([, ms]) => ms > limitMs);

test.inProcessOnly("a store write, a watch and a CLI read succeed within 4 s", async (cluster) => {
  const kim = await prepare(cluster);
  const store = new Store({ ...cluster.admin.connection, name: "notes" });
  await store.change({ put: { a: "1" } });
  const changes = store.watch();
  await changes.next();
  const times = await timeAfter([await cluster.leader()], {
    write: () => store.change({ put: { a: "2" } }),
    watch: async () => expect(JSON.stringify((await changes.next()).value)).toContain('"value":"2"'),
    read: () => kim.run("ps"),
  });
  await changes.return();
  expect(slowerThan(4_000, times)).toEqual([]);
});

test.inProcessOnly("a service is scaled and a job runs within 8 s", async (cluster) => {
  const kim = await prepare(cluster);
  const times = await timeAfter([await cluster.leader()], {
    scale: () => kim.run("service scale web 2"),
    job: () => kim.run("job run once --cpus 0.1 -- true"),
  });
  expect(slowerThan(8_000, times)).toEqual([]);
});
