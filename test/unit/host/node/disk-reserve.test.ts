// A master's reserve gives up its space step by step when writes find the disk full.
import { statSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { DiskReserve, RESERVE_FILE } from "../../../../src/host/node/disk-reserve.ts";
import { type Disk, silentLogger } from "../../../../src/kernel/ports.ts";

const KB = 1024;

test("a write takes what it needs from the reserve, and fails once that is used up", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-reserve-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const reserve = new DiskReserve(directory, 1_024 * KB, silentLogger);
  await reserve.fill();
  const reserved = () => statSync(join(directory, RESERVE_FILE)).size;
  const fail = () => Promise.reject(Object.assign(new Error("full"), { code: "ENOSPC" }));
  const write = (end: number) => (end + reserved() > 1_024 * KB ? fail() : Promise.resolve());
  const full = { open: async () => ({ write, sync: fail }) } as unknown as Disk;
  const disk = reserve.protect(full, (path) => path === "wal");
  const [wal, archive] = [await disk.open("wal"), await disk.open("archive")];
  const bytes = new Uint8Array();

  await expect(wal.sync()).rejects.toThrow("full");
  await expect(archive.write(300 * KB, bytes)).rejects.toThrow("full");
  expect(reserved()).toBe(1_024 * KB);
  await wal.write(300 * KB, bytes);
  expect(reserved()).toBe(512 * KB);
  await expect(wal.write(2_000 * KB, bytes)).rejects.toThrow("full");
  await reserve.fill();
  expect(reserved()).toBe(1_024 * KB);
});
