// How often running tasks are inspected. Each inspection reads several files, and there can be thousands of tasks.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  type ExitWatch,
  type Watched,
  watchExit,
} from "../../../../src/agents/runtimes/process/exit-watch.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

const HOUR_MS = 3_600_000;
let folder: string;
let clock: VirtualClock;
let watch: ExitWatch;
let looks: number;
let sight: Awaited<ReturnType<Watched["look"]>>;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "exit-watch-"));
  clock = new VirtualClock();
  [looks, sight] = [0, "with-shim"];
});
afterEach(async () => {
  watch.stop();
  await rm(folder, { recursive: true });
});

function begin(hasShim: Watched["hasShim"]): void {
  const look = async () => {
    looks += 1;
    return sight;
  };
  const onError = (error: unknown) => expect.unreachable(String(error));
  watch = watchExit({ folder, look, hasShim, onError }, clock);
}

test("does not poll a task whose exit will be reported", async () => {
  begin(null);
  await clock.advance(HOUR_MS);
  expect(looks).toBe(1);
  sight = "ended";
  await writeFile(join(folder, "exit"), "0\n");
  await expect.poll(() => looks).toBe(2);
  watch.look();
  expect(looks).toBe(2);
});

test("inspects a recovered task when its shim exits, and once a minute in case the PID was reused", async () => {
  let there = true;
  begin(() => there);
  await clock.advance(HOUR_MS);
  expect(looks).toBeLessThanOrEqual(61);
  expect(looks).toBeGreaterThan(50);
  const before = looks;
  there = false;
  sight = "ended";
  await clock.advance(1_000);
  expect(looks).toBe(before + 1);
});

test("polls a task without a shim continuously", async () => {
  sight = "without-shim";
  begin(null);
  await clock.advance(10_000);
  expect(looks).toBe(11);
});
