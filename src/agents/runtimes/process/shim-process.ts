// Starts a shim and waits until its command is about to run. A shim with a terminal or attached streams is a direct
// child of the agent. All others are started by the ShimLauncher.

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, fchownSync, openSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import type { Clock } from "../../../kernel/ports.ts";
import { APPEND_FLAGS } from "../../fetcher/sandbox-files.ts";
import { RuntimeFailure, type TerminalSize } from "../../runtime.ts";
import { sharedPathOf, sharesDescriptors } from "../../sandboxes/untrusted-path.ts";
import type { Account } from "../accounts.ts";
import { SHIM_START_TIMEOUT_MS } from "../limits.ts";
import type { SpawnThrottle } from "../spawn-throttle.ts";
import type { TerminalFiles } from "../terminals.ts";
import type { ShimLaunch, ShimLauncher } from "./shim-launcher.ts";
import { quote, SHIM_STATUS_FD } from "./shim-script.ts";

export interface ShimStart extends ShimLaunch {
  /** Owner of the output files. */
  readonly owner: Account | undefined;
  /** Attaches the streams to the agent instead of the sandbox files. */
  readonly io?: { readonly terminal: TerminalSize | null; onSpawned(child: ChildProcess): void };
  /** Runs the command in a terminal whose output goes to the sandbox files. */
  readonly terminal?: TerminalFiles;
}

export interface LaunchContext {
  readonly clock: Clock;
  readonly spawnThrottle: SpawnThrottle;
  readonly shimLauncher: ShimLauncher;
}

/**
 * Resolves when the command is about to run. Rejects with a RuntimeFailure if the shim exits first.
 * @returns the shim if it is a child of the agent; it is detached and does not keep the event loop alive
 */
export async function startShim(start: ShimStart, context: LaunchContext): Promise<ChildProcess | undefined> {
  const { clock, spawnThrottle, shimLauncher } = context;
  if (start.io !== undefined) return await startAttached(start, start.io, clock, spawnThrottle);
  const output = openOutput(start);
  const { terminal } = start;
  try {
    if (terminal === undefined) {
      const paths = output.map((fd) => sharedPathOf({ fd }));
      await shimLauncher.launch(sharesDescriptors() ? { ...start, output: paths } : start);
      return undefined;
    }
    await spawnThrottle.pass();
    const child = spawn("/bin/sh", inTerminal(start.script, terminal), {
      cwd: start.sandbox,
      detached: true,
      env: TERMINAL_ENVIRONMENT,
      stdio: ["ignore", ...output, "pipe"],
    });
    await ready(child, clock);
    child.unref();
    return child;
  } finally {
    for (const file of output) closeSync(file);
  }
}

/** Node cannot create pseudoterminals. script(1) creates one and copies between it and its own streams. */
const scriptArgs = (script: string) => ["-qfec", `/bin/sh ${quote(script)}`, "/dev/null"];
const TERMINAL_ENVIRONMENT = { PATH: process.env.PATH, SHELL: "/bin/sh" };

/** The input FIFO is opened read-write, so that it does not reach EOF when the last client detaches. */
function inTerminal(script: string, { inputFifo, flushed }: TerminalFiles): readonly string[] {
  return [
    "-c",
    'shown=$1; keyboard=$2; shift 2; script "$@" <>"$keyboard"; : 2>/dev/null >"$shown"',
    "sh",
    flushed,
    inputFifo,
    ...scriptArgs(script),
  ];
}

async function startAttached(
  { script, sandbox }: ShimStart,
  { terminal, onSpawned }: NonNullable<ShimStart["io"]>,
  clock: Clock,
  spawnThrottle: SpawnThrottle,
): Promise<ChildProcess> {
  const [program, args] = terminal === null ? ["/bin/sh", [script]] : ["script", scriptArgs(script)];
  await spawnThrottle.pass();
  const env = terminal === null ? {} : TERMINAL_ENVIRONMENT;
  const child = spawn(program, args, {
    cwd: sandbox,
    detached: true,
    env,
    stdio: ["pipe", "pipe", "pipe", "pipe"],
  });
  onSpawned(child);
  await ready(child, clock);
  return child;
}

function openOutput(start: ShimStart): [number, number] {
  const stdout = openAppending(join(start.sandbox, "stdout"), start.owner);
  try {
    return [stdout, openAppending(join(start.sandbox, "stderr"), start.owner)];
  } catch (error) {
    closeSync(stdout);
    throw error;
  }
}

function openAppending(path: string, owner: Account | undefined): number {
  try {
    const file = openSync(path, APPEND_FLAGS, 0o644);
    if (owner !== undefined) fchownSync(file, owner.uid, owner.gid);
    return file;
  } catch (error) {
    throw new RuntimeFailure("launch-failed", `cannot write ${path}: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

function ready(child: ChildProcess, clock: Clock): Promise<void> {
  return new Promise((resolve, reject) => {
    const pipe = child.stdio[SHIM_STATUS_FD] as Readable | undefined;
    const timer = clock.after(SHIM_START_TIMEOUT_MS, () => {
      child.kill("SIGKILL");
      fail("it did not start in time");
    });
    const fail = (reason: string) => {
      timer.cancel();
      pipe?.destroy();
      reject(new RuntimeFailure("launch-failed", `the task's shim failed: ${reason}`));
    };
    child.once("error", (error) => fail(error.message));
    // Not "exit", which can fire while the ready message of a short command is still in the pipe.
    child.once("close", (code, signal) => fail(`it exited with ${signal ?? code}, see the task's stderr`));
    pipe?.once("data", () => {
      timer.cancel();
      pipe.destroy();
      resolve();
    });
  });
}
