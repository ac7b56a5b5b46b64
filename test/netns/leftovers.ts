// Cleans up the processes, mounts, namespaces and directories of labs. Their names contain the pid of the process that
// created them.
import { readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run, tryRun } from "./commands.ts";

const NAME = /^tepui-(?:lab|try)-(\d+)/;
/** The polling interval while killed processes exit. */
const POLL_MS = 100;
const POLLS_MAX = 50;

/** Returns the name prefix for this process's lab. */
export function labName(): string {
  return `tepui-lab-${process.pid}`;
}

/** Removes the labs of dead processes and returns the removed names. */
export async function removeLeftovers(): Promise<readonly string[]> {
  return removeLabs((pid) => !isAlive(pid));
}

/** Removes this process's lab, in any state. */
export async function removeOwn(): Promise<readonly string[]> {
  return removeLabs((pid) => pid === process.pid);
}

async function removeLabs(chosen: (pid: number) => boolean): Promise<readonly string[]> {
  const isChosen = (name: string) => {
    const pid = NAME.exec(name)?.[1];
    return pid !== undefined && chosen(Number(pid));
  };
  const namespaces = (await entriesOf("/run/netns")).filter(isChosen);
  const mounts = await mountsWhere(isChosen);
  for (const path of mounts) await tryRun("fsfreeze", ["--unfreeze", path]);
  for (const name of namespaces) await killProcessesIn(name);
  for (const path of mounts) await tryRun("umount", ["--lazy", path]);
  for (const name of namespaces) await tryRun("ip", ["netns", "del", name]);
  const dirs = (await entriesOf(tmpdir())).filter(isChosen);
  for (const name of dirs) await rm(join(tmpdir(), name), { recursive: true, force: true });
  return [...namespaces, ...mounts, ...dirs];
}

async function killProcessesIn(namespace: string): Promise<void> {
  for (let i = 0; i < POLLS_MAX; i++) {
    const pids = (await run("ip", ["netns", "pids", namespace]).catch(() => "")).split("\n").filter(Boolean);
    if (pids.length === 0) return;
    for (const pid of pids) kill(Number(pid));
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

/** Returns the mount points that have a matching path component, innermost first. */
async function mountsWhere(isChosen: (name: string) => boolean): Promise<readonly string[]> {
  const lines = (await readFile("/proc/self/mounts", "utf8")).split("\n");
  const paths = lines.map((line) => line.split(" ")[1] ?? "");
  return paths.filter((path) => path.split("/").some(isChosen)).reverse();
}

async function entriesOf(dir: string): Promise<readonly string[]> {
  return readdir(dir).catch(() => []);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
