import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { lockAny } from "../support/locks.ts";
import { CONCURRENT_FILES, runsKubernetes } from "./workers.ts";

/** So many files run however busy the machine is. */
const SLOTS = Math.max(1, CONCURRENT_FILES - 1);
const IDLE_CORES_MIN = 0.4;
const IDLE_WINDOW_MS = 4_000;

/** The file holds its slot until its process exits. */
function waitForSlot(kind: string): Promise<unknown> {
  return lockAny(Array.from({ length: SLOTS }, (_, slot) => `${process.ppid}-${kind}-${slot}`));
}

async function hasIdleCpu(): Promise<boolean> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await sleep(IDLE_WINDOW_MS);
  return idleMs() - before >= IDLE_CORES_MIN * IDLE_WINDOW_MS;
}

if (runsKubernetes(expect.getState().testPath ?? "")) await waitForSlot("kubernetes");
// A file that starts without a slot still takes the next free one, so that its successor needs idle CPU time again.
const slot = waitForSlot("any");
while (!(await Promise.race([slot, hasIdleCpu()])));
