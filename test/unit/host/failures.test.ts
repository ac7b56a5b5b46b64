// A master reports its earlier fatal errors after a restart.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { FAILURES_FILE, noteFailure, openFailures } from "../../../src/host/failures.ts";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tepui-failures-"));
});
afterEach(() => rm(folder, { recursive: true }));

test("counts failures by cause in a file of fixed size", async () => {
  expect(openFailures(folder)).toEqual({ disk: 0, diverged: 0, bug: 0 });
  const { length } = await readFile(join(folder, FAILURES_FILE));
  for (const cause of ["disk", "disk", "bug"] as const) noteFailure(folder, cause);
  expect(openFailures(folder)).toEqual({ disk: 2, diverged: 0, bug: 1 });
  expect(await readFile(join(folder, FAILURES_FILE))).toHaveLength(length);
});

test("resets an unreadable file, and does not throw if the directory is gone", async () => {
  await writeFile(join(folder, FAILURES_FILE), '{"disk":"many"}');
  expect(openFailures(folder)).toEqual({ disk: 0, diverged: 0, bug: 0 });
  expect(() => noteFailure(join(folder, "gone"), "disk")).not.toThrow();
});
