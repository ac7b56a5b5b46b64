// After each fault of the repository, the disk or a user, Postgres returns whole from its newest listed backup. It takes
// writes throughout, on a secured cluster with a real S3 server.
// Guards: data.

import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { VolumeBackupInfo } from "../../../src/contract/backups/views.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import type { SetupCluster } from "../../machines/setup-cluster.ts";
import { IS_THOROUGH } from "../../support/thorough.ts";
import { BTRFS_IMAGE, SECRET_KEY, startBackupCluster } from "./cluster.ts";
import { createQuickRepository } from "./quick-repository.ts";

const POLL = { timeout: 90_000, interval: 1_000 };
const DATA = "/var/lib/postgresql";
const S3 = {
  AWS_ACCESS_KEY_ID: "backup",
  AWS_SECRET_ACCESS_KEY: SECRET_KEY,
  RESTIC_PASSWORD: "correct horse",
};

let cluster: SetupCluster;
let shop: Environment;
let location: string;
let host: Machine;
/** By backup, the rows that were committed before it began, and when it had ended. */
const rowsOf = new Map<string, readonly [number, number]>();

const run = (script: string, env = shop) => cluster.workstation.run(`set -e\nexec 2>&1\n${script}`, { env });
const asAdmin = (script: string) => run(script, { ...cluster.admin, ...S3 });
const restic = (words: string) => asAdmin(`restic --no-cache --no-lock -r ${location} ${words}`);
const sql = (service: string, query: string) =>
  run(`tepui exec ${service} -- psql -U postgres -qtAc "${query}"`);
const count = async () => Number(await sql("db", "select count(*) from orders"));
const inDatabase = (script: string) => run(`tepui exec db -- sh -ec '${script}'`);
const problems = () => asAdmin("tepui doctor cluster || true");
const setRepository = () =>
  asAdmin(
    `echo "$RESTIC_PASSWORD" | tepui volume repository ${location} --repository-password-file - --include-masters`,
  );
const listed = async (): Promise<readonly VolumeBackupInfo[]> =>
  JSON.parse(await run("tepui volume backups pgdata --json 2> /dev/null"));

async function backUp(flags = ""): Promise<string> {
  const before = await count();
  const { newest } = JSON.parse(await run(`tepui volume backup pgdata ${flags} --json 2> /dev/null`));
  rowsOf.set(newest.backupId, [before, await count()]);
  return newest.backupId;
}

/** Without `--id`, so that the restore chooses. */
async function expectWholeFrom(backupId: string, flags = ""): Promise<void> {
  const copy = `copy-${crypto.randomUUID().slice(0, 8)}`;
  expect(await run(`tepui volume restore ${copy} --from pgdata ${flags}`)).toContain(
    `from backup ${backupId}`,
  );
  await run(`tepui service run ${copy} --image postgres:19 --mem 256 -v ${copy}:${DATA}`);
  const query = "select count(*), max(id), count(*) filter (where note = md5(id::text)) from orders";
  const [rows = 0, ...others] = (await vi.waitFor(() => sql(copy, query), POLL)).split("|").map(Number);
  const [least, most] = assertDefined(rowsOf.get(backupId), "a known backup");
  expect(others).toEqual([rows, rows]);
  expect(rows).toBeGreaterThanOrEqual(least);
  expect(rows).toBeLessThanOrEqual(most);
  await run(`tepui service rm ${copy}`);
}

/** An upload by a user who is not root, on the agent's machine, that holds its lock until the function is called. */
async function startUpload(): Promise<() => Promise<void>> {
  const script = `(until [ -e /run/uploaded ]; do sleep 0.2; done; echo done) |
    setpriv --reuid 65534 restic --no-cache -r ${location} backup --stdin --tag upload`;
  await host.run("rm -f /run/uploaded");
  const upload = host.start("upload", ["sh", "-c", script], { cwd: "/", env: S3 });
  await expect.poll(() => restic("list locks"), POLL).not.toBe("");
  const finish = async () => {
    await host.run("touch /run/uploaded");
    await vi.waitFor(() => expect(upload.log()).toContain("saved"), POLL);
  };
  onTestFinished(finish);
  return finish;
}

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

beforeAll(async () => {
  // Not in CI: the same cases, with three masters.
  ({ cluster, shop, location } = await startBackupCluster(IS_THOROUGH ? 3 : 1));
  host = assertDefined(cluster.servers[0], "host-1");
  await createQuickRepository(`${cluster.workstation.home}/s3/backups/production`, S3.RESTIC_PASSWORD);
  await setRepository();
  await run(`tepui volume create pgdata --agent host-1
    tepui service run db --image postgres:19 --mem 256 -e POSTGRES_PASSWORD=secret -v pgdata:${DATA}`);
  await vi.waitFor(() => sql("db", "create table orders (id int primary key, note text)"), POLL);
  const insert = `insert into orders select n, md5(n::text)
    from (select count(*)::int c from orders) t, generate_series(c + 1, c + 100) n`;
  const writes = `while psql -U postgres -qc "${insert}"; do sleep 0.3; done`;
  cluster.workstation.start("writes", ["tepui", "exec", "db", "--", "sh", "-c", writes], { env: shop });
  await run("tepui volume backup pgdata --keep last=2");
  await vi.waitFor(async () => {
    expect(await count()).toBeGreaterThan(0);
    expect(JSON.parse(await restic("snapshots --json --tag tepui-master"))).toHaveLength(
      cluster.masters.length,
    );
  }, POLL);
});

afterAll(() => cluster?.destroy());

test("a prune leaves the lock of a running upload, and a file that gives EIO meanwhile leaves no backup", async () => {
  const good = await backUp();
  const finishUpload = await startUpload();
  const locks = await restic("list locks");
  await expect(asAdmin("tepui volume repository --prune")).rejects.toThrow(
    /already locked by PID \d+ on host-1/,
  );
  expect(await restic("list locks")).toBe(locks);

  // Btrfs finds that the file's checksum is wrong.
  const marker = crypto.randomUUID();
  await inDatabase(`yes ${marker} | head -c 65536 > $PGDATA/broken`);
  await host.run(`set -e; file=$(find /var/lib/tepui/*/volumes -name broken); sync $file
    offset=$(grep -abo -m 1 ${marker} ${BTRFS_IMAGE} | head -n 1 | cut -d : -f 1)
    printf damaged | dd of=${BTRFS_IMAGE} bs=1 seek=$offset conv=notrunc; dd if=$file iflag=nocache count=0`);
  await expect(run("tepui volume backup pgdata")).rejects.toThrow(/could not be read.*input\/output error/);
  expect((await listed()).map(({ id }) => id)).toEqual([good]);
  await expectWholeFrom(good);

  await inDatabase("rm $PGDATA/broken");
  await finishUpload();
  await asAdmin("tepui volume repository --prune");
  expect(JSON.parse(await restic("snapshots --json --tag tepui-data"))).toMatchObject([{ short_id: good }]);
  expect(await restic("dump latest --tag upload stdin")).toBe("done\n");
});

test("a slow command, a stalled store and a pause that is too long affect one volume", async () => {
  const bank = await cluster.member("lee", "bank", "developer");
  await run(
    `tepui volume create ledger --agent host-1
    tepui service run clerk --image busybox --mem 32 -v ledger:/data -- sleep 3000`,
    bank,
  );
  await vi.waitFor(() => run("tepui volume backup ledger --command 'sleep 3000' --now --detach", bank), POLL);
  await asAdmin("tepui volume repository --prune");
  await backUp();
  expect(await run("tepui volume backups ledger", bank)).toContain(
    "The backup waits: its --command is running",
  );
  await expect(run("tepui volume backup bank/ledger --cancel")).rejects.toThrow("not authorized");
  await run("tepui volume backup ledger --cancel", bank);
  await expect
    .poll(() => run("tepui exec clerk -- ps -o args | grep -c '^sleep 3000'", bank), POLL)
    .toBe("1\n");

  const signalStore = (signal: string) => run(`kill -${signal} $(cat s3.pid)`);
  onTestFinished(() => signalStore("CONT").then(() => undefined));
  await signalStore("STOP");
  await run("tepui volume backup pgdata --detach");
  const isResticRunning = async () =>
    (await host.shell("grep -qs -e '--hos[t]=' /proc/[0-9]*/cmdline")).code === 0;
  await expect.poll(isResticRunning, POLL).toBe(true);
  await run("tepui volume backup pgdata --cancel");
  await expect.poll(isResticRunning, POLL).toBe(false);
  await signalStore("CONT");

  // This restic gets its lock, and then takes too long.
  await host.run(`cat > /usr/local/bin/restic <<'END'
#!/bin/sh
case "$*" in *tepui-data*consistency=pause*) exec /usr/bin/restic --limit-upload 1 "$@";; esac
exec /usr/bin/restic "$@"
END
chmod +x /usr/local/bin/restic`);
  const slow = run("tepui volume backup pgdata --consistency pause --max-pause 4s --now");
  await expect(slow).rejects.toThrow(/pauses the volume's tasks.*up to 4 s.*raise --max-pause/s);
  await host.run("rm /usr/local/bin/restic");
  expect(await restic("list locks")).toBe("");
  await asAdmin("tepui volume repository --prune");
  // The volume has no schedule, so the command that changes the option also backs it up.
  const paused = await backUp("--max-pause 60s");
  expect(await run("tepui volume backups pgdata")).toMatch(
    new RegExp(`^${paused} .* MB +[\\d.]+ s +pause$`, "m"),
  );
  expect(await run("tepui volume backup pgdata --consistency auto --every 1d")).toContain(
    "The last backup paused",
  );
  await expectWholeFrom(paused);
});

test("16 damaged bytes are found, their backups are not listed, and a new repository gets backups at once", async () => {
  const good = await backUp();
  expect(await run("tepui volume backups pgdata --verify")).toContain(`Verified backup ${good}`);
  await run("touch before");
  await inDatabase("head -c 3000000 /dev/urandom > $PGDATA/noise");
  const bad = await backUp();
  await run(`pack=$(ls -S $(find s3/backups/production/data -type f -newer before) | head -n 1)
    printf 0123456789abcdef | dd of=$pack bs=1 seek=1500000 conv=notrunc`);
  await expect(run("tepui volume backups pgdata --verify")).rejects.toThrow(
    `backup ${bad} of shop/pgdata failed`,
  );
  await expect(asAdmin("tepui volume repository --check")).rejects.toThrow("the repository is damaged");
  expect(await problems()).toMatch(/backup repository is damaged.*failed its verification/s);
  await expect(run("tepui volume backup pgdata")).rejects.toThrow("cannot be read from it");
  expect(await run("tepui volume backups pgdata")).toContain(`are not listed: ${bad}`);
  expect((await listed()).at(-1)?.id).toBe(good);
  await expect(run("tepui volume restore copy --from pgdata")).rejects.toThrow(
    new RegExp(`${bad} .* is damaged.*--id ${good}`),
  );
  await expectWholeFrom(good, `--id ${good}`);

  // While no backup can start, the new repository stays empty.
  await run("tepui volume backup pgdata --command 'until [ -e $PGDATA/go ]; do sleep 0.2; done'");
  location = location.replace("production", "second");
  await setRepository();
  expect(await asAdmin("tepui doctor --production || true")).toContain(
    "without a backup in the repository: shop/pgdata",
  );
  const before = await count();
  await inDatabase("touch $PGDATA/go");
  await expect.poll(listed, POLL).toHaveLength(1);
  const [{ id } = { id: "" }] = await listed();
  rowsOf.set(id, [before, await count()]);
  expect(await problems()).not.toMatch(/damaged|verification/);
  await expectWholeFrom(id);
});

test("the backup from before a volume was emptied outlasts the retention", async () => {
  const good = await backUp();
  await run(`tepui service rm db; tepui volume backup pgdata --command ''`);
  const empty = "tepui job run --name empty --image busybox --mem 32 -v pgdata:/data -- 'rm -r /data/*'";
  await expect.poll(() => run("tepui volume ls"), POLL).not.toContain("shop_db");
  await run(empty);
  expect(await run("tepui volume backup pgdata")).toMatch(
    new RegExp(`shrank from .* MB to 0 B, so backup ${good}`),
  );
  await run("tepui volume backup pgdata; tepui volume backup pgdata");
  await asAdmin("tepui volume repository --prune");
  expect(await listed()).toMatchObject([{ id: good }, { bytes: 0 }, { bytes: 0 }]);
  expect(await problems()).toContain("shrank");
  await expect(run("tepui volume restore pgdata --replace")).rejects.toThrow(`so backup ${good} from before`);
  await expectWholeFrom(good, `--id ${good}`);
  await run("tepui volume backup pgdata --accept-size");
  expect(await problems()).not.toContain("shrank");
});
