// A member backs up a real Postgres on a Ceph volume, and restores it into a new image and onto an agent's disk.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
import { createQuickRepository } from "../../backups/quick-repository.ts";
import { Database, POLL, startClusterForCeph } from "./database.ts";

let cluster: SetupCluster;
let db: Database;

beforeAll(async () => {
  cluster = await startClusterForCeph(1);
  db = await Database.start(cluster);
  const repository = `${cluster.directory}/repository`;
  await createQuickRepository(repository, "a-long-password");
  await cluster.workstation.run(
    `echo a-long-password | tepui volume repository ${repository} --repository-password-file -`,
    { env: cluster.admin },
  );
});

afterAll(() => cluster?.destroy());

const images = () => db.ceph.run("rbd ls volumes");

test("a backup under writes passes its verification, and its restore replaces the image", async () => {
  const [host, former] = [await db.writer(), await images()];
  const acknowledged = db.acknowledgedBy(host);
  await db.run("tepui volume backup pgdata; tepui volume backups pgdata --verify");
  await db.sql(host, "create table later ()");
  await db.run("tepui service scale db 0; tepui volume restore pgdata --replace; tepui service scale db 1");
  const next = await db.writer();
  expect((await db.sql(next, "select id from rows")).split("\n")).toEqual(
    expect.arrayContaining([...acknowledged]),
  );
  await expect(db.sql(next, "select * from later")).rejects.toThrow("does not exist");
  await expect.poll(images, POLL).not.toContain(former);
});

test("a backup of the unused volume is restored onto an agent's disk, which leaves nothing on Ceph", async () => {
  const host = await db.writer();
  await db.run(
    "tepui service rm db; tepui volume backup pgdata; tepui volume restore pgdata --driver local --replace",
  );
  expect(await db.run("tepui job submit -f --image postgres:17 -v pgdata:/data -- ls /data")).toContain(
    "PG_VERSION",
  );
  await expect.poll(images, POLL).toBe("");
  await db.expectReleased(host);
});
