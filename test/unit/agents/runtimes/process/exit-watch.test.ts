// How often running tasks are inspected. Each inspection reads several files, and there can be thousands of tasks.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  type ExitWatch,
  type WatchedTask,
  watchExit,
} from "../../../../../src/agents/runtimes/process/exit-watch.ts";
import { VirtualClock } from "../../rig/virtual-clock.ts";

const HOUR_MS = 3_600_000;
let dir: string;
let clock: VirtualClock;
let watch: ExitWatch;
let inspections: number;
let state: Awaited<ReturnType<WatchedTask["inspect"]>>;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "exit-watch-"));
  clock = new VirtualClock();
  [inspections, state] = [0, "with-shim"];
});
afterEach(async () => {
  watch.stop();
  await rm(dir, { recursive: true });
});

function startWatch(hasShim: WatchedTask["hasShim"]): void {
  const inspect = async () => {
    inspections += 1;
    return state;
  };
  const onError = (error: unknown) => expect.unreachable(String(error));
  watch = watchExit({ dir, inspect, hasShim, onError }, clock);
}

test("does not poll a task whose exit will be reported", async () => {
  startWatch(null);
  await clock.advance(HOUR_MS);
  expect(inspections).toBe(1);
  state = "ended";
  await writeFile(join(dir, "exit"), "0\n");
  await expect.poll(() => inspections).toBe(2);
  watch.inspect();
  expect(inspections).toBe(2);
});

test("inspects a recovered task when its shim exits, and once a minute in case the PID was reused", async () => {
  let shimExists = true;
  startWatch(() => shimExists);
  await clock.advance(HOUR_MS);
  expect(inspections).toBeLessThanOrEqual(61);
  expect(inspections).toBeGreaterThan(50);
  const before = inspections;
  shimExists = false;
  state = "ended";
  await clock.advance(1_000);
  expect(inspections).toBe(before + 1);
});

test("polls a task without a shim continuously", async () => {
  state = "without-shim";
  startWatch(null);
  await clock.advance(10_000);
  expect(inspections).toBe(11);
});
