// The offer policy in the log: each leader records its own, the state holds it, and snapshots and entries preserve it.

import { describe, expect, it } from "vitest";
import { asId, asTerm } from "../../../src/kernel/ids.ts";
import { decide } from "../../../src/state/decide.ts";
import type { Event } from "../../../src/state/events.ts";
import { evolve } from "../../../src/state/evolve.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import {
  DEFAULT_POLICY,
  type Policy,
  policyChanges,
  policyOf,
  withChanges,
} from "../../../src/state/policy.ts";
import {
  createClusterState,
  decodeSnapshot,
  digest,
  digestOf,
  encodeSnapshot,
} from "../../../src/state/snapshot.ts";
import { fc } from "../../support/seeded.ts";
import { Cluster, scalars } from "./support/cluster.ts";
import { clusterAfter, steps } from "./support/random-commands.ts";

/** Every setting differs from its default. Add new settings here. */
const OTHER: Policy = {
  minimum: [{ cpus: 500, mem: 64_000 }],
  fairShareExcluded: new Set(["gpus", "disk"]),
  roleSorter: "random",
  frameworkSorter: "random",
  whitelist: new Set(["h2", "h1"]),
  offerTimeoutMs: 7_000,
  allocationIntervalMs: 250,
  filterGpuResources: false,
  optimisticAfterMs: 4_000,
  listedRoles: new Set(["eng", "ops"]),
  regexLimits: { memoryBytes: 9_000, programSize: 7 },
  preemption: true,
  waitingDrains: true,
  preemptionNoticeMs: 3_000,
  fairShareProtectionMs: 0,
};

const policies = fc.record(
  {
    minimum: fc.array(fc.dictionary(fc.constantFrom("cpus", "mem"), fc.nat(), { noNullPrototype: true })),
    fairShareExcluded: fc.array(fc.string()).map((names) => new Set(names)),
    roleSorter: fc.constantFrom("drf" as const, "random" as const),
    whitelist: fc.option(fc.array(fc.string(), { maxLength: 600 }).map((hosts) => new Set(hosts))),
    offerTimeoutMs: fc.option(fc.nat()),
    allocationIntervalMs: fc.integer({ min: 50, max: 9_000 }),
  },
  { requiredKeys: [] },
);

function lead(cluster: Cluster, member: string, policy: Policy): readonly Event[] {
  const term = asTerm((cluster.state.leader?.term ?? 0) + 1);
  return cluster.try({ kind: "lead", memberId: asId(member), term, policy }).events;
}

function stateAfter(events: readonly Event[]) {
  const state = createClusterState();
  for (const event of events) evolve(state, event, state.time);
  return state;
}

describe("a new leader", () => {
  it("records only the settings that changed", () => {
    const cluster = new Cluster();
    expect(lead(cluster, "m1", DEFAULT_POLICY).map(({ kind }) => kind)).toEqual(["LeaderElected"]);
    const changed = lead(cluster, "m1", policyOf({ roleSorter: "random", whitelist: new Set(["b", "a"]) }));
    expect(changed.at(-1)).toEqual({
      kind: "PolicyChanged",
      changes: { roleSorter: "random", whitelist: ["a", "b"] },
    });
    expect(
      lead(cluster, "m2", policyOf({ roleSorter: "random", whitelist: new Set(["a", "b"]) })),
    ).toHaveLength(1);
  });

  it("replaces the previous leader's policy and resets omitted settings to their defaults", () => {
    const cluster = new Cluster();
    cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
    lead(cluster, "m1", OTHER);
    expect(cluster.state.policy).toEqual(OTHER);
    lead(cluster, "m2", policyOf({ offerTimeoutMs: 1 }));
    expect(cluster.state.policy).toEqual({ ...DEFAULT_POLICY, offerTimeoutMs: 1 });
  });

  it("without a policy leaves the logged one in effect", () => {
    const cluster = new Cluster();
    cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
    cluster.setPolicy(OTHER);
    cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
    expect(cluster.state.policy).toEqual(OTHER);
  });
});

describe("a policy change", () => {
  it("to GPU filtering applies immediately to existing and new frameworks", () => {
    const cluster = new Cluster();
    const before = cluster.subscribe();
    cluster.agent(scalars({ cpus: 2, gpus: 1, mem: 256 }));
    expect(cluster.allocate()).toEqual([]);
    cluster.setPolicy({ filterGpuResources: false });
    const offer = cluster.offer();
    expect(offer).toMatchObject({ frameworkId: before, resources: scalars({ cpus: 2, gpus: 1, mem: 256 }) });
    cluster.decline(before, [offer.id], 600_000);
    const after = cluster.subscribe();
    expect(cluster.offer().frameworkId).toBe(after);
    cluster.setPolicy({ filterGpuResources: true });
    cluster.agent(scalars({ cpus: 2, gpus: 1, mem: 256 }));
    expect(cluster.allocate()).toEqual([]);
  });
});

describe("a log", () => {
  it("contains all allocation inputs: every rebuilt state produces the offers that were logged next", async () => {
    await fc.assert(
      fc.property(steps, fc.array(policies, { minLength: 1, maxLength: 3 }), (all, settings) => {
        const cluster = new Cluster();
        const before = Math.ceil(all.length / settings.length);
        settings.forEach((policy, index) => {
          cluster.setPolicy(policy as Partial<Policy>);
          clusterAfter(all.slice(index * before, (index + 1) * before), cluster);
        });
        expect(replayAllocations(cluster)).toBe(cluster.state.minted.offers);
      }),
      { numRuns: 40 },
    );
  });
});

/**
 * Decides every logged allocation cycle again from the preceding state and compares the results.
 * @returns the number of offers, including inverse offers, which share the id counter
 */
function replayAllocations(cluster: Cluster): number {
  const state = createClusterState();
  let offers = 0;
  for (const { time, events } of cluster.entries()) {
    const isForHolds = events.some(({ kind }) => kind === "PreemptionAdvanced");
    if (events[0]?.kind === "OffersMade" && !isForHolds) {
      const decision = decide(state, { kind: "allocate" }, { ...cluster.context(), now: time });
      expect(decision).toMatchObject({ events });
      offers += events[0].offers.length;
    }
    for (const event of events) {
      if (event.kind === "InverseOffersMade") offers += event.offers.length;
      if (event.kind === "OffersMade" && isForHolds) offers += event.offers.length;
      if (event.kind === "PreemptionStarted") offers += event.preemption.notices.length;
      evolve(state, event, time);
    }
  }
  return offers;
}

describe("settings", () => {
  it("are each detected as changed, recorded and restored", () => {
    const changes = policyChanges(DEFAULT_POLICY, OTHER);
    expect(Object.keys(changes).sort()).toEqual(Object.keys(DEFAULT_POLICY).sort());
    expect(withChanges(DEFAULT_POLICY, changes)).toEqual(OTHER);
    expect(policyChanges(OTHER, withChanges(DEFAULT_POLICY, changes))).toEqual({});
  });

  it("are the same on a replica that reads the log, and in a state that was restored from a snapshot", async () => {
    await fc.assert(
      fc.property(fc.array(policies, { minLength: 1, maxLength: 4 }), (all) => {
        const cluster = new Cluster();
        for (const settings of all) cluster.setPolicy(settings as Partial<Policy>);
        const last = policyOf((all.at(-1) ?? {}) as Partial<Policy>);
        expect(policyChanges(cluster.state.policy, last)).toEqual({});
        const replica = createClusterState();
        for (const { time, events } of cluster.entries())
          for (const event of events) evolve(replica, event, time);
        expect(replica.policy).toEqual(cluster.state.policy);
        const restored = decodeSnapshot(encodeSnapshot(cluster.state));
        if (!restored.ok) throw new Error(restored.error.message);
        expect(restored.value.policy).toEqual(cluster.state.policy);
        expect(digest(restored.value)).toBe(digest(cluster.state));
      }),
      { numRuns: 60 },
    );
  });

  it("in a snapshot distinguish an empty whitelist from none", () => {
    const cluster = new Cluster();
    cluster.setPolicy({ whitelist: new Set() });
    const restored = decodeSnapshot(encodeSnapshot(cluster.state));
    if (!restored.ok) throw new Error(restored.error.message);
    expect(restored.value.policy.whitelist).toEqual(new Set());
  });

  it("at their defaults add no bytes to a snapshot", () => {
    const cluster = new Cluster();
    const before = digestOf(encodeSnapshot({ ...cluster.state, eventCount: 0 }));
    cluster.setPolicy(OTHER);
    expect(digestOf(encodeSnapshot({ ...cluster.state, eventCount: 0 }))).not.toBe(before);
    cluster.setPolicy({});
    expect(digestOf(encodeSnapshot({ ...cluster.state, eventCount: 0 }))).toBe(before);
  });

  it("that are unknown cause an error", () => {
    const event = { kind: "PolicyChanged", changes: { moonPhase: 1 } } as never;
    expect(() => stateAfter([event])).toThrow("unknown setting");
  });
});
