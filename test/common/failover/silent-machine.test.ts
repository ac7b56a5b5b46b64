// What users wait for when the leading master's machine falls silent, in virtual time.
import { expect } from "vitest";
import { Store } from "../../../src/frameworks/sdk/store.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const test = clusterTests({ masters: 3, services: 3, servicesBesideMasters: true, agents: [{}, {}] });
const hostOf = (address: string) => address.split(":")[0] ?? "";

async function memberWithService(cluster: Cluster, namespace: string): Promise<User> {
  await cluster.createNamespace(namespace);
  const member = await cluster.member(`${namespace}-developer`, namespace);
  await member.run("service run web --cpus 0.1 -- sleep 10000");
  return member;
}

/** Makes the master lead that does, or does not, share its machine with the active services process. */
async function chooseLeader(cluster: Cluster, hasActiveServices: boolean): Promise<string> {
  const active = hostOf(JSON.parse(await cluster.admin.get("/v2/leader")).leader);
  const host = ["m1", "m2", "m3"].find((each) => (each === active) === hasActiveServices) ?? "";
  if (hostOf((await cluster.leader()).api) !== host) await cluster.admin.run(`members transfer ${host}`);
  await until(async () => expect(hostOf((await cluster.leader()).api)).toBe(host));
  await cluster.ready();
  return host;
}

/** Starts the actions when the machine loses power. @returns those that take longer than the limit */
async function slowAfterLoss(
  cluster: Cluster,
  host: string,
  limitMs: number,
  actions: Record<string, () => Promise<unknown>>,
) {
  const lost = [...cluster.masters, ...cluster.services].filter(({ api }) => hostOf(api) === host);
  await Promise.all(lost.map((each) => each.losePower()));
  const startMs = performance.now();
  const timed = Object.entries(actions).map(async ([name, action]) => {
    await action();
    return [name, Math.round(performance.now() - startMs)] as const;
  });
  const times = await Promise.all(timed);
  await cluster.restart(lost);
  return times.filter(([, ms]) => ms > limitMs);
}

const workOf = (member: User) => ({
  scale: () => member.run("service scale web 2"),
  job: () => member.run("job run once --cpus 0.1 -- true"),
});

test.inProcessOnly("a store write, a watch and a CLI read succeed within 4 s", async (cluster) => {
  const member = await memberWithService(cluster, "read");
  const host = await chooseLeader(cluster, false);
  const store = new Store({ ...cluster.admin.connection, name: "notes" });
  await store.change({ put: { a: "1" } });
  const changes = store.watch();
  await changes.next();
  const slow = await slowAfterLoss(cluster, host, 4_000, {
    write: () => store.change({ put: { a: "2" } }),
    watch: async () => expect(JSON.stringify((await changes.next()).value)).toContain('"value":"2"'),
    read: () => member.run("ps"),
  });
  await changes.return();
  expect(slow).toEqual([]);
});

test.inProcessOnly("a service is scaled and a job runs within 8 s", async (cluster) => {
  const member = await memberWithService(cluster, "scale");
  expect(await slowAfterLoss(cluster, await chooseLeader(cluster, false), 8_000, workOf(member))).toEqual([]);
});

test.inProcessOnly("that takes at most 8 s if the active services process is lost too", async (cluster) => {
  const member = await memberWithService(cluster, "takeover");
  expect(await slowAfterLoss(cluster, await chooseLeader(cluster, true), 8_000, workOf(member))).toEqual([]);
});

test.inProcessOnly("a services process that returns does not displace its successor", async (cluster) => {
  for (let round = 0; round < 3; round++) {
    const host = await chooseLeader(cluster, true);
    const lost = [...cluster.masters, ...cluster.services].filter(({ api }) => hostOf(api) === host);
    const heals = lost.map((each) => each.cutOff());
    await cluster.admin.run(`job run during-${round} --cpus 0.1 -- true`);
    for (const heal of heals) heal();
    await new Promise((resolve) => setTimeout(resolve, 15_000));
  }
  for (const each of cluster.services) expect(await each.log()).not.toContain("Framework failed over");
});
