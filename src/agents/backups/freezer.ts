// Freezes containers through their cgroups. A watchdog process thaws them if the agent dies, and a file lets the next
// agent process thaw them if the watchdog died too.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { orElse } from "../expected-errors.ts";
import { cgroupPids } from "../runtimes/cgroups/cgroups.ts";
import { cgroupsOf, textOf } from "../runtimes/cgroups/statistics.ts";
import { TASK_CGROUP_DEPTH_MAX } from "./limits.ts";

/** Reads a line from the agent, which it does not get if the agent dies. */
const WATCHDOG = readFileSync(new URL("./thaw-watchdog.sh", import.meta.url), "utf8");

const isV1 = (file: string) => file.endsWith("/freezer.state");
const thawedValue = (file: string) => (isV1(file) ? "THAWED" : "0");

/** Returns the file that freezes the container, or undefined if it has no such cgroup. */
export async function findFreezer({ containerId, pid }: ContainerRecord): Promise<string | undefined> {
  return freezerIn(await cgroupsOf(containerId, pid));
}

/** Returns the file that freezes the cgroup of this name below the container's, or undefined if it has no processes. */
export async function findNestedFreezer(
  { containerId, pid }: ContainerRecord,
  name: string,
): Promise<string | undefined> {
  // On cgroup v1, only the nested containers are in the freezer's hierarchy, so one of their processes leads there.
  const cgroups = await cgroupsOf(containerId, pid);
  const root = cgroups.get("pids") ?? cgroups.get("");
  const dir = root === undefined ? undefined : await findBelow(root, name);
  const [member] = dir === undefined ? [] : await cgroupPids([dir]);
  return member === undefined ? undefined : freezerIn(await cgroupsOf(name, member));
}

async function findBelow(root: string, name: string): Promise<string | undefined> {
  let level = [root];
  for (let depth = 0; depth < TASK_CGROUP_DEPTH_MAX; depth++) {
    const entries = await Promise.all(
      level.map((dir) => readdir(dir, { withFileTypes: true }).catch(() => [])),
    );
    level = entries.flat().flatMap((each) => (each.isDirectory() ? join(each.parentPath, each.name) : []));
    const found = level.find((dir) => basename(dir) === name);
    if (found !== undefined) return found;
  }
  return undefined;
}

function freezerIn(cgroups: ReadonlyMap<string, string>): string | undefined {
  const [v1, v2] = [cgroups.get("freezer"), cgroups.get("")];
  return v1 === undefined ? v2 && join(v2, "cgroup.freeze") : join(v1, "freezer.state");
}

export async function isFrozen(file: string): Promise<boolean> {
  return /^(FROZEN|frozen 1)$/m.test(await textOf(isV1(file) ? file : join(dirname(file), "cgroup.events")));
}

/**
 * Freezes the cgroups during `work`. One that a user has paused stays paused.
 * @param journal the file for `thawJournal`
 */
export async function whileFrozen<Result>(
  freezers: readonly string[],
  journal: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const files: string[] = [];
  for (const file of freezers) if ((await textOf(file)).trim() === thawedValue(file)) files.push(file);
  if (files.length === 0) return await work();
  await writeFile(journal, files.join("\n"));
  const watchdog = spawn("/bin/sh", ["-c", WATCHDOG, "tepui-thaw", ...files], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  watchdog.stdin.on("error", () => undefined);
  let isThawed = false;
  try {
    await once(watchdog, "spawn");
    try {
      for (const file of files) await writeFile(file, isV1(file) ? "FROZEN" : "1");
      return await work();
    } finally {
      await thaw(files);
      isThawed = true;
    }
  } finally {
    watchdog.stdin.end(isThawed ? "\n" : "");
    await rm(journal, { force: true });
  }
}

export async function thawJournal(journal: string): Promise<void> {
  await thaw((await readFile(journal, "utf8")).split("\n").filter(Boolean));
  await rm(journal);
}

/** A cgroup is gone once its container has ended. */
async function thaw(files: readonly string[]): Promise<void> {
  const thawOne = (file: string) =>
    writeFile(file, thawedValue(file), { flag: "r+" }).catch(orElse(undefined, "ENOENT", "ENODEV"));
  await Promise.all(files.map(thawOne));
}
