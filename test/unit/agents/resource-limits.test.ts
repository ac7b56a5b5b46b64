// The resource limits of executors and tasks.
import { expect, test } from "vitest";
import { executorLimits, taskLimits } from "../../../src/agents/container-spec/resource-limits.ts";
import type { Resource, TaskInfo } from "../../../src/contract/types.ts";

const MB = 1024 * 1024;
const resources = (cpus: number, mem: number): readonly Resource[] => [
  { name: "cpus", type: "SCALAR", scalar: { value: cpus } },
  { name: "mem", type: "SCALAR", scalar: { value: mem } },
];
const task = (cpus: number, mem: number, limits?: TaskInfo["limits"]) => ({
  resources: resources(cpus, mem),
  ...(limits === undefined ? {} : { limits }),
});

test("gives an executor the sum of its own and its tasks' resources", () => {
  const executor = { resources: resources(0.1, 32) };
  expect(executorLimits(executor, [task(1, 64), task(0.5, 128)])).toEqual({
    cpuMillis: 1600,
    cpuHard: false,
    memoryBytes: 224 * MB,
  });
  const limits = { cpus: { value: 2 }, mem: { value: 256 } };
  expect(executorLimits(executor, [task(1, 64, limits)])).toEqual({
    cpuMillis: 1100,
    cpuHard: true,
    cpuQuotaMillis: 2100,
    memoryBytes: 288 * MB,
    softMemoryBytes: 96 * MB,
  });
  // A task without a CPU limit must not be throttled by another task's limit.
  expect(executorLimits(executor, [task(1, 64, limits), task(1, 64)]).cpuHard).toBe(false);
  expect(executorLimits(executor, []).cpuHard).toBe(false);
  const without = { mem: { value: Number.POSITIVE_INFINITY } };
  expect(executorLimits(executor, [task(1, 64, without)]).memoryBytes).toBe(0);
});

test("derives a task's limits from its own resources", () => {
  expect(taskLimits(task(1, 64))).toEqual({ cpuMillis: 1000, cpuHard: false, memoryBytes: 64 * MB });
});
