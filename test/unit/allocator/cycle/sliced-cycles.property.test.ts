// Over random histories, the slices of a cycle produce the same offers as one full cycle, regardless of slice
// boundaries and of data cached between cycles.

import { describe, expect, it } from "vitest";
import {
  type Allocation,
  type AllocatorState,
  allocate,
  allocateTo,
  createAllocatorState,
  type Resources,
  SlicedCycles,
  sum,
} from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { at, formatAllocation } from "../helpers.ts";
import { apply, arbitraryStep, MINIMUM_CPUS_MILLIS, type Step } from "../random-history.ts";
import { emptyModel } from "../reference.ts";

const minimum = [{ cpus: MINIMUM_CPUS_MILLIS }];
const initialSteps: readonly Step[] = [
  { kind: "agent" },
  { kind: "framework" },
  { kind: "agent" },
  { kind: "framework" },
  { kind: "agent" },
  { kind: "framework" },
];
const histories = fc
  .array(arbitraryStep, { minLength: 1, maxLength: 40 })
  .map((steps) => [...initialSteps, ...steps.filter(({ kind }) => kind !== "quota")]);

const quotas = [0, 1, 3, 4].map((role) =>
  fc.record({ kind: fc.constant("quota" as const), role: fc.constant(role), quota: fc.nat({ max: 5 }) }),
);
/** Sets quotas at every level of the role tree before the first offer. */
const historiesWithQuotas = fc
  .tuple(fc.tuple(...quotas), fc.array(arbitraryStep, { minLength: 1, maxLength: 30 }))
  .map(([first, steps]): Step[] => [...first, ...initialSteps, { kind: "framework" }, ...steps]);

/** Agents with shared volumes, which remain offerable after a slice has allocated them. */
const historiesWithShared = fc
  .tuple(historiesWithQuotas, fc.array(fc.constantFrom(8, 9), { minLength: 1, maxLength: 3 }))
  .map(([steps, totals]): Step[] => [
    ...steps.slice(0, quotas.length + initialSteps.length),
    ...totals.map((total, n) => ({ kind: "resize" as const, n, total })),
    ...steps.slice(quotas.length + initialSteps.length),
  ]);

/** Regression case: a framework was allocated one agent in two slices, with a copy of the shared volume in each. */
const twoCopies: Step[] = [
  { kind: "quota", role: 0, quota: 1 },
  ...[1, 3, 4].map((role) => ({ kind: "quota" as const, role, quota: 0 })),
  ...initialSteps,
  { kind: "framework" },
  { kind: "suppress", n: 0, roles: ["a"] },
  { kind: "resize", n: 5, total: 8 },
  { kind: "remove-agent" },
  { kind: "resize", n: 0, total: 0 },
];

const sliceLimits = fc.record({
  offersMax: fc.integer({ min: 1, max: 4 }),
  workMax: fc.constantFrom(1, 5, 40, 90, 1_000),
});

interface SliceLimits {
  readonly offersMax: number;
  readonly workMax: number;
}

/** Runs all slices of a cycle and applies each to the state. */
function slicesOf(
  cycles: SlicedCycles,
  state: AllocatorState,
  now: number,
  limits: SliceLimits,
  before: number,
): Allocation[] {
  const all: Allocation[] = [];
  let slices = 0;
  do {
    const version = before + all.length;
    const slice = cycles.next(state, at(now), { minimum, ...limits }, version);
    const allocations = afterRewind(cycles, state, slice, now, limits, version, slices++);
    for (const { frameworkId, role, agentId, resources } of allocations) {
      allocateTo(state, frameworkId, role, agentId, resources);
    }
    all.push(...allocations);
  } while (cycles.isInProgress);
  return all;
}

/** Discards part or all of some slices, so that they are repeated. */
function afterRewind(
  cycles: SlicedCycles,
  state: AllocatorState,
  slice: readonly Allocation[],
  now: number,
  limits: SliceLimits,
  version: number,
  number: number,
): readonly Allocation[] {
  if (slice.length > 1 && number % 3 === 1) {
    cycles.rewindTo(1);
    return slice.slice(0, 1);
  }
  if (slice.length === 0 || number % 3 !== 2) return slice;
  const again = cycles.next(state, at(now), { minimum, ...limits }, version);
  // The repeated slice may get further, because it starts at the first discarded allocation.
  expect(again.slice(0, slice.length)).toEqual(slice);
  return again;
}

/** Merges allocations for the same client and agent, at the position of the first. */
function mergeAllocations(parts: readonly Allocation[]): string[] {
  const byKey = new Map<string, { readonly first: Allocation; readonly resources: Resources[] }>();
  for (const part of parts) {
    const key = JSON.stringify([part.agentId, part.frameworkId, part.role]);
    const known = byKey.get(key);
    if (known === undefined) byKey.set(key, { first: part, resources: [part.resources] });
    else known.resources.push(part.resources);
  }
  return [...byKey.values()].map(({ first, resources }) =>
    formatAllocation({ ...first, resources: sum(resources) }),
  );
}

describe("the slices of a cycle", () => {
  it.each([
    ["without quotas", histories],
    ["with quotas", historiesWithQuotas],
    ["with shared volumes", historiesWithShared],
  ])("produce the same offers as a full cycle after every step: %s", async (_, all) => {
    await fc.assert(
      fc.property(all, sliceLimits, (steps, limits) => {
        const [state, model] = [createAllocatorState(), emptyModel()];
        const world = { now: 0, nextAgent: 0, nextFramework: 0 };
        const cycles = new SlicedCycles();
        let version = 0;
        for (const step of steps) {
          apply(state, model, world, step);
          const whole = allocate(state, at(world.now), { minimum }).map(formatAllocation);
          const slices = slicesOf(cycles, structuredClone(state), world.now, limits, version);
          version += slices.length;
          expect(mergeAllocations(slices)).toEqual(whole);
        }
      }),
      { numRuns: someOf(100), examples: [[twoCopies, { offersMax: 1, workMax: 1 }]] },
    );
  });
});
