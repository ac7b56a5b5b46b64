// A maintenance window is a preference for services and volumes until it is near.
// Guards: nothing.

import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { expectMoved, sides, startDatabase } from "./drains.ts";
import { runningTasks, sleeper } from "./running.ts";

const { inProcessOnly: test } = clusterTests({ agents: [{}, {}] }, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  await cluster.admin.run("service apply -", sleeper("web", 1));
});

const BOTH = "a1 a2";
const hostsOf = async (admin: User, name = "web") =>
  (await runningTasks(admin, name)).map(({ host }) => host);

async function crash({ admin }: Cluster): Promise<() => Promise<void>> {
  const [{ id } = { id: "" }] = await runningTasks(admin, "web");
  await admin.post("/v2/tasks/delete", { ids: [id] });
  return () =>
    until(async () =>
      expect((await runningTasks(admin, "web")).filter((each) => each.id !== id)).toHaveLength(1),
    );
}

test("a distant window moves nothing, and a service restarts and updates although all agents have one", async (cluster) => {
  const { admin } = cluster;
  const before = await runningTasks(admin, "web");
  await admin.run(`maintenance schedule ${before[0]?.host} --start 7d`);
  await sleep(15_000);
  expect(await runningTasks(admin, "web")).toEqual(before);
  await admin.run(`maintenance schedule ${BOTH} --start 7d`);
  await (await crash(cluster))();
  await admin.run("service update shop/web --env A=1");
  expect(await admin.run("why shop/web")).toContain("no problem found");
});

test("services and jobs prefer the agent without a window", async ({ admin }) => {
  for (const [host, other] of [
    ["a1", "a2"],
    ["a2", "a1"],
  ]) {
    await admin.run(`maintenance end ${BOTH}`);
    await admin.run(`maintenance schedule ${host} --start 7d`);
    await admin.run("service apply -", sleeper("api", 0.5, { instances: 2 }));
    expect(await hostsOf(admin, "api")).toEqual([other, other]);
    await admin.run("service rm shop/api");
    await admin.run("job run shop/probe -d -n 2 --cpus 0.5 -- sleep 900");
    await until(async () =>
      expect((await admin.run("ps")).match(/probe.*RUNNING.*|RUNNING.*probe.*/gi)).toEqual([
        expect.stringContaining(` ${other}`),
        expect.stringContaining(` ${other}`),
      ]),
    );
    await admin.run("job stop shop/probe");
  }
});

test("a service leaves when the window is near, also after a restart of the services", async (cluster) => {
  const { admin } = cluster;
  const [host] = await hostsOf(admin);
  await admin.run(`maintenance end ${BOTH}`);
  await admin.run(`maintenance schedule ${host} --start 31m`);
  await cluster.restart(cluster.services);
  await sleep(20_000);
  expect(await hostsOf(admin)).toEqual([host]);
  await sleep(45_000);
  expect(await hostsOf(admin)).toEqual([host === "a1" ? "a2" : "a1"]);
});

test("why and the problems name a near window, and the service starts when it has expired", async (cluster) => {
  const { admin } = cluster;
  await admin.run(`maintenance schedule ${BOTH} --start 40s --duration 10s`);
  const expectRestart = await crash(cluster);
  await until(async () =>
    expect((await admin.attempt("why shop/web")).output).toMatch(/0 of 1.*due for maintenance at/s),
  );
  expect(await admin.get(`/tepui/v1/history/problems?now=${Date.now()}`)).toMatch(
    /shop\/web waits.*maintenance/,
  );
  await sleep(50_000);
  await expectRestart();
});

test("a drain moves a volume to an agent with a distant window", async (cluster) => {
  const { admin } = cluster;
  await admin.run(`maintenance schedule ${BOTH} --start 7d`);
  await startDatabase(admin);
  const { here, other } = await sides(cluster);
  await admin.run(`agents drain ${here} --wait 60`);
  await expectMoved(admin, here, other);
});
