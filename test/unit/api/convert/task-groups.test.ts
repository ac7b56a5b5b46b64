// The validation errors that fail all tasks of a LAUNCH_GROUP, with Mesos' messages where they exist.
import { expect, test } from "vitest";
import { toLaunchGroup } from "../../../../src/api/convert/task-groups.ts";
import { AGENT_FRAME_BYTES_MAX } from "../../../../src/contract/agent-protocol.ts";
import type { ExecutorInfo, Resource, TaskInfo } from "../../../../src/contract/types.ts";
import { frameworkSpec } from "../../state/support/cluster.ts";

function scalar(name: string, value: number): Resource {
  return { name, type: "SCALAR", scalar: { value } };
}

const executor: ExecutorInfo = {
  type: "DEFAULT",
  executor_id: { value: "pod" },
  resources: [scalar("cpus", 0.01), scalar("mem", 32), scalar("disk", 1)],
};

function task(id: string, overrides: Partial<TaskInfo> = {}): TaskInfo {
  const ids = { task_id: { value: id }, agent_id: { value: "a" } };
  return { name: id, ...ids, resources: [scalar("cpus", 0.1)], command: { value: "true" }, ...overrides };
}

function validationError(tasks: readonly TaskInfo[], overrides: Partial<ExecutorInfo> = {}): string | null {
  const context = { operationId: null, role: null, framework: frameworkSpec(), encoded: null };
  return toLaunchGroup({ executor: { ...executor, ...overrides }, task_group: { tasks } }, context).invalid;
}

const ownCgroups = { type: "MESOS", linux_info: { share_cgroups: false } } as const;
const ownNetwork = { type: "MESOS", network_infos: [{ name: "net" }] } as const;
const custom = { type: "CUSTOM", command: { value: "run" } } as const;

test.each([
  ["tasks with the default executor", {}],
  [
    "a custom executor, which may have an image",
    { ...custom, container: { type: "MESOS", mesos: { image: {} } } },
  ],
] as const)("accepts %s", (_label, overrides) => {
  expect(
    validationError(
      [task("a"), task("b", { executor: { ...executor, ...overrides } as ExecutorInfo })],
      overrides as ExecutorInfo,
    ),
  ).toBe(null);
});

test.each<[string, Partial<ExecutorInfo>]>([
  ["'ExecutorInfo.command' must not be set for 'DEFAULT' executor", { command: { value: "run" } }],
  ["'ExecutorInfo.container.type' must be 'MESOS' for 'DEFAULT' executor", { container: { type: "DOCKER" } }],
  [
    "'ExecutorInfo.container.mesos.image' must not be set for 'DEFAULT' executor",
    { container: { type: "MESOS", mesos: { image: { type: "DOCKER" } } } },
  ],
  ["'ExecutorInfo.command' must be set for 'CUSTOM' executor", { type: "CUSTOM" }],
  ["Unknown executor type", { type: "UNKNOWN" }],
  [
    "Executor 'pod' uses less CPUs (0.009) than the minimum required (0.01)",
    { resources: [scalar("cpus", 0.009), scalar("mem", 32), scalar("disk", 1)] },
  ],
  [
    "Executor 'pod' uses less memory (31MB) than the minimum required (32MB)",
    { resources: [scalar("cpus", 1), scalar("mem", 31), scalar("disk", 1)] },
  ],
  ["Executor 'pod' uses no disk", { resources: [scalar("cpus", 1), scalar("mem", 32)] }],
])("rejects an invalid executor: %s", (error, overrides) => {
  expect(validationError([task("a")], overrides)).toBe(error);
});

test("rejects an executor without a type", () => {
  const { type: _none, ...untyped } = executor;
  const context = { operationId: null, role: null, framework: undefined, encoded: null };
  const group = toLaunchGroup({ executor: untyped, task_group: { tasks: [task("a")] } }, context);
  expect(group.invalid).toBe("'ExecutorInfo.type' must be set");
});

test.each<[string, Partial<TaskInfo>]>([
  ["Docker ContainerInfo is not supported on the task", { container: { type: "DOCKER" } }],
  [
    "HTTP and TCP health checks are not supported for nested containers not joining parent's network",
    { container: ownNetwork, health_check: { type: "HTTP", http: { port: 80 } } },
  ],
  [
    "Resource limits may only be set for tasks within a task group when the 'share_cgroups' field is set to 'false'",
    { limits: { cpus: { value: 1 } } },
  ],
  [
    "The limit of cpus must be greater than or equal to the request",
    { limits: { cpus: { value: 0.05 } }, container: ownCgroups },
  ],
  ["Task uses no resources", { resources: [] }],
])("rejects an invalid task: %s", (error, overrides) => {
  expect(validationError([task("good"), task("bad", overrides)])).toBe(`Task 'bad' is invalid: ${error}`);
});

test("rejects tasks that conflict with each other", () => {
  expect(validationError([task("a"), task("a")])).toBe("Two tasks of the task group have the same ID");
  expect(validationError([task("a", { executor: { ...executor, name: "another" } })])).toContain(
    "is different from executor 'pod'",
  );
  expect(validationError([task("a"), task("b", { container: ownCgroups })])).toContain(
    "'share_cgroups' must be the same",
  );
  const limited = { container: ownCgroups, limits: { cpus: { value: Number.POSITIVE_INFINITY } } };
  expect(validationError([task("a", limited), task("b", { container: ownCgroups })])).toBe(null);
});

test("rejects a group that does not fit in one frame", () => {
  const labels = { labels: [{ key: "k", value: "x".repeat(AGENT_FRAME_BYTES_MAX / 2) }] };
  expect(validationError([task("a", { labels })])).toBe(null);
  expect(validationError([task("a", { labels }), task("b", { labels })])).toContain("AGENT_FRAME_BYTES_MAX");
});
