// A real Postgres on a Ceph volume, while its storage fails under a machine that stays connected to the masters.
// Guards: nothing beyond test/system/volumes/ceph/power-loss.test.ts.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Machine } from "../../../machines/machine.ts";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
import { Database, POLL, startClusterForCeph } from "./database.ts";

const MOUNT = "/run/tepui-ceph/*/volumes/rbd/*/";
const NO_CEPH = "OUTPUT -p tcp -m multiport --dports 3300,6789,6800:7568 -j DROP";
const FAILOVER = { timeout: 180_000, interval: 500 };

let cluster: SetupCluster;
let db: Database;

beforeAll(async () => {
  cluster = await startClusterForCeph(1);
  db = await Database.start(cluster);
});

afterAll(() => cluster?.destroy());

const shows = (command: string, text: string) =>
  expect.poll(() => db.run(`tepui ${command}`), { ...POLL, interval: 3_000 }).toContain(text);
const doctor = async () =>
  (await cluster.workstation.shell("tepui doctor cluster", { env: cluster.admin })).stdout;

/** The bound of two minutes is checked in virtual time, in test/common/services/ceph-health.test.ts. */
async function expectFailover(old: Machine): Promise<void> {
  const [next, startMs] = [db.otherThan(old), Date.now()];
  const rows = db.acknowledgedBy(next).length;
  const address = (await old.run("cat /sys/bus/rbd/devices/*/client_addr")).trim();
  await shows("why db", `is stalled on agent ${old.hostname}`);
  await expect.poll(() => db.acknowledgedBy(next).length, FAILOVER).toBeGreaterThan(rows);
  process.stdout.write(`Postgres served ${Date.now() - startMs} ms after its volume had stalled.\n`);
  expect(await db.ceph.run("ceph osd blocklist ls")).toContain(address);
}

test("a file system with an error is reported, checked and mounted again", async () => {
  const old = await db.writer();
  await old.run("echo test > /sys/fs/ext4/$(ls /sys/bus/rbd/devices)/trigger_fs_error");
  await shows("events", "its file system has errors");
  const next = await db.writer();
  await db.expectAllRowsOn(next);
  expect(await next.run("cat /sys/fs/ext4/$(ls /sys/bus/rbd/devices)/errors_count")).toMatch(/^0/);
});

test("Postgres leaves a frozen file system, in which no signal ends it", async () => {
  const old = await db.writer();
  await old.run(`fsfreeze --freeze ${MOUNT}`);
  try {
    await expectFailover(old);
    await db.expectReleased(old);
  } finally {
    await old.shell(`fsfreeze --unfreeze ${MOUNT}`);
  }
  await db.expectAllRowsOn(db.otherThan(old));
}, 360_000);

test("Postgres leaves an agent that has lost its link to Ceph, and the agent can restart meanwhile", async () => {
  const old = await db.writer();
  await old.run(`iptables -I ${NO_CEPH}`);
  try {
    await expectFailover(old);
    await cluster.stop(old, "agent", "SIGKILL");
    await cluster.start(old, "agent");
    await expect.poll(() => db.run(`tepui volume create local --agent ${old.hostname}`), POLL).toBeDefined();
    await db.run("timeout 60 tepui job run --name local --image busybox -v local:/data -- true");
  } finally {
    await old.run(`iptables -D ${NO_CEPH}`);
  }
  await db.expectReleased(old);
  await db.expectAllRowsOn(db.otherThan(old));
}, 420_000);

test("a pool that fills up is announced, and is named as the cause", async () => {
  const host = await db.writer();
  await db.ceph.run("ceph osd set-nearfull-ratio 0.001");
  await expect.poll(doctor, POLL).toContain("the Ceph pool volumes is nearly full");
  await db.ceph.run("ceph osd set-backfillfull-ratio 0.001; ceph osd set-full-ratio 0.001");
  try {
    await expect.poll(doctor, POLL).toContain("the Ceph pool volumes is full");
    await shows("why db", "the Ceph pool volumes is full");
  } finally {
    await db.ceph.run("ceph osd set-full-ratio 0.95");
  }
  await db.expectAllRowsOn(host);
}, 300_000);
