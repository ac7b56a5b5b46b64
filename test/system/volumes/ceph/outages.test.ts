// A real Postgres on a Ceph volume, while its agent restarts, Ceph does not respond, or Ceph refuses a fence.
// Guards: nothing beyond test/system/volumes/ceph/power-loss.test.ts.

import { afterAll, beforeAll, expect, test } from "vitest";
import type { Machine } from "../../../machines/machine.ts";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
import { Database, POLL, startClusterForCeph } from "./database.ts";

let cluster: SetupCluster;
let db: Database;

beforeAll(async () => {
  cluster = await startClusterForCeph(1);
  db = await Database.start(cluster);
});

afterAll(() => cluster?.destroy());

const doctor = async () =>
  (await cluster.workstation.shell("tepui doctor cluster", { env: cluster.admin })).stdout;
const startTime = (host: Machine) => db.sql(host, "select pg_postmaster_start_time()");
const setCapabilities = (monitor: string) =>
  db.ceph.run(`ceph auth caps client.tepui mon '${monitor}' osd 'profile rbd pool=volumes'`);

async function restartAgent(host: Machine): Promise<void> {
  await cluster.stop(host, "agent", "SIGKILL");
  await cluster.start(host, "agent");
}

/** The job's local volume keeps it on that host. */
async function expectJobRuns({ hostname }: Machine, name: string): Promise<void> {
  await expect.poll(() => db.run(`tepui volume create ${name} --agent ${hostname}`), POLL).toBeDefined();
  expect(
    await db.run(`timeout 40 tepui job run --name ${name} --image busybox -v ${name}:/data -- echo ran`),
  ).toContain("ran\n");
}

test("a restart of the agent does not disturb Postgres", async () => {
  const host = await db.writer();
  const started = await startTime(host);
  await restartAgent(host);
  await expectJobRuns(host, "restarted");
  await expect.poll(doctor, POLL).toContain("3 agents can use the Ceph pool volumes");
  await db.expectAllRowsOn(host);
  expect(await startTime(host)).toBe(started);
});

test("during an outage of Ceph the agent restarts and runs other tasks, and then Postgres continues", async () => {
  const host = await db.writer();
  const started = await startTime(host);
  await db.ceph.run("kill -STOP $(cat osd.pid)");
  try {
    await expectJobRuns(host, "first");
    await restartAgent(host);
    await expectJobRuns(host, "second");
    expect(await db.run("timeout 20 tepui volume ls")).toContain("pgdata");
    expect(await doctor()).toContain("cannot use the Ceph pool volumes");
  } finally {
    await db.ceph.run("kill -CONT $(cat osd.pid)");
  }
  await db.expectAllRowsOn(host);
  expect(await startTime(host)).toBe(started);
});

test("nothing starts while Ceph refuses the fence, and why has the reason", async () => {
  const old = await db.writer();
  const next = db.otherThan(old);
  await setCapabilities("allow r");
  await expect.poll(doctor, POLL).toContain("the user cannot fence clients");
  await cluster.stop(old, "agent", "SIGKILL");
  await db.untilUnreachable(old);
  await expect.poll(() => db.run("tepui why db"), POLL).toMatch(/fence.*access denied/s);
  await db.expectReleased(next);
  await db.expectAllRowsOn(old);
  await setCapabilities("profile rbd");
  await db.expectAllRowsOn(next);
});
