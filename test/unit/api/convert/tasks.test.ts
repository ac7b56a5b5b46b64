// Validation of launches and operations that an agent could not execute.
import { expect, test } from "vitest";
import { toConversion } from "../../../../src/api/convert/operations.ts";
import { taskSpec } from "../../../../src/api/convert/tasks.ts";
import type { Resource, TaskInfo } from "../../../../src/contract/types.ts";

const CPUS: Resource = { name: "cpus", type: "SCALAR", scalar: { value: 1 } };
const command = { value: "true" };

function validationError(overrides: Partial<TaskInfo>): string | null {
  const ids = { task_id: { value: "t" }, agent_id: { value: "a" } };
  return taskSpec({ name: "t", ...ids, resources: [CPUS], ...overrides }, "*").invalid;
}

test("rejects an id with more bytes than a directory name allows", () => {
  expect(validationError({ task_id: { value: "任".repeat(85) }, command })).toBe(null);
  expect(validationError({ task_id: { value: "任".repeat(200) }, command })).toBe(
    "ID must not be greater than 255 bytes in UTF-8, it has 600",
  );
  expect(validationError({ executor: { executor_id: { value: "é".repeat(128) }, command } })).toContain(
    "255 bytes",
  );
});

test("rejects a duplicate number or item in one resource, as Mesos does", () => {
  const ports = (...range: { begin: number; end: number }[]): Resource[] => [
    CPUS,
    { name: "ports", type: "RANGES", ranges: { range } },
  ];
  const low = { begin: 31_000, end: 31_005 };
  expect(validationError({ command, resources: ports({ begin: 31_006, end: 31_006 }, low) })).toBe(null);
  expect(validationError({ resources: ports({ begin: 31_005, end: 31_009 }, low) })).toBe(
    "Resource 'ports' is invalid: overlapping ranges",
  );
  const disks: Resource = { name: "disks", type: "SET", set: { item: ["a", "b", "a"] } };
  expect(validationError({ resources: [CPUS, disks] })).toBe(
    "Resource 'disks' is invalid: duplicated elements",
  );
});

test("rejects a volume whose role or id cannot be a directory name", () => {
  const volume = (role: string, id: string) => {
    const disk = { persistence: { id }, volume: { mode: "RW" as const, container_path: "data" } };
    const resource: Resource = {
      name: "disk",
      type: "SCALAR",
      scalar: { value: 1 },
      reservations: [{ role, type: "DYNAMIC" }],
      disk,
    };
    const wire = { type: "CREATE", operationId: null, resources: [resource], source: undefined } as const;
    return toConversion(wire, null).invalid;
  };
  expect(volume("a/b", "ü".repeat(127))).toBe(null);
  expect(volume("a/b", "ü".repeat(128))).toContain("ID_BYTES_MAX");
  expect(volume(`${"a".repeat(200)}/${"b".repeat(200)}`, "v")).toContain("ID_BYTES_MAX");
});

test("rejects negative durations and limits below the request", () => {
  const seconds = (count: number) => ({ nanoseconds: BigInt(count) * 1_000_000_000n });
  const of = (overrides: Partial<TaskInfo>) => validationError({ command, ...overrides });
  expect(of({ kill_policy: { grace_period: seconds(0) }, max_completion_time: seconds(1) })).toBe(null);
  expect(of({ kill_policy: { grace_period: seconds(-1) } })).toBe(
    "Task's 'kill_policy.grace_period' must be non-negative",
  );
  expect(of({ max_completion_time: seconds(-1) })).toContain("max_completion_time");
  const executor = { executor_id: { value: "e" }, command, shutdown_grace_period: seconds(-1) };
  expect(validationError({ executor })).toContain("shutdown_grace_period");
  expect(of({ limits: { cpus: { value: 1 } } })).toBe(null);
  expect(of({ limits: { cpus: { value: Number.POSITIVE_INFINITY } } })).toBe(null);
  expect(of({ limits: { cpus: { value: 0.5 } } })).toBe(
    "The limit of cpus must be greater than or equal to the request",
  );
  expect(of({ limits: { mem: { value: 64 } } })).toContain("a request must also be specified");
});

test("rejects a reservation for the role *, but allows unreserving an existing one", () => {
  const resources: Resource[] = [{ ...CPUS, reservations: [{ role: "*", type: "DYNAMIC" }] }];
  const wire = { operationId: null, resources, source: undefined };
  expect(toConversion({ type: "RESERVE", ...wire }, null).invalid).toContain("role '*' cannot be reserved");
  expect(toConversion({ type: "UNRESERVE", ...wire }, null).invalid).toBe(null);
});
