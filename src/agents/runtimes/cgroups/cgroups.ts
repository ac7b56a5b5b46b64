// Creates and removes cgroups, lists their processes and reads their memory counters. Cgroups are passed as absolute
// directory paths, one per hierarchy.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { orElse, unless, unlessFailed } from "../../expected-errors.ts";
import { MOVE_PROCESSES_ROUNDS } from "../limits.ts";
import { type Controller, findHierarchies, type Hierarchy, parseCgroupMounts } from "./mounts.ts";
import type { Setting } from "./settings.ts";

const LINKS_OF_EMPTY_DIR = 2;

/** The host's hierarchies that have a supported controller; empty without cgroups. */
export async function detectHierarchies(): Promise<readonly Hierarchy[]> {
  const mountinfo = readText("/proc/self/mountinfo");
  const unified = new Map<string, string>();
  for (const { type, path } of parseCgroupMounts(mountinfo)) {
    if (type === "cgroup2") unified.set(path, readText(join(path, "cgroup.controllers")));
  }
  return findHierarchies(mountinfo, (mount) => unified.get(mount) ?? "");
}

/** The hierarchy's controllers that the cgroup can use. In cgroup v2, its parent decides. */
export function controllersIn({ version, controllers }: Hierarchy, dir: string): readonly Controller[] {
  if (version === 1) return controllers;
  const available = readText(join(dir, "cgroup.controllers")).trim().split(" ");
  return controllers.filter((name) => available.includes(name));
}

/** In cgroup v2, a child gets only the controllers enabled in its parent's cgroup.subtree_control. */
export function enableControllers({ version, controllers }: Hierarchy, dir: string): void {
  if (version === 1) return;
  const file = join(dir, "cgroup.subtree_control");
  const enabled = readText(file).trim().split(" ");
  const missing = controllers.filter((name) => !enabled.includes(name));
  if (missing.length > 0) writeFileSync(file, missing.map((name) => `+${name}`).join(" "));
}

/** Moves a cgroup's own processes to another cgroup, which it creates. Repeats, because they may fork meanwhile. */
export function moveProcesses(from: string, to: string): void {
  for (let round = 0; round < MOVE_PROCESSES_ROUNDS; round++) {
    const pids = ownPids(from);
    if (pids.length === 0) return;
    mkdirSync(to, { recursive: true });
    for (const pid of pids) unless(["ESRCH"], () => writeFileSync(join(to, "cgroup.procs"), `${pid}`));
  }
}

/** Writes synchronously, since writes to a new cgroup do not block. See `readText`. */
export function writeSettings(dir: string, settings: readonly Setting[]): void {
  for (const { file, value, optional } of settings) {
    try {
      writeFileSync(join(dir, file), value, { flag: "r+" });
    } catch (error) {
      if (!optional) throw error;
    }
  }
}

/** PIDs in the cgroups and their descendants. */
export async function cgroupPids(dirs: readonly string[]): Promise<readonly number[]> {
  return [...new Set(dirs.flatMap(withChildren).flatMap(ownPids))];
}

/** Skips processes outside this PID namespace, which are listed as 0. */
function ownPids(dir: string): readonly number[] {
  const lines = readText(join(dir, "cgroup.procs")).split("\n");
  return lines.map(Number).filter((pid) => pid > 0);
}

/** The number of OOM kills in the cgroups; 0 if the kernel does not report it. */
export function outOfMemoryKills(dirs: readonly string[]): number {
  let kills = 0;
  for (const dir of dirs) {
    for (const file of ["memory.events", "memory.oom_control"].map((name) => join(dir, name))) {
      // Most cgroups have neither file, and an existence check is cheaper than an exception.
      const match = existsSync(file) ? /^oom_kill (\d+)$/m.exec(readText(file)) : null;
      kills += match === null ? 0 : Number(match[1]);
    }
  }
  return kills;
}

/** The kernel keeps the peak until the cgroup is removed, so it needs no sampling and outlasts the agent. */
export function peakMemoryIn(dirs: readonly string[]): { readonly peakMemoryBytes?: number } {
  const file = dirs
    .flatMap((dir) => [`${dir}/memory.peak`, `${dir}/memory.max_usage_in_bytes`])
    .find(existsSync);
  const peakMemoryBytes = file === undefined ? 0 : Number(readText(file));
  return peakMemoryBytes > 0 ? { peakMemoryBytes } : {};
}

/**
 * Removes the empty cgroups.
 * @returns the rest, which may have processes or child cgroups
 */
export function removeEmptyCgroups(dirs: readonly string[]): readonly string[] {
  return dirs.filter((dir) => {
    try {
      rmdirSync(dir);
      return false;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code !== "ENOENT";
    }
  });
}

/** Removes the cgroups and their descendants. Idempotent. Rejects with EBUSY if one still has a process. */
export async function removeCgroups(dirs: readonly string[]): Promise<void> {
  for (const dir of dirs) {
    for (const path of withChildren(dir).reverse()) await rmdir(path).catch(orElse(undefined, "ENOENT"));
  }
}

/** The directory and all its descendants, parents first. */
function withChildren(dir: string): string[] {
  const entries = dirsIn(dir).map((name) => join(dir, name));
  return [dir, ...entries.flatMap(withChildren)];
}

export function dirsIn(dir: string): readonly string[] {
  try {
    // The link count is 2 plus the number of subdirectories, which avoids listing dozens of files. Some file systems do
    // not track it.
    if (statSync(dir).nlink === LINKS_OF_EMPTY_DIR) return [];
    const entries = readdirSync(dir, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch {
    return [];
  }
}

/**
 * Removes the containers' parent cgroup if it is empty. Checks every hierarchy, because runc also creates it in unused
 * ones.
 */
export async function removeEmptyParents(parent: string): Promise<void> {
  for (const mount of parseCgroupMounts(readText("/proc/self/mountinfo"))) {
    const dir = join(mount.path, parent);
    await rmdir(dir).catch(() => undefined);
    await rmdir(dirname(dir)).catch(() => undefined);
  }
}

/** Synchronous: these files are in kernel memory, and an asynchronous read costs 20 times as much. */
export function readText(path: string): string {
  return unlessFailed(() => readFileSync(path, "utf8")) ?? "";
}
