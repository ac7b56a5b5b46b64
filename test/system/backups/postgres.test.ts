// The commands of docs/guides/volume-backups.md on a secured cluster with a real S3 server: Postgres is backed up under
// writes, its machine is destroyed, and one command brings it back.
// Guards: data and access.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import type { SetupCluster } from "../../machines/setup-cluster.ts";
import { examplesIn, ROOT } from "../manual/examples.ts";
import { SECRET_KEY, startBackupCluster } from "./cluster.ts";

const POLL = { timeout: 150_000, interval: 1_000 };
const PAGE = "docs/guides/volume-backups.md";
const EXAMPLES = examplesIn(PAGE, readFileSync(join(ROOT, PAGE), "utf8")).map(({ commands }) =>
  commands.join("\n"),
);
const [REPOSITORY = "", BACK_UP = "", RESTORE = ""] = EXAMPLES;
const FETCH = EXAMPLES.at(-1) ?? "";

let cluster: SetupCluster;
let shop: Environment;
let location: string;

const run = (script: string, env = shop) => cluster.workstation.run(`set -e\n${script}`, { env });
const sql = (query: string) => run(`tepui exec db -- psql -U postgres -qtAc "${query}"`);

async function machineOfVolume(): Promise<Machine> {
  const volumes: readonly VolumeInfo[] = JSON.parse(await run("tepui volume ls --json"));
  const { hostname } = volumes.find(({ name }) => name === "shop/pgdata") ?? {};
  return assertDefined(
    cluster.servers.find((each) => each.hostname === hostname),
    "the volume's machine",
  );
}

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

beforeAll(async () => {
  ({ cluster, shop, location } = await startBackupCluster());
});

afterAll(() => cluster?.destroy());

test("only an admin sets the repository, and the masters upload their backups to it", async () => {
  const script = REPOSITORY.replace(/s3:\S+/, location);
  await expect(run(script)).rejects.toThrow(/not authorized|permission/i);
  await run(script, cluster.admin);
  const restic = `AWS_ACCESS_KEY_ID=backup AWS_SECRET_ACCESS_KEY=${SECRET_KEY} restic --no-cache -r ${location} -p backup-password`;
  await expect
    .poll(() => run(`${restic} ls latest --tag tepui-master || true`), POLL)
    .toMatch(/^\/tepui-.*\.backup$/m);
  // A snapshot has the time in its file's name, not that of the upload.
  const snapshots = JSON.parse(await run(`${restic} snapshots --json --tag tepui-master`));
  for (const { time, paths } of snapshots) {
    const written = paths[0].replace(/.*tepui-(....)(..)(..)T(..)(..)(..)Z.*/, "$1-$2-$3T$4:$5:$6Z");
    expect(Math.abs(Date.parse(time) - Date.parse(written))).toBeLessThanOrEqual(2_000);
  }
  const env = { ...shop, AWS_ACCESS_KEY_ID: "backup", AWS_SECRET_ACCESS_KEY: SECRET_KEY };
  expect(await run(FETCH.replace(/s3:\S+/, location), env)).toContain("last change was made at 20");
});

test("a volume on Btrfs is backed up from a snapshot, and one without a size is restored beyond its reservation", async () => {
  const job = (name: string, script: string) =>
    run(`tepui job run --name ${name} --image busybox --mem 64 -v files:/data -- '${script}'`);
  await run("tepui volume create files --agent host-1");
  await job("write", "dd if=/dev/zero of=/data/file bs=1M count=140 conv=fsync; echo end >> /data/file");
  await run("tepui volume backup files; tepui volume restore files --replace");
  expect(await run("tepui volume backups files")).toMatch(/shop\/files .* snapshot$/m);
  expect(await job("read", "tail -c 4 /data/file")).toContain("end");
  expect(await cluster.servers[0]?.run("btrfs subvolume list /var/lib/tepui/*/volumes")).not.toContain(
    ".backup",
  );
});

test("Postgres returns from its last backup after its machine is destroyed", async () => {
  await run(BACK_UP);
  await vi.waitFor(() => sql("create table orders (id serial primary key, note text)"), POLL);
  const insert = "insert into orders (note) select md5(n::text) from generate_series(1, 100) n";
  const writes = `while psql -U postgres -qc "${insert}"; do sleep 0.05; done`;
  cluster.workstation.start("writes", ["tepui", "exec", "db", "--", "sh", "-c", writes], { env: shop });
  const count = async () => Number(await sql("select count(*) from orders"));
  await expect.poll(count, POLL).toBeGreaterThan(0);
  const committed = await count();
  await run("tepui volume backup pgdata");
  const afterBackup = await count();
  await expect.poll(count, POLL).toBeGreaterThan(afterBackup);

  const lost = await machineOfVolume();
  await lost.powerOff();
  await expect.poll(() => run("tepui why db"), POLL).toMatch(/ old\).*tepui volume restore shop\/pgdata/);
  expect(await vi.waitFor(() => run(RESTORE), POLL)).toMatch(/The backup is from .* old\)/);
  expect(await machineOfVolume()).not.toBe(lost);
  const rows = await vi.waitFor(count, POLL);
  expect(rows).toBeGreaterThanOrEqual(committed);
  expect(rows).toBeLessThanOrEqual(afterBackup);
  expect(await sql("select max(id) = count(*) and count(*) % 100 = 0 from orders")).toBe("t\n");
  await run("tepui volume backup pgdata");
});

test("another namespace gets no backup, and no log has a secret", async () => {
  const bank = await cluster.member("lee", "bank", "developer");
  const [{ id }] = JSON.parse(await run("tepui volume backups pgdata --json"));
  expect(await run("tepui volume backups", bank)).toBe("No backups.\n");
  const attempts = {
    "backups shop/pgdata": "may not view",
    "backups --foreign": "Only an admin",
    "restore loot --from shop/pgdata": "another owner or namespace",
    [`restore pgdata --id ${id}`]: "has no backup",
  };
  for (const [words, message] of Object.entries(attempts))
    await expect(run(`tepui volume ${words}`, bank), words).rejects.toThrow(message);
  const password = (await run("cat backup-password")).trim();
  const survivor = await machineOfVolume();
  const files = `/var/lib/tepui ${join(cluster.directory, survivor.hostname, "logs")}`;
  expect(await survivor.shell(`grep -rlF -D skip -e '${password}' -e ${SECRET_KEY} ${files}`)).toMatchObject({
    stdout: "",
  });
});
