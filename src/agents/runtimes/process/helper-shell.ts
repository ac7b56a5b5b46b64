// A long-lived helper shell that starts programs for the agent and exits with it. Spawning directly forks the agent and
// blocks its event loop until exec, which takes longer for a large agent on a busy host. Forking the small shell costs
// a fraction of that.
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { RuntimeFailure } from "../../runtime.ts";
import { SHIM_STATUS_FD } from "./shim-script.ts";

export interface HelperShell {
  readonly process: ChildProcess;
  readonly input: Writable;
  /** The messages that the shell and its children write to SHIM_STATUS_FD. */
  readonly status: Readable;
}

/**
 * @param onLine called for each status line
 * @param command another interpreter, with its arguments
 */
export function openShell(
  onLine: (line: string) => void,
  command: readonly string[] = ["/bin/sh", "-s"],
): HelperShell {
  const [program = "", ...args] = command;
  const child = spawn(program, args, {
    cwd: "/",
    detached: true,
    env: {},
    stdio: ["pipe", "ignore", "ignore", "pipe"],
  });
  child.on("error", () => undefined);
  const input = child.stdin;
  // Node creates no streams if the agent has run out of file descriptors.
  if (input == null) throw new RuntimeFailure("launch-failed", "the agent has too many open files");
  input.on("error", () => undefined);
  const status = child.stdio[SHIM_STATUS_FD] as Readable;
  createInterface({ input: status }).on("line", onLine);
  return { process: child, input, status };
}
