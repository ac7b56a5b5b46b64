// What users and operators see of reserved and ephemeral pools.
// Guards: nothing beyond test/unit/state/pools/placement.test.ts.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import type { User } from "../cluster/user.ts";

let kim: User;

const test = clusterTests(
  {
    pool: ["spot --ephemeral", "gpu --reserved"],
    agents: [
      { cpus: 1 },
      { cpus: 4, attributes: { "tepui.pool": "spot" } },
      { cpus: 8, attributes: { "tepui.pool": "gpu" } },
    ],
  },
  async (cluster) => {
    await cluster.createNamespace("shop", "--max share=100");
    kim = await cluster.member("kim", "shop");
  },
);

const RESERVED = "reserved for work that asks for pool gpu";
const EPHEMERAL = "in the ephemeral pool spot, which takes no local volumes";

test.real("a reserved pool runs only the services, jobs and tasks that ask for it", async () => {
  await kim.attempt("service run --name wide --cpus 6 -d -- sleep 900");
  await kim.attempt("job run wide-job --cpus 6 -d -- sleep 900");
  for (const name of ["wide", "wide-job"]) await kim.shows(`why ${name}`, RESERVED);
  await kim.run("job stop wide-job");

  await kim.run("service update wide --pool gpu --force");
  await kim.run("job run asks --cpus 1.5 --pool gpu -- true");
  await kim.run("job run gang --cpus 0.5 --instances 2 --gang --pool gpu -- true");
  await kim.run("run --cpus 1.5 --pool gpu -- true");
  await kim.run("service rm wide");
});

test("why tells an outside framework of the reservation", async ({ admin }) => {
  const running = admin.start("run --name outside --cpus 6 -- true");
  await sleep(10_000);
  expect((await admin.attempt("why outside")).output).toContain("asks for pool gpu");
  running.interrupt();
  expect((await running.ended).code).not.toBe(0);
});

test.real("volumes keep off an ephemeral pool, and why says so", async ({ agents }) => {
  await kim.run("service run --name db --cpus 0.6 -v rows:data -- sleep 900");
  expect(await kim.run("volume ls")).toContain(` ${agents[0]?.hostname} `);
  await kim.attempt("service run --name db2 --cpus 0.6 -v more:data -d -- sleep 900");
  await kim.attempt("job run import --cpus 0.6 -v out:data -d -- true");
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }];
  await kim.attempt("service apply -d -", {
    id: "/shop/resident",
    cmd: "sleep 900",
    cpus: 0.6,
    container: { type: "MESOS", volumes },
  });
  for (const name of ["db2", "import", "resident"]) await kim.shows(`why ${name}`, EPHEMERAL);
  expect(await kim.run("volume ls")).not.toContain(` ${agents[1]?.hostname} `);
});

test("a machine that vanishes pages nobody, and is forgotten", async ({ admin, agents }) => {
  expect(await admin.get("/metrics")).toContain('tepui_pool_machines{pool="spot",phase="open"} 1');
  await agents[1]?.losePower();
  await sleep(120_000);
  const metrics = await admin.get("/metrics");
  expect(metrics).toContain('tepui_agents{state="unreachable"} 0\ntepui_agents{state="vanished"} 1');
  expect(metrics).toContain('tepui_pool_size{pool="spot"} 0');
  expect(await admin.run("pool show spot")).toContain("unreachable");
  expect((await admin.attempt("doctor cluster")).output).not.toContain("unreachable");
  await sleep(600_000);
  expect(await admin.run("pool show spot")).toMatch(/machine hours: +0\.2\n$/);
  await admin.run("pool delete spot");
});

test("the leader notices that pool run has fallen silent", async ({ admin }) => {
  await admin.run("pool create batch --machine cpus:4;mem:8G --max 1");
  const sync = () => admin.post("/tepui/v1/pools/batch/sync", { runner: "test", created: [], failed: [] });
  for (let step = 0; step < 20; step++) {
    await sync();
    await sleep(10_000);
    expect(await admin.run("pool show batch")).not.toContain("not running");
  }
  await sleep(100_000);
  expect(await admin.run("pool show batch")).toContain("not running");
});
