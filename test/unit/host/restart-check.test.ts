// The conflicts that prevent a restarted agent from recovering its tasks.
import { describe, expect, it } from "vitest";
import type { RunningWorkload } from "../../../src/agents/running-workloads.ts";
import type { Resource } from "../../../src/contract/types.ts";
import { findRestartConflict } from "../../../src/host/daemons/restart-check.ts";

const cpus = (value: number, more: Partial<Resource> = {}): Resource => ({
  name: "cpus",
  type: "SCALAR",
  scalar: { value },
  ...more,
});
const ports = (begin: number, end: number): Resource => ({
  name: "ports",
  type: "RANGES",
  ranges: { range: [{ begin, end }] },
});

function workload(
  name: string,
  resources: readonly Resource[],
  more: Partial<RunningWorkload> = {},
): RunningWorkload {
  const sandbox = { launched: "/work/s", now: "/work/s" };
  return {
    name: `task "${name}"`,
    resources,
    sandbox,
    agentEndpoint: null,
    isManagedByRuntime: true,
    ...more,
  };
}

const check = (resources: readonly Resource[], ...all: readonly RunningWorkload[]) =>
  findRestartConflict(all, { resources, port: 5051 });

describe("an agent", () => {
  it("recovers tasks that fit, regardless of dynamic reservations and volumes", async () => {
    const reserved = cpus(1, { reservations: [{ type: "DYNAMIC", role: "dev" }] });
    const allocated = cpus(1, { allocation_info: { role: "dev" } });
    expect(await check([cpus(2)], workload("a", [reserved]), workload("b", [allocated]))).toBeNull();
  });

  it("does not start with fewer resources, and names the tasks that would not fit", async () => {
    const all = [workload("a", [cpus(1), ports(31_000, 31_000)]), workload("b", [cpus(1.5)])];
    expect(await check([cpus(2), ports(31_000, 32_000)], ...all)).toContain(
      'task "b" needs cpus:1.5 but has cpus:1.',
    );
    expect(await check([cpus(4), ports(31_500, 32_000)], ...all)).toContain('task "a" needs');
  });

  it("does not start without the static reservation that a task uses", async () => {
    const fixed = cpus(1, { reservations: [{ type: "STATIC", role: "dev" }] });
    expect(await check([cpus(4)], workload("a", [fixed]))).toContain('task "a" needs');
    expect(await check([cpus(4), cpus(1, { role: "dev" })], workload("a", [fixed]))).toBeNull();
  });

  it("does not start if it cannot reach a container, or an executor cannot reach it", async () => {
    expect(await check([cpus(4)], workload("a", [], { isManagedByRuntime: false }))).toContain("--runtime");
    expect(await check([cpus(4)], workload("a", [], { agentEndpoint: "10.0.0.1:5061" }))).toContain(
      "--port 5061",
    );
    expect(await check([cpus(4)], workload("a", [], { agentEndpoint: "10.0.0.1:5051" }))).toBeNull();
  });
});
