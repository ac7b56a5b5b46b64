// Starts a companion: a process that serves application traffic for a daemon, and outlives it. A daemon of one release
// sends a `Launch` to the companion of another, which then starts its own successor, so these types must stay compatible.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Address } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { COMPANION_START_TIMEOUT_MS } from "./limits.ts";

/** A companion without a daemon exits when this file is removed. */
export const CONTROL_SOCKET = "control.sock";

export interface Launch {
  readonly command: readonly [string, ...string[]];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** A companion that was started with another digest is replaced. */
  readonly digest: string;
  readonly settings: unknown;
  /** The daemon's own TCP port, which it opens only after it has attached. */
  readonly daemonAddress: Address;
}

export type CompanionMethods = {
  /** After `replaced`, the daemon connects again and reaches the successor. */
  attach(launch: Launch): Promise<"attached" | "replaced">;
};

export type DaemonMethods = {
  log(entry: { level: keyof Logger; event: string; fields: Parameters<Logger["info"]>[1] }): void;
};

/** Unlike the real path, this one always fits into a socket address. */
export function controlSocketIn(directoryDescriptor: number): string {
  return `/proc/self/fd/${directoryDescriptor}/${CONTROL_SOCKET}`;
}

/** Resolves when the new process listens on the control socket. */
export async function launchCompanion({
  command: [program, ...args],
  cwd,
  env,
}: Launch): Promise<ChildProcess> {
  // With the daemon's output, it would keep a pipe open after the daemon's exit.
  const child = spawn(program, args, {
    cwd,
    env,
    detached: true,
    stdio: ["ignore", "ignore", "ignore", "ipc"],
  });
  const timer = setTimeout(() => child.kill("SIGKILL"), COMPANION_START_TIMEOUT_MS);
  const exited = once(child, "exit").then(([code, signal]) => [
    { error: `it exited with ${signal ?? code}` },
  ]);
  const [{ error }] = await Promise.race([once(child, "message"), exited]).finally(() => clearTimeout(timer));
  if (error !== undefined) throw new Error(`the companion process did not start: ${error}`);
  child.on("error", () => undefined).unref();
  return child;
}
