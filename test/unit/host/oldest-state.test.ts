// How far back `tepui whatif` can go: to the start of the log, or to the oldest snapshot that is followed by entries.
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { oldestKnownState, stateBefore } from "../../../src/host/log-folder.ts";

const LOG = join(import.meta.dirname, "../../histories/v3");

test("is the start of the log while that is archived, and then the oldest snapshot", async () => {
  expect(await oldestKnownState(LOG)).toBe(0);
  const folder = await mkdtemp(join(tmpdir(), "tepui-oldest-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await cp(LOG, folder, { recursive: true });
  await rm(join(folder, "log", "archive"), { recursive: true });
  const oldest = await oldestKnownState(folder);
  expect((await stateBefore(folder, oldest + 1)).frameworks.size).toBeGreaterThan(0);
  await expect(stateBefore(folder, oldest)).rejects.toThrow("no longer retained");
});
