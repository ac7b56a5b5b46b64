// What the benchmark asks of each client, and how it times one attempt of all of them.
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../src/kernel/errors.ts";
import type { Machine } from "../../test/machines/machine.ts";

const RETRY_MS = 100;
/** A client that has not succeeded by then fails the benchmark. */
const GIVE_UP_MS = 180_000;

/** The labels of the tables' rows. */
export const PROBES = {
  write: "Store write",
  watch: "Watch",
  read: "CLI read",
  "etcd-write": "etcd: write",
  "etcd-watch": "etcd: watch",
  "etcd-read": "etcd: CLI read",
  service: "Scaled service",
  job: "Job",
  docker: "`docker run`",
  kubernetes: "Kubernetes write",
} as const;

export type Probe = keyof typeof PROBES;
/** Each resolves when its request has succeeded. */
export type Requests = Partial<Record<Probe, () => Promise<unknown>>>;
/** Seconds. Infinite for a request that did not succeed within the limit. */
export type Times = Partial<Record<Probe, number>>;

export interface Client {
  /** Undoes the previous requests, and prepares new ones for a cluster whose leader is on this machine. */
  prepare(leader: Machine): Promise<Requests>;
}

/** Repeats a command that fails, as its user would. */
export async function untilSuccess(command: () => Promise<unknown>): Promise<void> {
  const errors = new Set<string>();
  for (;;) {
    try {
      await command();
      return;
    } catch (error) {
      const message = errorMessage(error).trim().replaceAll("\n", " | ");
      if (!errors.has(message)) console.error(`    retrying after: ${message}`);
      errors.add(message);
      await sleep(RETRY_MS);
    }
  }
}

/** Starts all requests at once. @param startMs the time from which they count */
export async function timeRequests(requests: Requests, startMs: number): Promise<Times> {
  const timed = Object.entries(requests).map(async ([probe, request]) => {
    const timeout = sleep(GIVE_UP_MS, undefined, { ref: false }).then(() => {
      throw new Error(`${probe} has not succeeded after ${GIVE_UP_MS} ms`);
    });
    await Promise.race([request(), timeout]);
    return [probe, (performance.now() - startMs) / 1_000] as const;
  });
  return Object.fromEntries(await Promise.all(timed));
}
