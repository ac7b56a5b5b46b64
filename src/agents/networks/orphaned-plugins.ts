// CNI plugins keep running when their agent is killed. They must exit before their changes can be rolled back.
import { readdir, readFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { ORPHANED_PLUGINS_MS_MAX, ORPHANED_PLUGINS_POLL_MS } from "./limits.ts";

/**
 * Environment variable that marks this agent's network commands and their children. Its value is the networks
 * directory.
 */
export const MARKER_VARIABLE = "TEPUI_NETWORKS";

/** Waits for orphaned plugins to exit and kills them after a timeout. Call it before this process starts any plugin. */
export async function stopOrphanedPlugins(marker: string): Promise<void> {
  const deadline = performance.now() + ORPHANED_PLUGINS_MS_MAX;
  for (;;) {
    const orphans = await findMarkedProcesses(marker);
    if (orphans.length === 0) return;
    if (performance.now() > deadline) for (const pid of orphans) process.kill(pid, "SIGKILL");
    await pause(ORPHANED_PLUGINS_POLL_MS);
  }
}

async function findMarkedProcesses(marker: string): Promise<readonly number[]> {
  const variable = `${MARKER_VARIABLE}=${marker}`;
  const pids = (await readdir("/proc"))
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid !== process.pid);
  const found = await Promise.all(
    pids.map(async (pid) => {
      // Exited processes and zombies have no environment.
      const environment = await readFile(`/proc/${pid}/environ`, "utf8").catch(() => "");
      return environment.split("\0").includes(variable) ? [pid] : [];
    }),
  );
  return found.flat();
}
