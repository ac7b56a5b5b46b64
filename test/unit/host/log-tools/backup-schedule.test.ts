// The exact times, the status and the log of a master's scheduled backups.

import { basename } from "node:path";
import { expect, test, vi } from "vitest";
import { backupName } from "../../../../src/host/backups/file-names.ts";
import { BACKUP_CHECK_MS, BACKUP_STALE_GRACE_MS } from "../../../../src/host/backups/limits.ts";
import { BackupSchedule } from "../../../../src/host/backups/schedule.ts";
import { VirtualClock } from "../../agents/rig/virtual-clock.ts";

const SERIES = { member: "m1", groupId: "aa" };
const SETTINGS = { directory: "/backups", intervalMs: 10_000 };

/** It retains one backup. @param ageMs of an existing backup at the first check */
async function start(ageMs?: number) {
  const clock = new VirtualClock();
  await clock.advance(1_000 - BACKUP_CHECK_MS);
  const files = new Set(
    ageMs === undefined ? [] : [backupName(SERIES, clock.wallMs() + BACKUP_CHECK_MS - ageMs, 1)],
  );
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const write = vi.fn(async (file: string) => void files.add(basename(file)));
  const disk = {
    list: vi.fn(async () => [...files]),
    remove: vi.fn(async (name: string) => void files.delete(name)),
  };
  const series = vi.fn((): typeof SERIES | null => SERIES);
  const schedule = new BackupSchedule({ ...SETTINGS, count: 1, series, write, disk, clock, logger });
  const after = (ms: number) =>
    clock.advance(ms).then(() => [...files].map((name) => Number(/(\d+)\.backup/.exec(name)?.[1])));
  return { schedule, after, files, logger, write, disk, series };
}

test.each([0, 4_000])(
  "continues the interval of a backup that is %i ms old, without reading the directory meanwhile",
  async (ageMs) => {
    const { schedule, after, files, disk, logger } = await start(ageMs);
    expect(await after(10_000 - ageMs)).toEqual([1]);
    const newest = { file: `/backups/${[...files]}`, ageMs: 10_000 - BACKUP_CHECK_MS };
    expect(schedule.status()).toEqual({ ...SETTINGS, newest, error: null, isStale: false });
    expect(disk.list.mock.calls).toEqual([["."]]);
    expect(await after(BACKUP_CHECK_MS)).toEqual([2]);
    expect(schedule.status().newest).toEqual({ file: `/backups/${[...files]}`, ageMs: 0 });
    expect(logger.info).toHaveBeenCalledWith("backup written", { file: `/backups/${[...files]}` });
  },
);

test.each([10_000, -1_000])("the first backup displaces none if the last one is %i ms old", async (ageMs) => {
  const { after } = await start(ageMs);
  expect(await after(BACKUP_CHECK_MS)).toEqual([1, 2]);
  expect(await after(10_000)).toEqual([3]);
});

test("backups are stale after two intervals and the grace period", async () => {
  const { schedule, after, series } = await start();
  series.mockReturnValue(null);
  await after(20_000 + BACKUP_STALE_GRACE_MS);
  expect(schedule.status()).toEqual({ ...SETTINGS, newest: null, error: null, isStale: false });
  await after(1);
  expect(schedule.status().isStale).toBe(true);
});

test("the delay after a failure doubles", async () => {
  const { after, write, logger } = await start();
  write.mockRejectedValue(new Error("full"));
  await after(BACKUP_CHECK_MS + 15_000);
  expect(logger.error.mock.calls).toEqual(
    [5_000, 10_000, 20_000].map((retryMs) => ["backup failed", { error: "full", retryMs }]),
  );
});

test("an old backup that cannot be removed is only a warning", async () => {
  const { schedule, after, disk, logger } = await start(9_000);
  disk.remove.mockRejectedValue(new Error("busy"));
  expect([await after(2_000), schedule.status().error]).toEqual([[1, 2], null]);
  expect(logger.warn).toHaveBeenCalledWith("cannot remove an old backup", { error: "busy" });
});

test("a backup that the shutdown interrupts is neither reported nor repeated", async () => {
  const { schedule, after, write, logger } = await start();
  write.mockImplementation(() => Promise.reject(schedule.stop()));
  await after(20_000);
  schedule.stop();
  expect([write.mock.calls.length, logger.error.mock.calls]).toEqual([1, []]);
});
