// A real Postgres on a Ceph volume loses its machine. Other tests run beside this one, so it does not limit the time.
// Guards: data and access.
import { afterAll, beforeAll, expect, test } from "vitest";
import { type SetupCluster, workDirectory } from "../../../machines/setup-cluster.ts";
import { Database, POLL, startClusterForCeph } from "./database.ts";

let cluster: SetupCluster;
let db: Database;

beforeAll(async () => {
  cluster = await startClusterForCeph(1);
  db = await Database.start(cluster);
});

afterAll(() => cluster?.destroy());

test("Postgres under writes loses no acknowledged row in a power loss, and serves again by itself", async () => {
  const old = await db.writer();
  await old.powerOff();
  await db.takeoverMs(old);
  await db.expectAllRowsOn(db.otherThan(old));
  expect(await db.ceph.run("ceph osd blocklist ls")).toContain(`${old.address}:0/`);
});

test("no file, log or command line of a server has the key", async () => {
  const files = `${cluster.directory}/host-*/{var-lib,logs,etc} /proc/[0-9]*/cmdline`;
  const search = `printenv KEY | grep -rlsF --devices=skip --exclude-dir=containerd -f - ${files}`;
  const host = await db.writer();
  expect((await host.shell(search, { env: { KEY: db.ceph.access.key } })).stdout).toBe("");
  expect(await host.shell(search, { env: { KEY: "pgdata" } })).toMatchObject({
    stdout: expect.stringContaining("host-1"),
  });
});

test("the deletion of the agent's work directory loses no row, and Postgres starts again", async () => {
  const host = await db.writer();
  const agentId = async () => JSON.parse(await db.run("tepui volume show pgdata --json")).agentId;
  const startTime = () => db.sql(host, "select pg_postmaster_start_time()");
  const [former, started] = [await agentId(), await startTime()];
  // With two of three agents lost, the masters would delay the second removal.
  await cluster.workstation.run(`tepui agents mark-gone ${db.otherThan(host).hostname}`, {
    env: cluster.admin,
  });
  await cluster.stop(host, "agent");
  // `rm` fails at mount points, after it has emptied them.
  await host.shell(`rm -r ${workDirectory(cluster, host)}`);
  await cluster.start(host, "agent");
  await expect.poll(agentId, POLL).not.toBe(former);
  await expect.poll(startTime, POLL).not.toBe(started);
  await db.expectAllRowsOn(host);
});

test("only the removal of the volume deletes its image", async () => {
  const host = await db.writer();
  await db.run("tepui service rm db");
  expect(await db.ceph.run("rbd ls volumes")).not.toBe("");
  await db.run("tepui volume rm pgdata");
  await expect.poll(() => db.ceph.run("rbd ls volumes"), POLL).toBe("");
  await db.expectReleased(host);
});
