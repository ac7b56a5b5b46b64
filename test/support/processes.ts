// Finds the processes that use a directory: masters and agents have it in their arguments, and tasks run in it.
import { existsSync } from "node:fs";
import { readdir, readFile, readlink } from "node:fs/promises";

/** Returns the pid and command line of each process, except this process and zombies. */
export async function processesOf(dir: string): Promise<readonly string[]> {
  const ids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const found = await Promise.all(ids.map((id) => describeIfUsing(id, dir)));
  return found.filter((commandLine) => commandLine !== undefined);
}

async function describeIfUsing(id: string, dir: string): Promise<string | undefined> {
  try {
    const commandLine = (await readFile(`/proc/${id}/cmdline`, "utf8")).replaceAll("\0", " ").trim();
    const cwd = await readlink(`/proc/${id}/cwd`);
    return commandLine.includes(dir) || cwd.startsWith(dir) ? `${id} ${commandLine}` : undefined;
  } catch {
    // The process has exited, or is a kernel thread.
    return undefined;
  }
}

/** There, an OOM kill ends one process instead of its whole container. */
export const HAS_MEMORY_CGROUP_V1 = existsSync("/sys/fs/cgroup/memory/memory.oom_control");
