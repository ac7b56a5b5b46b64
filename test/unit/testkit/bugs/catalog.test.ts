// The default options find each classic scheduler bug, and the correct scheduler passes.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { simulate } from "../../../../src/testkit/index.ts";
import { scenario } from "./scenario.ts";
import { BUGS } from "./work-queue.ts";

/** About a minute of CPU time. */
const SEEDS = 150;
const TIMEOUT_MS = 300_000;
const logDir = await mkdtemp(join(tmpdir(), "tepui-catalog-"));
afterAll(() => rm(logDir, { recursive: true }));

test.each(BUGS)(
  "finds a scheduler that %s",
  async (bug) => {
    const options = { logDir, shrinkFor: 0, quiet: true };
    const message = await simulate({ ...options, seeds: SEEDS }, scenario(bug)).then(() => "", String);
    const [, seed = ""] = /simulation: seed "(\d+)", \d+ fault/.exec(message) ?? [];
    expect(seed, message).not.toBe("");
    await simulate({ ...options, seed }, scenario());
    await simulate({ ...options, seed }, scenario(bug, []));
  },
  TIMEOUT_MS,
);

test(
  "the correct scheduler passes each seed once, on all cores",
  async () => {
    const report = await simulate({ seeds: 20, quiet: true }, new URL("./scenario.ts", import.meta.url));
    const alone = await simulate({ seed: 20, quiet: true }, scenario());
    expect([...new Set(report.faults.map(({ seed }) => Number(seed)))]).toEqual(
      Array.from({ length: 20 }, (_, i) => i + 1),
    );
    expect(report.faults.filter(({ seed }) => seed === "20")).toEqual(alone.faults);
    expect(report.hash).toBe(alone.hash);
  },
  TIMEOUT_MS,
);

test(
  "all cores report the seed that one core reports",
  async () => {
    const bug = "kills before it saves";
    const options = { logDir, shrinkFor: 0, seeds: SEEDS };
    const module = new URL(`./scenario.ts?${new URLSearchParams({ bug })}`, import.meta.url);
    const alone = await simulate(options, scenario(bug)).then(
      () => "it passed",
      ({ message }) => message,
    );
    await expect(simulate(options, module)).rejects.toThrow(alone);
  },
  TIMEOUT_MS,
);
