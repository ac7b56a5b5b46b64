// What the comparison needs from Tepui and from Nomad.
import { setTimeout as sleep } from "node:timers/promises";
import type { MachineUsage } from "../arrays/machine.ts";

/** Both sides run as this user, so neither can create a cgroup or change a setting of the machine. */
export const NOBODY = 65_534;
export const SERVERS = 3;
export const TASK_COMMAND = "exec sleep 1000";

const POLL_MS = 100;
const TIMEOUT_MS = 180_000;

/** Three servers that have elected a leader. */
export interface Side {
  readonly pids: readonly number[];
  /** Starts an agent, waits until it is ready, and measures from submitting the tasks until all run. */
  runTasks(count: number): Promise<MachineUsage>;
}

export async function waitUntil(what: string, isDone: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await isDone())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await sleep(POLL_MS);
  }
}

/** Returns null while the server is unavailable. */
export async function getJson<Body>(url: string): Promise<Body | null> {
  const response = await fetch(url).catch(() => null);
  const text = await response?.text();
  return response?.ok === true ? (JSON.parse(text ?? "") as Body) : null;
}
