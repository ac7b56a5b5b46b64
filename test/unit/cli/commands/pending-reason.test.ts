// The messages of `tepui run` while its task is pending, based on reports from the real allocator.
import { expect, it } from "vitest";
import { pendingReason } from "../../../../src/host/format/pending-reason.ts";
import { type AgentId, asId, asMillis, type FrameworkId } from "../../../../src/kernel/ids.ts";
import type { Readable, WhyReport } from "../../../../src/state/why.ts";

type Report = Readable<WhyReport>;
type Agent = Report["agents"][number];

function report(wanted: string, ...agents: Partial<Agent>[]): Report {
  const common = {
    agentId: asId<AgentId>("S"),
    hostname: "h",
    free: "",
    keptOut: null,
    unavailableFrom: null,
    holders: [],
  };
  const verdict = { kind: "closed", reason: { kind: "nothing-free" }, own: [] } as const;
  return {
    at: asMillis(0),
    framework: { id: asId("f"), name: "run", connection: { kind: "connected" }, offers: [] },
    task: null,
    wanted,
    roles: [],
    agents: agents.map((each) => ({ ...common, verdict, lacksFree: "", lacksTotal: "", ...each })),
    machinesDown: [],
  };
}

function holder(name: string) {
  return { frameworkId: asId<FrameworkId>(name), name, used: "cpus:1", offered: "", offeredSince: null };
}

it.each<[string, Report]>([
  ["no agent is registered", report("cpus:1; mem:32")],
  [
    "no agent offers port 80; use one that is offered (by default 31000-32000), or restart an agent with --resources 'ports:[80-80,443-443,31000-32000]'",
    report("cpus:1; ports:[80-80]", { lacksTotal: "cpus:1; ports:[80-80]" }, { lacksTotal: "ports:[80-80]" }),
  ],
  [
    "no agent has 64 CPUs; the largest has 2",
    report("cpus:64; mem:32", { lacksTotal: "cpus:63" }, { lacksTotal: "cpus:62" }),
  ],
  [
    "no agent has 2 CPUs and 64 MB of memory together",
    report("cpus:2; mem:64", { lacksTotal: "cpus:1" }, { lacksTotal: "mem:32" }),
  ],
  [
    'cpus:2 would fit on 3 agents, but h is in use by "a", "b" (and 1 more for the same reason), and h is draining',
    report(
      "cpus:2",
      { lacksFree: "cpus:2", holders: [holder("b"), holder("a")] },
      { lacksFree: "cpus:1", holders: [holder("b")] },
      {
        verdict: { kind: "closed", reason: { kind: "inactive" }, own: [] },
        keptOut: { kind: "draining", since: asMillis(0) },
      },
      { lacksTotal: "cpus:1" },
    ),
  ],
])("%s", (text, whyReport) => {
  expect(pendingReason(whyReport)?.text).toBe(text);
});

it("prints nothing while an offer is in flight", () => {
  const offered: Partial<Agent> = { verdict: { kind: "offered", parts: [] } };
  expect(
    pendingReason(report("cpus:1", { lacksFree: "cpus:1", holders: [holder("a")] }, offered)),
  ).toBeNull();
});
