// Explanations of offer decisions. Tested with examples, and against real cycles and the reference over random
// histories.

import { describe, expect, it } from "vitest";
import {
  type AgentVerdict,
  type AllocatorState,
  addFilter,
  allocate,
  createAllocatorState,
  type Explanation,
  explain,
  formatResources,
  type Resources,
  setAgentActive,
  setAgentRemote,
  setFrameworkActive,
  setWeight,
  suppress,
  trackAllocation,
  updateFramework,
} from "../../../../src/allocator/index.ts";
import { compareText } from "../../../../src/kernel/ids.ts";
import { fc } from "../../../support/seeded.ts";
import { agent, at, cluster, framework, res, role, roleNames, star, subscribe } from "../helpers.ts";
import { apply, arbitraryStep, MINIMUM_CPUS_MILLIS, type Step } from "../random-history.ts";
import { emptyModel } from "../reference.ts";

const small = "cpus:1;mem:64";
const LATER = at(60_000);

function explainFramework(state: AllocatorState, number: number, requested?: Resources): Explanation {
  return explain(state, at(0), framework(number), requested);
}

function verdicts(explanation: Explanation): Record<string, AgentVerdict["verdict"]> {
  return Object.fromEntries(explanation.agents.map(({ agentId, verdict }) => [agentId, verdict]));
}

describe("an agent", () => {
  it("is reported as offered or outranked", () => {
    const state = cluster([small, small], ["a", "b"]);
    expect(verdicts(explainFramework(state, 1))).toEqual({
      "c-S0": { kind: "offered", parts: [{ role: "a", resources: res(small) }] },
      "c-S1": { kind: "outranked", by: framework(2), role: "b" },
    });
  });

  it("is reported as filtered, with the filter's role, resources and expiry", () => {
    const state = cluster([small], ["a b", "c"]);
    addFilter(state, framework(1), role("a"), agent(0), res("cpus:2;mem:99"), LATER);
    addFilter(state, framework(1), role("b"), agent(0), res(small), LATER);
    const { verdict } = explainFramework(state, 1).agents[0] ?? {};
    expect(verdict).toMatchObject({
      kind: "refused",
      reasons: [
        { role: "a", reason: { kind: "filter", filter: { until: LATER, resources: res("cpus:2;mem:99") } } },
        { role: "b", reason: { kind: "filter", filter: { until: LATER } } },
      ],
    });
  });

  it("is skipped when all contenders filter it, and the framework's own filters are listed", () => {
    const state = cluster([small], ["a", "b"]);
    for (const number of [1, 2]) {
      addFilter(state, framework(number), role(number === 1 ? "a" : "b"), agent(0), res(small), LATER);
    }
    expect(explainFramework(state, 2).agents[0]?.verdict).toMatchObject({
      kind: "closed",
      reason: { kind: "all-refused" },
      own: [{ role: "b", reason: { filter: { until: LATER } } }],
    });
  });

  it("is skipped when it is inactive, full or below the minimum", () => {
    const state = cluster([small, small, "cpus:1;mem:10"], ["*", "*"]);
    setAgentActive(state, agent(0), false);
    trackAllocation(state, framework(2), star, agent(1), res(small));
    trackAllocation(state, framework(2), star, agent(2), res("cpus:0.995;mem:4"));
    const reasons = explainFramework(state, 1).agents.map(
      ({ verdict }) => verdict.kind === "closed" && verdict.reason.kind,
    );
    expect(reasons).toEqual(["inactive", "nothing-free", "below-minimum"]);
    expect(formatResources(explainFramework(state, 1).agents[2]?.free ?? [])).toBe("cpus:0.005; mem:6");
  });

  it("with GPUs is withheld from frameworks without the capability", () => {
    const state = cluster(["cpus:1;gpus:1"], ["*"]);
    expect(explainFramework(state, 1).agents[0]?.verdict).toMatchObject({
      reason: { kind: "nobody-competes" },
    });
    subscribe(state, 2, "*", { gpu: true });
    expect(explainFramework(state, 1).agents[0]?.verdict).toEqual({
      kind: "refused",
      reasons: [{ role: "*", reason: { kind: "no-gpu-capability" } }],
    });
  });

  it("in another region is withheld from frameworks that are not region-aware", () => {
    const state = cluster([small], ["*"]);
    setAgentRemote(state, agent(0), true);
    const propertiesOf = () => ({ hostname: "h", region: "us", zone: "us-1", attributes: [] });
    const options = { requirements: { requirementsOf: () => null, propertiesOf } };
    const verdict = () => explain(state, at(0), framework(1), [], options).agents[0]?.verdict;
    const own = [{ role: "*", reason: { kind: "remote-region", region: "us" } }];
    expect(verdict()).toEqual({ kind: "closed", reason: { kind: "nobody-competes" }, own });
    subscribe(state, 2, "*", { regionAware: true });
    expect(verdict()).toEqual({ kind: "refused", reasons: own });
  });

  it("is deferred to the next cycle when this one reaches its offer limit", () => {
    const state = cluster([small, small], ["*"]);
    const { agents } = explain(state, at(0), framework(1), [], { offersMax: 1 });
    expect(agents.map(({ verdict }) => verdict.kind)).toEqual(["offered", "closed"]);
  });

  it("reports a task's shortfall against its free and total resources", () => {
    const state = cluster(["cpus:4;mem:64", "cpus:2;mem:512"], ["*", "*"]);
    trackAllocation(state, framework(2), star, agent(0), res("cpus:3"));
    const { agents } = explainFramework(state, 1, res("cpus:2;mem:128"));
    const shortfalls = agents.map(({ lacksFree, lacksTotal }) => [
      formatResources(lacksFree),
      formatResources(lacksTotal),
    ]);
    expect(shortfalls).toEqual([
      ["cpus:1; mem:64", "mem:64"],
      ["", ""],
    ]);
  });
});

describe("a framework", () => {
  it("does not compete for any agent while suppressed, unsubscribed from the role or inactive", () => {
    const state = cluster([small], ["a b"]);
    suppress(state, framework(1), roleNames("a"));
    trackAllocation(state, framework(1), role("b"), agent(0), res("cpus:0.1"));
    updateFramework(state, framework(1), {
      roles: roleNames("a"),
      suppressed: roleNames("a"),
      capabilities: { gpu: false },
    });
    const explanation = explainFramework(state, 1);
    expect(explanation.roles.map(({ role, status }) => `${role} ${status}`)).toEqual([
      "a suppressed",
      "b left",
    ]);
    expect(explanation.agents[0]?.verdict).toEqual({ kind: "not-competing" });
    setFrameworkActive(state, framework(1), false);
    expect(explainFramework(state, 1)).toMatchObject({
      active: false,
      roles: [{ status: "inactive" }, { status: "left" }],
    });
  });

  it("gets its position at every level and the shares of the competitors ahead", () => {
    const state = cluster(["cpus:10;mem:1000"], ["eng/ads", "eng/ads", "eng/web", "sales"]);
    trackAllocation(state, framework(1), role("eng/ads"), agent(0), res("cpus:2"));
    trackAllocation(state, framework(3), role("eng/web"), agent(0), res("mem:100"));
    trackAllocation(state, framework(4), role("sales"), agent(0), res("cpus:1"));
    setWeight(state, role("eng"), 2_000);
    const [standing] = explainFramework(state, 1).roles;
    expect(standing?.share).toEqual({ resource: "cpus", numerator: 2_000n, denominator: 10_000n });
    expect(
      standing?.levels.map(({ name, position, of, ahead, own }) => ({
        name,
        place: `${position}/${of}`,
        ahead: ahead.map((other) => `${other.name} ${other.weightedShare}`),
        own: own.weightedShare,
      })),
    ).toEqual([
      { name: "eng", place: "1/2", ahead: [], own: 0.1 },
      { name: "eng/ads", place: "2/2", ahead: ["eng/web 0.1"], own: 0.2 },
      { name: framework(1), place: "2/2", ahead: [`${framework(2)} 0`], own: 0.2 },
    ]);
  });
});

function byAgentAndRole(a: { agentId: string; role: string }, b: { agentId: string; role: string }): number {
  return compareText(`${a.agentId} ${a.role}`, `${b.agentId} ${b.role}`);
}

describe("over random histories", () => {
  const initialSteps = ["agent", "framework", "agent", "framework", "agent", "framework"].map(
    (kind) => ({ kind }) as Step,
  );
  const histories = fc
    .array(arbitraryStep, { minLength: 1, maxLength: 50 })
    .map((rest) => [...initialSteps, ...rest]);

  it("reported offers match the cycle, and the outranking framework gets the agent", async () => {
    await fc.assert(
      fc.property(histories, (steps) => {
        const [state, model] = [createAllocatorState(), emptyModel()];
        const world = { now: 0, nextAgent: 0, nextFramework: 0 };
        for (const step of steps) apply(state, model, world, step);
        const options = { minimum: [{ cpus: MINIMUM_CPUS_MILLIS }] };
        const allocations = allocate(state, at(world.now), options);
        for (const number of model.frameworks.keys()) {
          const { agents } = explain(state, at(world.now), framework(number), [], options);
          expect(agents.map(({ agentId }) => agentId).sort()).toEqual([...state.agents.keys()].sort());
          const offered = agents.flatMap(({ agentId, verdict }) =>
            verdict.kind === "offered"
              ? verdict.parts.map(({ role: name, resources }) => ({
                  agentId,
                  role: name,
                  resources,
                  frameworkId: framework(number),
                }))
              : [],
          );
          const own = allocations.filter(({ frameworkId }) => frameworkId === framework(number));
          expect(offered.sort(byAgentAndRole)).toEqual(own.sort(byAgentAndRole));
          for (const { agentId, verdict } of agents) {
            if (verdict.kind === "outranked") {
              expect(allocations).toContainEqual(
                expect.objectContaining({ agentId, frameworkId: verdict.by, role: verdict.role }),
              );
            }
          }
        }
      }),
      { numRuns: 100 },
    );
  });

  it("explain does not modify the state", async () => {
    await fc.assert(
      fc.property(histories, (steps) => {
        const [state, model] = [createAllocatorState(), emptyModel()];
        const world = { now: 0, nextAgent: 0, nextFramework: 0 };
        for (const step of steps) apply(state, model, world, step);
        const before = structuredClone(state);
        for (const number of model.frameworks.keys()) explain(state, at(world.now), framework(number));
        expect(state).toEqual(before);
      }),
      { numRuns: 50 },
    );
  });
});
