// A real Postgres on a Ceph volume goes through each way of losing a machine, and each lost machine returns.
// Guards: data.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
import { Database, startClusterForCeph, TAKEOVER_MS_MAX } from "./database.ts";

let cluster: SetupCluster;
let db: Database;

beforeAll(async () => {
  cluster = await startClusterForCeph(1);
  db = await Database.start(cluster);
});

afterAll(() => cluster?.destroy());

test("a power loss", async () => {
  const old = await db.writer();
  await old.powerOff();
  const elapsed = await db.takeoverMs(old);
  await db.powerOn(old);
  await cluster.start(old, "agent");
  await db.expectAllRowsOn(db.otherThan(old));
  expect(elapsed).toBeLessThan(TAKEOVER_MS_MAX);
});

test("a partition from the masters, in which the old Postgres still reaches Ceph and its client", async () => {
  const old = await db.writer();
  await cluster.network.setFaults({
    cuts: [
      { from: old.hostname, to: "host-1" },
      { from: "host-1", to: old.hostname },
    ],
  });
  await db.writer([old]);
  const elapsed = await db.takeoverMs(old);
  await expect(db.sql(old, "insert into rows values (null)")).rejects.toThrow();
  await cluster.network.setFaults({});
  await db.expectReleased(old);
  await db.expectAllRowsOn(db.otherThan(old));
  expect(elapsed).toBeLessThan(TAKEOVER_MS_MAX);
});

test("a frozen machine that wakes up", async () => {
  const old = await db.writer();
  const next = db.otherThan(old);
  const startTime = () => db.sql(next, "select pg_postmaster_start_time()");
  const [elapsed, started] = await old.whileFrozen(async () => [await db.takeoverMs(old), await startTime()]);
  await expect(db.sql(old, "insert into rows values (null)")).rejects.toThrow();
  await db.expectReleased(old);
  await db.expectAllRowsOn(next);
  expect(await startTime()).toBe(started);
  expect(elapsed).toBeLessThan(TAKEOVER_MS_MAX);
});

test("a drain, after which the rows come from Ceph and not from a cache", async () => {
  const old = await db.writer();
  const fences = await db.ceph.run("ceph osd blocklist ls | grep :0/");
  await cluster.workstation.run(`tepui agents drain ${old.hostname} --wait 60`, { env: cluster.admin });
  await db.expectAllRowsOn(db.otherThan(old));
  await db.expectReleased(old);
  expect(await db.ceph.run("ceph osd blocklist ls | grep :0/")).toBe(fences);
});
