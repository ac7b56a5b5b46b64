// Starvation freedom: with L competing clients and B optimistic offers per cycle, no client waits more than ⌈L / B⌉
// cycles. One framework hoards offers for every agent, and all others wait from the start.

import { describe, expect, it } from "vitest";
import {
  type Allocation,
  type AllocatorState,
  allocate,
  allocateTo,
  type OutstandingOffer,
  SlicedCycles,
  startWaitTimers,
} from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";
import { agent, at, cluster, framework, res, role } from "../helpers.ts";

const OPTIMISTIC_AFTER_MS = 1_000;
const HOARDER = 1;

interface World {
  readonly state: AllocatorState;
  readonly offers: OutstandingOffer[];
}

/** Creates the hoarder, which holds all agents, and `others` frameworks, each in its own role. */
function createHoardedCluster(others: number, agents: number): World {
  const roles = Array.from({ length: others + 1 }, (_, n) => `r${n}`);
  const totals = Array.from({ length: agents }, () => "cpus:4;mem:64");
  const state = cluster(totals, roles);
  const offers: OutstandingOffer[] = [];
  for (let n = 0; n < agents; n++) {
    const held = { frameworkId: framework(HOARDER), role: role("r0"), agentId: agent(n) };
    allocateTo(state, held.frameworkId, held.role, held.agentId, res("cpus:4;mem:64"));
    offers.push({ ...held, resources: res("cpus:4;mem:64"), madeAt: at(0) });
  }
  for (let n = 1; n <= others + 1; n++) startWaitTimers(state, framework(n), at(0));
  return { state, offers };
}

function options({ offers }: World, offersMax: number) {
  return { optimisticAfterMs: OPTIMISTIC_AFTER_MS, outstanding: () => offers, offersMax };
}

function applyOffers(world: World, allocations: readonly Allocation[], now: number): void {
  for (const allocation of allocations) world.offers.push({ ...allocation, madeAt: at(now) });
}

describe("when all frameworks except the hoarder have waited for the optimistic offer delay", () => {
  it("each gets an offer within ⌈L / B⌉ cycles if they hold their offers", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 20 }),
        fc.integer({ min: 1, max: 4 }),
        fc.integer({ min: 1, max: 6 }),
        (others, agents, offersMax) => {
          const world = createHoardedCluster(others, agents);
          const seen = new Set<string>();
          const cycles = Math.ceil((others + 1) / offersMax);
          for (let cycle = 0; cycle < cycles; cycle++) {
            const allocations = allocate(
              world.state,
              at(OPTIMISTIC_AFTER_MS + cycle),
              options(world, offersMax),
            );
            expect(allocations.length).toBeLessThanOrEqual(offersMax);
            for (const { frameworkId } of allocations) seen.add(frameworkId);
            applyOffers(world, allocations, OPTIMISTIC_AFTER_MS + cycle);
          }
          expect(seen.size).toBe(others);
        },
      ),
      { numRuns: 100 },
    );
  });

  it("each gets an offer within ⌈L / B⌉ cycles if they decline immediately and wait again", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 1, max: 6 }), (others, offersMax) => {
        const world = createHoardedCluster(others, 2);
        const seen = new Set<string>();
        const cycles = Math.ceil((others + 1) / offersMax);
        for (let cycle = 0; cycle < cycles; cycle++) {
          const now = at(OPTIMISTIC_AFTER_MS + cycle);
          for (const { frameworkId, role: own } of allocate(world.state, now, options(world, offersMax))) {
            seen.add(frameworkId);
            const number = world.state.frameworks.get(frameworkId)?.clients.get(own) ?? 0;
            const client = world.state.clients.get(number);
            if (client !== undefined) client.waitsSince = now;
          }
        }
        expect(seen.size).toBe(others);
      }),
      { numRuns: 100 },
    );
  });
});

describe("sliced cycles", () => {
  it("end with the same optimistic offers as a full cycle", () => {
    const world = createHoardedCluster(5, 3);
    const whole = allocate(world.state, at(OPTIMISTIC_AFTER_MS), options(world, 100));
    const sliced = new SlicedCycles().next(world.state, at(OPTIMISTIC_AFTER_MS), options(world, 100), 0);
    expect(sliced).toEqual(whole);
    expect(whole.map(({ optimistic }) => optimistic)).not.toContain(undefined);
  });
});

describe("with optimistic offers disabled", () => {
  it("the cycle does not read the outstanding offers", () => {
    const world = createHoardedCluster(5, 3);
    const outstanding = () => {
      throw new Error("outstanding must not be called");
    };
    expect(allocate(world.state, at(OPTIMISTIC_AFTER_MS), { outstanding })).toEqual([]);
    expect(allocate(world.state, at(OPTIMISTIC_AFTER_MS), { outstanding, optimisticAfterMs: null })).toEqual(
      [],
    );
  });
});
