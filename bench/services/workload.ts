// The workload that both Tepui and Kubernetes deploy, and waiting for its result.
import { setTimeout as sleep } from "node:timers/promises";

export const INSTANCES_PER_SERVICE = 10;
export const INSTANCES_PER_AGENT = 100;
export const INSTANCE_CPUS = 0.1;
export const INSTANCE_MEMORY_MB = 32;

const TIMEOUT_MS = 300_000;

/** From the first request until the last instance. */
export interface Rollout {
  readonly seconds: number;
  /** Of the whole control plane. */
  readonly cpuSeconds: number;
}

export function namesOf(prefix: string, count: number): readonly string[] {
  return Array.from({ length: Math.ceil(count) }, (_, i) => `${prefix}-${i}`);
}

export async function until(
  label: string,
  condition: () => boolean | Promise<boolean>,
  pollMs = 10,
): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await condition())) {
    if (performance.now() > deadline)
      throw new Error(`timed out after ${TIMEOUT_MS} ms waiting for ${label}`);
    await sleep(pollMs);
  }
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1_000;
}
