// The agent's steady clock ignores wall clock changes and survives restarts.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { openSteadyClock } from "../../../../src/host/node/steady-clock.ts";

const HOUR_MS = 3_600_000;
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-steady-"));
});

afterEach(async () => {
  vi.restoreAllMocks();
  await rm(dir, { recursive: true });
});

function setWallClock(aheadMs: number): void {
  const realNow = Date.now;
  vi.spyOn(Date, "now").mockImplementation(() => realNow() + aheadMs);
}

test("starts at the wall time and continues in the next process, even if the wall clock was changed", async () => {
  const first = await openSteadyClock(dir, "boot 1");
  expect(Math.abs(first() - Date.now())).toBeLessThan(HOUR_MS);
  setWallClock(10 * HOUR_MS);
  const second = await openSteadyClock(dir, "boot 1");
  expect(Math.abs(second() - first())).toBeLessThan(HOUR_MS);
});

test.each([
  ["after a reboot", "boot 2"],
  ["if the boot id is unavailable", null],
])("is reset %s", async (_when, bootId) => {
  const first = await openSteadyClock(dir, "boot 1");
  setWallClock(10 * HOUR_MS);
  const second = await openSteadyClock(dir, bootId);
  expect(second() - first()).toBeGreaterThan(9 * HOUR_MS);
});

test("treats an unreadable file as missing", async () => {
  await writeFile(join(dir, "steady-clock.json"), "{");
  const clock = await openSteadyClock(dir, "boot 1");
  expect(Math.abs(clock() - Date.now())).toBeLessThan(HOUR_MS);
});
