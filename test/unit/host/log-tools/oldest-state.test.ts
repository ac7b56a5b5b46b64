// How far back `tepui whatif` can go: to the start of the log, or to the oldest snapshot that is followed by entries.
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { oldestKnownState, stateBefore } from "../../../../src/host/log-tools/log-dir.ts";

const LOG = join(import.meta.dirname, "../../../histories/v3");

test("is the start of the log while that is archived, and then the oldest snapshot", async () => {
  expect(await oldestKnownState(LOG)).toBe(0);
  const dir = await mkdtemp(join(tmpdir(), "tepui-oldest-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await cp(LOG, dir, { recursive: true });
  await rm(join(dir, "log", "archive"), { recursive: true });
  const oldest = await oldestKnownState(dir);
  expect((await stateBefore(dir, oldest + 1)).frameworks.size).toBeGreaterThan(0);
  await expect(stateBefore(dir, oldest)).rejects.toThrow("no longer retained");
});
