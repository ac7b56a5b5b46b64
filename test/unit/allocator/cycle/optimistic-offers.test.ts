// Optimistic offers respect the same restrictions as regular offers, and do not depend on slice boundaries.

import { describe, expect, it } from "vitest";
import {
  type Allocation,
  type AllocatorState,
  addFilter,
  allocate,
  allocateTo,
  type OutstandingOffer,
  SlicedCycles,
  setQuota,
  startWaitTimers,
} from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";
import { agent, at, cluster, framework, res, role } from "../helpers.ts";

const ZERO_LIMITS = new Map([
  ["cpus", 0],
  ["mem", 0],
]);

describe("a framework that has declined an agent", () => {
  it("gets no optimistic offer for its free resources after waiting, if no other framework can use them either", () => {
    const state = cluster(["cpus:4;mem:64"], ["a", "b"]);
    setQuota(state, role("b"), { guarantees: new Map(), limits: ZERO_LIMITS });
    addFilter(state, framework(1), role("a"), agent(0), res("cpus:4;mem:64"), at(1_000_000));
    for (const number of [1, 2]) startWaitTimers(state, framework(number), at(0));
    const options = { optimisticAfterMs: 1_000, outstanding: () => [] };
    expect(allocate(state, at(5_000), options)).toEqual([]);
    expect(allocate(state, at(1_000_000), options)).toHaveLength(1);
  });
});

const OPTIMISTIC_AFTER_MS = 1_000;
const NOW = 5_000;
const TOTAL = "cpus:4;mem:64";
const ROLES = ["a", "a/b", "c", "a c", "c/d"];

interface World {
  readonly state: AllocatorState;
  readonly offers: OutstandingOffer[];
}

interface Plan {
  /** For each agent: the framework that holds an offer for it, if any, and when the offer was made. */
  readonly agents: readonly { readonly holder: number | null; readonly madeAt: number }[];
  /** For each framework: its roles, when it started waiting, and the agents that it has declined. */
  readonly frameworks: readonly {
    readonly roles: number;
    readonly since: number;
    readonly declined: readonly number[];
  }[];
  readonly limit: number | null;
}

const plans: fc.Arbitrary<Plan> = fc.record({
  agents: fc.array(
    fc.record({
      holder: fc.option(fc.nat({ max: 7 }), { freq: 3 }),
      madeAt: fc.constantFrom(0, 3_999, 4_001),
    }),
    { minLength: 1, maxLength: 8 },
  ),
  frameworks: fc.array(
    fc.record({
      roles: fc.nat({ max: ROLES.length - 1 }),
      since: fc.constantFrom(0, 1_000, 4_000, 4_500),
      declined: fc.uniqueArray(fc.nat({ max: 7 }), { maxLength: 8 }),
    }),
    { minLength: 1, maxLength: 8 },
  ),
  limit: fc.option(fc.constantFrom(2_000, 6_000, 9_000)),
});

function worldOf({ agents, frameworks, limit }: Plan): World {
  const roles = frameworks.map((each) => ROLES[each.roles] ?? "c");
  const state = cluster(
    agents.map(() => TOTAL),
    roles,
  );
  if (limit !== null)
    setQuota(state, role("a"), { guarantees: new Map(), limits: new Map([["cpus", limit]]) });
  for (const [index, { since, declined }] of frameworks.entries()) {
    const ids = [framework(index + 1), role(roles[index]?.split(" ")[0] ?? "c")] as const;
    startWaitTimers(state, ids[0], at(since));
    for (const n of declined)
      if (n < agents.length)
        addFilter(state, ...ids, agent(n), res(TOTAL), at(declined.length % 3 === 0 ? 4_000 : 9_000));
  }
  const offers: OutstandingOffer[] = [];
  for (const [n, { holder, madeAt }] of agents.entries()) {
    if (holder === null) continue;
    const index = holder % frameworks.length;
    const own = role(roles[index]?.split(" ")[0] ?? "c");
    const held = {
      frameworkId: framework(index + 1),
      role: own,
      agentId: agent(n),
      resources: res("cpus:3;mem:64"),
    };
    applyOffers({ state, offers }, [held], madeAt);
  }
  return { state, offers };
}

function applyOffers({ state, offers }: World, allocations: readonly Allocation[], now: number): void {
  for (const each of allocations) {
    if (each.optimistic !== true)
      allocateTo(state, each.frameworkId, each.role, each.agentId, each.resources);
    offers.push({ ...each, madeAt: at(now) });
  }
}

describe("the slices of a cycle", () => {
  it("terminate and make the same optimistic offers as one full cycle", async () => {
    await fc.assert(
      fc.property(plans, fc.integer({ min: 1, max: 60 }), fc.boolean(), (plan, workMax, isRewound) => {
        const optionsOf = ({ offers }: World) => ({
          optimisticAfterMs: OPTIMISTIC_AFTER_MS,
          outstanding: () => offers,
          minimum: [{ cpus: 500 }],
        });
        const unsliced = worldOf(plan);
        const whole = allocate(unsliced.state, at(NOW), optionsOf(unsliced));
        const world = worldOf(plan);
        const cycles = new SlicedCycles();
        const all: Allocation[] = [];
        let slices = 0;
        do {
          const options = { ...optionsOf(world), workMax };
          let allocations = cycles.next(world.state, at(NOW), options, all.length);
          // Do not apply this slice, so that it is repeated.
          if (isRewound && slices % 3 === 1 && allocations.length > 0)
            allocations = cycles.next(world.state, at(NOW), options, all.length);
          applyOffers(world, allocations, NOW);
          all.push(...allocations);
          slices++;
        } while (cycles.isInProgress && slices < 1_000);
        expect(cycles.isInProgress).toBe(false);
        expect(all).toEqual(whole);
      }),
      { numRuns: 300 },
    );
  });

  it("check a bounded number of clients each, however many have declined everything", () => {
    const declined = Array.from({ length: 50 }, (_, n) => n);
    const frameworks = Array.from({ length: 40 }, () => ({ roles: 2, since: 0, declined }));
    const agents = declined.map(() => ({ holder: 0, madeAt: 0 }));
    const { state, offers } = worldOf({ agents, frameworks, limit: null });
    const cycles = new SlicedCycles();
    const options = { optimisticAfterMs: OPTIMISTIC_AFTER_MS, outstanding: () => offers, workMax: 400 };
    let slices = 0;
    do {
      cycles.next(state, at(NOW), options, 0);
      slices++;
    } while (cycles.isInProgress);
    expect(slices).toBeGreaterThan(10);
  });
});
