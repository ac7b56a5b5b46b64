// A master reports its earlier fatal errors after a restart.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { FAILURES_FILE, openFailureCounts, recordFailure } from "../../../src/host/daemons/failure-counts.ts";

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-failures-"));
});
afterEach(() => rm(dir, { recursive: true }));

test("counts failures by cause in a file of fixed size", async () => {
  expect(openFailureCounts(dir)).toEqual({ disk: 0, diverged: 0, bug: 0 });
  const { length } = await readFile(join(dir, FAILURES_FILE));
  for (const cause of ["disk", "disk", "bug"] as const) recordFailure(dir, cause);
  expect(openFailureCounts(dir)).toEqual({ disk: 2, diverged: 0, bug: 1 });
  expect(await readFile(join(dir, FAILURES_FILE))).toHaveLength(length);
});

test("resets an unreadable file, and does not throw if the directory is gone", async () => {
  await writeFile(join(dir, FAILURES_FILE), '{"disk":"many"}');
  expect(openFailureCounts(dir)).toEqual({ disk: 0, diverged: 0, bug: 0 });
  expect(() => recordFailure(join(dir, "gone"), "disk")).not.toThrow();
});
