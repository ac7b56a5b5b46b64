// The text of `tepui why` when a framework declines free resources.
import { expect, test } from "vitest";
import type { Readable, WhyReport } from "../../../src/explain/cluster/why.ts";
import { formatWhyReport } from "../../../src/explain/cluster/why-report.ts";
import { asId, asMillis } from "../../../src/kernel/ids.ts";

function reportWithFilter(wanted: string): Readable<WhyReport> {
  const filter = { resources: "cpus:1", until: asMillis(5_000), blocks: true };
  return {
    at: asMillis(0),
    framework: { id: asId("f"), name: "own", connection: { kind: "connected" }, offers: [] },
    task: null,
    wanted,
    roles: [],
    agents: [
      {
        agentId: asId("S"),
        hostname: "h",
        free: "cpus:1",
        lacksFree: "",
        lacksTotal: "",
        verdict: { kind: "refused", reasons: [{ role: asId("*"), reason: { kind: "filter", filter } }] },
        keptOut: null,
        unavailableFrom: null,
        holders: [],
      },
    ],
    machinesDown: [],
  };
}

test("suggests --needs unless it was given", () => {
  expect(formatWhyReport(reportWithFilter("")).at(-1)).toContain("--needs");
  expect(formatWhyReport(reportWithFilter("cpus:1")).join("\n")).not.toContain("--needs");
});

test("omits offer details for a running task", () => {
  const task: NonNullable<Readable<WhyReport>["task"]> = {
    id: asId("t"),
    state: "TASK_RUNNING",
    agentId: asId("S"),
    hostname: "h",
    agentConnection: "connected",
    launchedAt: asMillis(0),
    resources: "cpus:1",
    killAsked: false,
    unacknowledged: null,
  };
  expect(formatWhyReport({ ...reportWithFilter("cpus:1"), task })).toEqual([
    expect.stringContaining("is connected"),
    expect.stringContaining("Task t is TASK_RUNNING on h"),
  ]);
  expect(
    formatWhyReport({ ...reportWithFilter("cpus:1"), task: { ...task, state: "TASK_STAGING" } }).length,
  ).toBeGreaterThan(2);
});
