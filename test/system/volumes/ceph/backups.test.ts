// A member backs up a real Postgres on a Ceph volume, and restores it into a new image and onto an agent's disk.
// Guards: data.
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

const snapshots = async () => (await db.ceph.run("rbd ls --long volumes")).match(/tepui-backup-/g) ?? [];

test("Postgres serves while a backup reads its snapshot, which the agent removes after a crash", async () => {
  const host = await db.writer();
  const restic = `#!/bin/sh
    if [ "$1" = backup ] && [ -e data/PG_VERSION ] && mkdir /run/reading 2> /dev/null; then exec sleep 600; fi
    exec /run/restic "$@"`;
  await host.run('cp "$(command -v restic)" /run/restic');
  await host.write("/usr/local/bin/restic", restic, 0o755);
  const backup = db.run("tepui volume backup pgdata").catch(() => undefined);
  await expect.poll(() => host.run("ls /run"), POLL).toContain("reading");
  await db.writer([host]);
  expect(await snapshots()).not.toEqual([]);
  await cluster.stop(host, "agent", "SIGKILL");
  // Otherwise the leader repeats the backup, which removes leftovers too.
  await db.run("tepui volume backup pgdata --cancel");
  await cluster.start(host, "agent");
  await expect.poll(snapshots, POLL).toEqual([]);
  expect(await host.run("cat /proc/mounts")).not.toContain("-backup ");
  await backup;
});

test("a backup under writes pauses nothing, passes its verification, and its restore replaces the image", async () => {
  const [host, former] = [await db.writer(), await images()];
  await db.sql(
    host,
    "alter table rows add at timestamptz; alter table rows alter at set default clock_timestamp()",
  );
  // The second backup reads only the files that have changed.
  await db.run("tepui volume backup pgdata");
  const acknowledged = db.acknowledgedBy(host);
  await db.run("tepui volume backup pgdata");
  const gap = await db.sql(
    host,
    "select max(gap) from (select at - lag(at) over (order by at) gap from rows) gaps",
  );
  process.stdout.write(`The longest time between two rows during two backups was ${gap}`);
  expect(await snapshots()).toEqual([]);
  await expect.poll(() => db.run("tepui volume ls"), POLL).toMatch(/ 256 +\d+ MB \([1-8]\d%\)/);
  const listed = await db.run("tepui volume backups pgdata --json");
  expect(listed).toContain('"consistency": "snapshot"');
  expect(listed).not.toMatch(/"pausedMs": [1-9]/);
  await db.run("tepui volume backups pgdata --verify");
  await db.sql(host, "create table later ()");
  await db.run("tepui service scale db 0; tepui volume restore pgdata --replace; tepui service scale db 1");
  const next = await db.writer();
  expect((await db.sql(next, "select id from rows")).split("\n")).toEqual(
    expect.arrayContaining([...acknowledged]),
  );
  await expect(db.sql(next, "select * from later")).rejects.toThrow("does not exist");
  await expect.poll(images, POLL).not.toContain(former);
});

test("an orphaned image is reported, and the guide's steps give its data to a new volume", async () => {
  const report = () => cluster.workstation.run("tepui volume ceph 2>&1", { env: cluster.admin });
  const imageOf = async (name: string) => JSON.parse(await db.run(`tepui volume show ${name} --json`)).image;
  const job = (name: string, script: string) =>
    db.run(`tepui job submit -f --image postgres:17 -v ${name}:/data -- sh -c '${script}'`);
  await db.run("tepui volume create lost --driver rbd --size 16M");
  await job("lost", "echo precious > /data/file; sync -f /data");
  const orphan = `${await imageOf("lost")}000`;
  await db.ceph.run(`rbd cp ${await imageOf("lost")} ${orphan}`);
  await expect.poll(report, POLL).toContain(`${orphan} (16 MB) has data of volume shop/lost`);
  await db.run("tepui volume rm lost; tepui volume create lost --driver rbd --size 16M");
  await db.ceph.run(`rbd rename ${orphan} ${await imageOf("lost")}`);
  expect(await job("lost", "cat /data/file")).toContain("precious");
  await expect.poll(report, POLL).not.toContain("orphaned");
  await db.run("tepui volume rm lost");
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
