import { expect, test } from "vitest";
import { LaunchHealth } from "../../../src/agents/launch-health.ts";
import { LAUNCH_PROBE_INTERVAL_MS } from "../../../src/agents/limits.ts";
import { diskPressureOf } from "../../../src/contract/metrics/disk-pressure.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { VirtualClock } from "./rig/virtual-clock.ts";

test.each([
  [0, "its disk is full"],
  [1e9, "it exited with 125"],
])("a probe that fails with %d free bytes is first reported as: %s", async (freeBytes, problem) => {
  const clock = new VirtualClock();
  // Like the real gauge, this one returns the previous measurement.
  const older = [1e9];
  const diskStatus = () => {
    const space = { sizeBytes: 1e9, freeBytes: older.pop() ?? freeBytes };
    return { ...space, pressure: diskPressureOf(space) } as const;
  };
  const probeLaunch = () => Promise.reject(new Error("it exited with 125"));
  const health = new LaunchHealth({ clock, logger: silentLogger, diskStatus, probeLaunch });
  health.onLaunchFailed("unavailable");
  await clock.advance(LAUNCH_PROBE_INTERVAL_MS);
  expect(health.problem()).toBe(problem);
});
