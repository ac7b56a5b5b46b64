// A master's scheduled backups: when they run, what they retain, and what they leave free.
import { cp, mkdir, mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { toBackupSettings } from "../../../../src/cli/commands/daemons/backup-settings.ts";
import { backupName, type Series } from "../../../../src/host/backups/file-names.ts";
import { BACKUP_CHECK_MS, BACKUP_RESERVE_BYTES_MIN } from "../../../../src/host/backups/limits.ts";
import { BackupSchedule } from "../../../../src/host/backups/schedule.ts";
import { writeBackup } from "../../../../src/host/backups/write-backup.ts";
import { checkBackups } from "../../../../src/host/doctor/problems.ts";
import { restoreLog } from "../../../../src/host/log-tools/restore.ts";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { ManualClock } from "../../api/support/manual-clock.ts";

const INTERVAL_MS = 60_000;
const YEAR_MS = 365 * 86_400_000;

/** A master that retains three backups. */
function backedUp(others: readonly string[] = []) {
  const clock = new ManualClock();
  const files = new Set(others);
  const world = { series: { member: "m1", groupId: "aa" } as Series | null, stepMs: 0, isFull: false };
  const start = () =>
    new BackupSchedule({
      directory: "/backups",
      intervalMs: INTERVAL_MS,
      count: 3,
      logger: silentLogger,
      series: () => world.series,
      async write(file) {
        if (world.isFull) throw new Error("no space");
        files.add(basename(file));
      },
      disk: { list: async () => [...files], remove: async (name) => void files.delete(name) },
      clock: {
        wallMs: () => asMillis(clock.wallMs() + world.stepMs),
        monotonicMs: () => clock.monotonicMs(),
        after: (ms, action) => clock.after(ms, action),
      },
    });
  let schedule = start();
  return {
    files,
    world,
    restart() {
      schedule.stop();
      schedule = start();
    },
    /** Returns the backups as GROUP-SEQUENCE. */
    async wait(intervals: number) {
      for (let ms = 0; ms < intervals * INTERVAL_MS; ms += BACKUP_CHECK_MS) {
        clock.advance(BACKUP_CHECK_MS);
        await setImmediate();
      }
      return [...files]
        .filter((name) => !others.includes(name))
        .map((name) => /\w+-\d+(?=\.)/.exec(name)?.[0]);
    },
    verdicts: () =>
      checkBackups([{ self: "m1", backup: schedule.status() }]).map(
        ({ status, message }) => `${status}: ${message}`,
      ),
  };
}

test("retention deletes only the oldest backups of this master and this cluster", async () => {
  const own = backupName({ member: "m1", groupId: "aa" }, 0, 1);
  const others = [
    ...["notes.txt", `${own}.gpg`, `copy-of-${own}`],
    ...[
      backupName({ member: "x-m1", groupId: "aa" }, 0, 1),
      backupName({ member: "m1", groupId: "bb" }, 0, 1),
    ],
    `${backupName({ member: "m2", groupId: "aa" }, 0, 1)}.0f.partial`,
  ];
  const { files, wait } = backedUp(others);
  files.add(`${own}.0f.partial`);
  expect(await wait(0.1)).toEqual(["aa-1"]);
  expect(await wait(10)).toEqual(["aa-9", "aa-10", "aa-11"]);
  expect([...files]).toEqual(expect.arrayContaining(others));
});

test("frequent restarts neither lose nor multiply the schedule, and retention still applies", async () => {
  const { wait, restart } = backedUp();
  for (let i = 0; i < 27; i++) {
    await wait(0.2);
    restart();
  }
  expect(await wait(0.1)).toEqual(expect.arrayContaining(["aa-4", "aa-5", "aa-6"]));
  expect(await wait(1)).toEqual(["aa-5", "aa-6", "aa-7"]);
});

test.each([YEAR_MS, -YEAR_MS])("a clock step of %i ms deletes nothing and stops nothing", async (stepMs) => {
  const { world, wait, restart, verdicts } = backedUp();
  expect(await wait(2.1)).toEqual(["aa-1", "aa-2", "aa-3"]);
  world.stepMs = stepMs;
  expect(await wait(0.1)).toEqual(["aa-1", "aa-2", "aa-3"]);
  expect(verdicts()).toEqual([expect.stringMatching(/^ok/)]);
  for (let i = 0; i < 3; i++) {
    restart();
    expect(await wait(0.1)).toEqual(["aa-1", "aa-2", "aa-3", "aa-4"]);
  }
  expect(await wait(1)).toEqual(["aa-3", "aa-4", "aa-5"]);
});

test("a restored cluster retains the backups of the old one", async () => {
  const { world, wait, restart } = backedUp();
  await wait(2.1);
  world.series = { member: "m1", groupId: "bb" };
  restart();
  expect(await wait(3.1)).toEqual(["aa-1", "aa-2", "aa-3", "bb-2", "bb-3", "bb-4"]);
});

test("failed backups delete nothing, are reported, also after a restart, and are retried", async () => {
  const { world, wait, restart, verdicts } = backedUp();
  await wait(2.1);
  world.isFull = true;
  await wait(1);
  expect(verdicts()).toEqual(["warning: the last backup of master m1 failed: no space"]);
  await wait(3);
  restart();
  expect(await wait(0.1)).toEqual(["aa-1", "aa-2", "aa-3"]);
  expect(verdicts()).toEqual(["failure: master m1 has written no backup for 4 min: no space"]);
  world.isFull = false;
  expect(await wait(0.3)).toContain("aa-4");
  expect(verdicts()).toEqual([expect.stringMatching(/^ok/)]);
});

test("a master without a leader writes no backups, and becomes stale", async () => {
  const { world, wait, verdicts } = backedUp();
  await wait(0.1);
  world.series = null;
  expect(await wait(3)).toEqual(["aa-1"]);
  expect(verdicts()).toEqual(["failure: master m1 has written no backup for 3 min"]);
});

test("doctor advises a cluster without backups, unless its release has none", () => {
  expect(checkBackups([{ self: "m1" }])).toEqual([]);
  expect(checkBackups([{ self: "m1", backup: null }])).toMatchObject([
    { status: "warning", fix: expect.stringContaining('"backup-dir"') },
  ]);
});

test("the backup directory must be outside the data directory", () => {
  const flags = { dataDir: "data", backupInterval: 1, backupCount: 1 };
  for (const backupDir of ["data", "./data/backups"])
    expect(() => toBackupSettings({ ...flags, backupDir })).toThrow("outside --data-dir");
  expect(toBackupSettings({ ...flags, backupDir: "data-backups" })).not.toBeNull();
});

test("a backup is private, omits the archive, can be restored, and stops before the disk is full", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-backups-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const request = { dataDirectory: join(dir, "data"), file: join(dir, "backups/one") };
  await cp(join(import.meta.dirname, "../../../histories/v10"), request.dataDirectory, { recursive: true });
  await mkdir(join(dir, "data/log/archive"), { recursive: true });
  await writeFile(join(dir, "data/log/archive/old"), "history");
  const disk = (free: number) => async () => ({
    bsize: 1,
    blocks: 2 ** 30,
    bavail: BACKUP_RESERVE_BYTES_MIN + free,
  });
  await expect(writeBackup(request, disk(100))).rejects.toThrow("less than 256 MiB would remain free");
  expect(await readdir(join(dir, "backups"))).toEqual([]);
  await writeBackup(request, disk(2 ** 24));
  for (const path of [request.file, join(dir, "backups")]) expect((await stat(path)).mode & 0o077).toBe(0);
  const member = { id: asId<never>("m1"), raftAddress: "127.0.0.1:5052", apiAddress: "127.0.0.1:5050" };
  await restoreLog(request.file, join(dir, "new"), [member]);
  expect(await readdir(join(dir, "new/log/archive"))).not.toContain("old");
});
