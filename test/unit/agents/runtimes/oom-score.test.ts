// The order of OOM kills, by the kernel's formula. test/system/runtimes/memory checks it against the kernel.
import { expect, test } from "vitest";
import { oomScoreAdjOf } from "../../../../src/agents/runtimes/oom-score.ts";
import { systemdUnit } from "../../../../src/host/setup/units.ts";

/** In thousandths of the limit that is reached. */
interface Usage {
  readonly request: number;
  readonly used: number;
  /** At the agent's last round. */
  readonly measured?: number;
  readonly processes?: number;
  readonly revocable?: true;
}

function points(
  { request, used, measured = used, processes = 1, revocable }: Usage,
  hasRevocable: boolean,
): number {
  const limits = {
    cpuMillis: 0,
    cpuHard: false,
    memoryBytes: 0,
    softMemoryBytes: request,
    ...(revocable && { revocable }),
  };
  const context = { base: 100, machineBytes: 1_000, sharedBytes: 1_000, hasRevocable };
  return oomScoreAdjOf(limits, measured, context) + used / processes;
}

test.each<[string, Usage, Usage]>([
  [
    "a small task above its request, before a large service",
    { request: 5, used: 20 },
    { request: 990, used: 980 },
  ],
  [
    "a task that has just outgrown its request",
    { request: 50, used: 300, measured: 0 },
    { request: 700, used: 700 },
  ],
  [
    "many small processes above their request",
    { request: 500, used: 990, processes: 99 },
    { request: 10, used: 10 },
  ],
  [
    "a revocable task, before one above its request",
    { request: 20, used: 10, revocable: true },
    { request: 10, used: 990 },
  ],
])("first to die: %s", (_name, victim, survivor) => {
  const hasRevocable = victim.revocable === true;
  expect(points(victim, hasRevocable)).toBeGreaterThan(points(survivor, hasRevocable));
});

test.each(["master", "services", "agent"] as const)("the unit of the %s dies after the tasks", (daemon) => {
  expect(systemdUnit(daemon)).toMatch(/^OOMScoreAdjust=-900$/m);
});
