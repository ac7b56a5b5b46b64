// Runs one lab: starts it, injects the faults, stops it, runs the checks, and always cleans up.

import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Capabilities } from "./capabilities.ts";
import { checkAll, type Findings } from "./checks.ts";
import { tryRun } from "./commands.ts";
import type { Fault } from "./faults.ts";
import { startLab } from "./lab.ts";
import { removeLeftovers, removeOwn } from "./leftovers.ts";

export interface ChaosOptions {
  readonly seed: number;
  readonly capabilities: Capabilities;
  /** Injected one at a time, in order. */
  readonly faults: Iterable<Fault>;
  /** Called with the name and duration of each step. */
  readonly onStep: (line: string) => void;
}

/**
 * With TEPUI_TEST_KEEP=1, a failed run keeps a copy of the lab's directory.
 * @throws Error if a fault or check fails
 */
export async function runChaos({ seed, capabilities, faults, onStep }: ChaosOptions): Promise<Findings> {
  const step = async <Value>(name: string, action: () => Promise<Value>): Promise<Value> => {
    const started = performance.now();
    const value = await action();
    onStep(`${((performance.now() - started) / 1000).toFixed(1).padStart(6)} s  ${name}`);
    return value;
  };
  let dir: string | null = null;
  await removeLeftovers();
  try {
    const lab = await step("start", () => startLab(seed, capabilities));
    dir = lab.dir;
    for (const fault of faults) await step(fault.name, () => fault.run(lab));
    const reports = await step("finish", () => lab.finish());
    await step("stop", async () => {
      await lab.allCaughtUp();
      await lab.stop();
    });
    return await step("checks", () => checkAll(lab.dir, reports.clients, reports.job));
  } catch (error) {
    if (dir !== null && process.env.TEPUI_TEST_KEEP === "1") await keep(dir);
    throw error;
  } finally {
    await removeOwn();
  }
}

/** Copies the logs and data directories before the lab is removed. Skips files that disappear during the copy. */
async function keep(dir: string): Promise<void> {
  const copy = dir.replace("tepui-lab-", "tepui-kept-");
  await mkdir(copy);
  for (const name of (await readdir(dir)).filter((each) => !each.endsWith(".ext4")))
    await tryRun("cp", ["--archive", join(dir, name), copy]);
  process.stderr.write(`A copy of the lab's directory is in ${copy}\n`);
}
