// A real Postgres on a Ceph volume loses its machine. Other tests run beside this one, so it does not limit the time.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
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

test("the deletion of the agent's work directory would not reach the volume's files", async () => {
  const host = await db.writer();
  const find = async (dir: string) => (await host.shell(`find ${dir} -name pg_control`)).stdout;
  expect(await find("/run/tepui-ceph")).toContain("pg_control");
  expect(await find("/var/lib/tepui/agent")).toBe("");
});

test("only the removal of the volume deletes its image", async () => {
  const host = await db.writer();
  await db.run("tepui service rm db");
  expect(await db.ceph.run("rbd ls volumes")).not.toBe("");
  await db.run("tepui volume rm pgdata");
  await expect.poll(() => db.ceph.run("rbd ls volumes"), POLL).toBe("");
  await db.expectReleased(host);
});
