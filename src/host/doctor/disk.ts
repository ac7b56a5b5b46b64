// Checks the free space and the sync time of the disks that hold data directories.

import { constants, existsSync } from "node:fs";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { diskPressureOf, inodePressureOf } from "../../contract/metrics/disk-pressure.ts";
import type { DiskSpace } from "../../contract/metrics/disk-space.ts";
import { diskSpace } from "../../contract/metrics/machine.ts";
import { errorMessage, hasCode } from "../../kernel/errors.ts";
import { type Daemon, severityFor } from "./daemon.ts";
import { type Finding, finding, needsRoot } from "./finding.ts";
import * as limits from "./limits.ts";

/** Linux's O_TMPFILE, which Node does not define. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;
const SAMPLE = Buffer.alloc(4_096, 1);

/** @param subject the directory or the machine */
export function checkFreeSpace(subject: string, space: DiskSpace): Finding {
  const { freeBytes, sizeBytes, inodes } = space;
  const gib = (bytes: number) => (bytes / 1024 ** 3).toFixed(1);
  const message = `${subject} has ${gib(freeBytes)} of ${gib(sizeBytes)} GiB free`;
  const pressure = diskPressureOf(space);
  if (pressure === "none") return finding("disk", "ok", message);
  const severity = pressure === "full" ? "failure" : "warning";
  if (inodes !== undefined && inodePressureOf(space) !== "none")
    return finding("disk", severity, `${message}, and only ${inodes.free} of ${inodes.total} inodes`, {
      fix: "Stop the tasks or remove the volumes that have many files, or enlarge the disk. du --inodes finds them.",
    });
  return finding("disk", severity, message, {
    fix: "Free space or enlarge the disk. See log-archive-bytes for a master and image-disk-headroom for an agent.",
  });
}

export function checkSyncTime(message: string, medianMs: number): Finding {
  if (medianMs < limits.SYNC_WARNING_MS) return finding("disk", "ok", message);
  return finding("disk", "warning", message, {
    fix: "Every commit waits for a sync. Move the master's data-dir to an SSD that tasks do not use.",
  });
}

export async function checkDisk(daemon: Daemon): Promise<readonly Finding[]> {
  if (daemon.dataDirectory === null) return [];
  const subject = `the disk of ${daemon.dataDirectory}`;
  const dir = nearestExisting(daemon.dataDirectory);
  const space = await diskSpace(dir);
  return [
    space === null
      ? finding("disk", "skipped", `${subject} did not report its free space in time`)
      : checkFreeSpace(subject, space),
    ...(daemon.kind === "master" ? [await checkSync(daemon, subject, dir)] : []),
  ];
}

async function checkSync(daemon: Daemon, subject: string, dir: string): Promise<Finding> {
  try {
    const medianMs = await Promise.race([
      measureSync(dir),
      sleep(limits.SYNC_TIMEOUT_MS, null, { ref: false }),
    ]);
    if (medianMs === null)
      return finding(
        "disk",
        severityFor(daemon),
        `${subject} did not complete a write within ${limits.SYNC_TIMEOUT_MS} ms`,
        {
          fix: "Check the kernel log for disk errors, and whether the file system is frozen.",
          commands: ["sudo dmesg --level=err,warn"],
        },
      );
    return checkSyncTime(`${subject} syncs in ${medianMs.toFixed(1)} ms (median)`, medianMs);
  } catch (error) {
    if (hasCode(error, "EACCES")) return needsRoot("disk", `measuring the sync time of ${dir}`);
    return finding("disk", severityFor(daemon), `cannot write to ${dir}: ${errorMessage(error)}`, {
      fix: "Put the master's data-dir on a writable disk with free space.",
    });
  }
}

/** Appends and syncs as the log does. Returns the median in milliseconds. */
async function measureSync(dir: string): Promise<number> {
  const file = await openUnnamed(dir);
  const samples: number[] = [];
  try {
    const deadline = performance.now() + limits.SYNC_SAMPLING_MS_MAX;
    while (samples.length < limits.SYNC_SAMPLES_MAX && performance.now() < deadline) {
      await file.write(SAMPLE);
      const start = performance.now();
      await file.datasync();
      samples.push(performance.now() - start);
    }
  } finally {
    await file.close();
  }
  return samples.sort((a, b) => a - b)[Math.floor(samples.length / 2)] ?? 0;
}

/** Opens a file without a name, so that nothing remains even if this process is killed. */
async function openUnnamed(dir: string): Promise<FileHandle> {
  try {
    return await open(dir, O_TMPFILE | constants.O_WRONLY, 0o600);
  } catch (error) {
    if (!hasCode(error, "ENOTSUP")) throw error;
  }
  const path = join(dir, `.tepui-doctor-${process.pid}`);
  const file = await open(path, "wx", 0o600);
  await unlink(path);
  return file;
}

export function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}
