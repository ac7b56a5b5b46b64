// Runs before each file of the suites that need root, and delays it while the machine is busy. A cluster uses CPU time even
// while its test waits, so on a busy machine another one makes the whole run longer, until the tests time out.
import { createServer } from "node:net";
import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { isLargeFile } from "./sizes.ts";
import { CONCURRENT_FILES } from "./workers.ts";

/** So many files run however busy the machine is. */
const SLOTS = Math.max(1, CONCURRENT_FILES - 1);
const LARGE_SLOTS = Math.ceil(CONCURRENT_FILES / 3);
const IDLE_CORES_MIN = 0.4;
const IDLE_WINDOW_MS = 4_000;
const POLL_MS = 200;

/** A slot is an abstract socket, which the kernel releases when this file's process exits. */
async function takeSlot(kind: string, count: number): Promise<boolean> {
  for (let slot = 0; slot < count; slot++) {
    const isTaken = await new Promise((resolve) => {
      const server = createServer().once("error", () => resolve(false));
      server.listen(`\0tepui-tests-${process.ppid}-${kind}-${slot}`, () => resolve(true)).unref();
    });
    if (isTaken) return true;
  }
  return false;
}

async function waitForSlot(kind: string, count: number): Promise<true> {
  while (!(await takeSlot(kind, count))) await sleep(POLL_MS);
  return true;
}

async function hasIdleCpu(): Promise<boolean> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await sleep(IDLE_WINDOW_MS);
  return idleMs() - before >= IDLE_CORES_MIN * IDLE_WINDOW_MS;
}

if (isLargeFile(expect.getState().testPath ?? "")) await waitForSlot("large", LARGE_SLOTS);
// A file that starts without a slot still takes the next free one, so that its successor needs idle CPU time again.
const slot = waitForSlot("any", SLOTS);
while (!(await Promise.race([slot, hasIdleCpu()])));
