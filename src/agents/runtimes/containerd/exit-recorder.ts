// Records the exit codes of containers that exit while the agent is down. Since 1.7, containerd removes the shims of
// stopped containers when it starts, which loses their exit status. A small shell waits for EOF on its stdin, which
// means that the agent has exited, and then execs a program that polls the shims until an agent is back. If the shell
// reads a line instead, it exits.
import { spawn } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Subtree } from "../cgroups/agent-cgroups.ts";
import { type ProcessIdentity, readStat } from "../proc.ts";
import { replaceUnlessFull } from "../state-file.ts";

/** Absolute, also in a packaged installation. */
const PROGRAM = new URL("./keep-exits.ts", import.meta.url);
const SCRIPT = 'read -r _ && exit; exec "$@"';
/** The file in the state directory that identifies the agent process currently watching for exits. */
export const AGENT_FILE = "agent";

export interface ExitRecorder {
  /**
   * Call when the agent stops watching for exits.
   * @param isNeeded whether any container is still running
   */
  takeOver(isNeeded: boolean): Promise<void>;
}

/**
 * Call once the agent is watching for exits. Any previous recorder then exits.
 * @param directory absolute path of the state directory
 * @param cgroups where the recorder looks for OOM kills
 */
export async function startExitRecorder(
  directory: string,
  cgroups: Subtree | undefined,
): Promise<ExitRecorder> {
  const path = join(directory, AGENT_FILE);
  const stat = await readStat(process.pid);
  const agent: ProcessIdentity = { pid: process.pid, startTicks: stat?.startTicks ?? "" };
  // Without the file, the previous recorder runs until its containers have exited, which is harmless.
  await replaceUnlessFull(path, JSON.stringify(agent));
  const cgroupArgs = cgroups === undefined ? [] : [cgroups.mount, cgroups.parent];
  const argv = [process.execPath, fileURLToPath(PROGRAM), directory, ...cgroupArgs];
  const recorder = spawn("/bin/sh", ["-c", SCRIPT, "tepui-exits", ...argv], {
    cwd: "/",
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  recorder.on("error", () => undefined);
  recorder.stdin.on("error", () => undefined);
  recorder.unref();
  return {
    async takeOver(isNeeded) {
      await rm(path, { force: true });
      recorder.stdin.end(isNeeded ? "" : "\n");
    },
  };
}
