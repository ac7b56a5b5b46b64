// Compares the allocator with the reference over random histories. After every step the offers match and the invariants
// hold. A copied state, or one updated through Immer drafts, behaves the same.
// Guards: nothing.

import { enableMapSet, produce } from "immer";
import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../simulations/checkers/state/allocator.ts";
import {
  type AllocatorState,
  allocate,
  allocateTo,
  createAllocatorState,
  formatResources,
} from "../../../src/allocator/index.ts";
import { fc } from "../../support/seeded.ts";
import { someOf } from "../../support/thorough.ts";
import { agent, at, formatAllocation, framework } from "./helpers.ts";
import {
  apply,
  arbitraryStep,
  type HistoryContext,
  MINIMUM_CPUS_MILLIS,
  type Step,
} from "./random-history.ts";
import { emptyModel, type ReferenceModel, referenceCycle } from "./reference.ts";

enableMapSet();

const initialSteps: readonly Step[] = ["agent", "framework", "agent", "framework", "agent", "framework"].map(
  (kind) => ({ kind }) as Step,
);
const histories = fc
  .array(arbitraryStep, { minLength: 1, maxLength: 60 })
  .map((steps) => [...initialSteps, ...steps]);

const ROLES_WITH_QUOTA = [0, 1, 3, 4];
/** Sets quotas at every level of the role tree before the first offer. */
const historiesWithQuotas = fc
  .tuple(
    fc.tuple(
      ...ROLES_WITH_QUOTA.map((role) =>
        fc.record({
          kind: fc.constant("quota" as const),
          role: fc.constant(role),
          quota: fc.nat({ max: 6 }),
        }),
      ),
    ),
    fc.array(arbitraryStep, { minLength: 1, maxLength: 20 }),
  )
  .map(([quotas, steps]): Step[] => [...quotas, ...initialSteps, { kind: "framework" }, ...steps]);

/** Two agents with shared volumes, and frameworks in nested roles that support them. */
const initialSharedSteps: readonly Step[] = [
  ...["agent", "agent", "framework", "framework", "framework", "framework", "framework", "framework"].map(
    (kind) => ({ kind }) as Step,
  ),
  { kind: "resize", n: 0, total: 8 },
  { kind: "resize", n: 1, total: 9 },
];
const historiesWithShared = fc
  .array(
    fc.oneof(
      { weight: 5, arbitrary: fc.constant<Step>({ kind: "cycle" }) },
      {
        weight: 5,
        arbitrary: fc.record({
          kind: fc.constant("use" as const),
          n: fc.nat({ max: 9 }),
          part: fc.constantFrom(0, 8, 8, 8, 9),
          refuse: fc.constantFrom(0, 0, 3),
        }),
      },
      { weight: 2, arbitrary: arbitraryStep },
      {
        weight: 1,
        arbitrary: fc.record({
          kind: fc.constant("quota" as const),
          role: fc.nat({ max: 4 }),
          quota: fc.constantFrom(0, 6),
        }),
      },
    ),
    { minLength: 5, maxLength: 40 },
  )
  .map((steps): Step[] => [...initialSharedSteps, ...steps]);

function newWorld(): HistoryContext {
  return { now: 0, nextAgent: 0, nextFramework: 0 };
}

function offersOf(state: AllocatorState, now: number, excluded: readonly string[] = []): string[] {
  const minimum = [{ cpus: MINIMUM_CPUS_MILLIS }];
  return allocate(state, at(now), { minimum, fairShareExcluded: new Set(excluded) }).map(formatAllocation);
}

/** Runs and applies truncated cycles until nothing is left to offer. */
function truncatedOffersOf(state: AllocatorState, now: number, offersMax: number): string[] {
  const all: string[] = [];
  for (;;) {
    const offers = allocate(state, at(now), { minimum: [{ cpus: MINIMUM_CPUS_MILLIS }], offersMax });
    if (offers.length === 0) return all;
    for (const { frameworkId, role, agentId, resources } of offers) {
      allocateTo(state, frameworkId, role, agentId, resources);
    }
    all.push(...offers.map(formatAllocation));
  }
}

function expected(model: ReferenceModel, now: number): string[] {
  return referenceCycle(model, now, MINIMUM_CPUS_MILLIS).map(
    (offer) =>
      `${agent(offer.agent)} ${framework(offer.framework)} ${offer.role}: ${formatResources(offer.resources)}`,
  );
}

describe("over random histories", () => {
  it.each([
    ["without quotas at first", histories, 300, []],
    ["with memory and GPUs excluded from fair shares", histories, 100, ["mem", "gpus"]],
    ["with quotas", historiesWithQuotas, 30, []],
    ["with shared volumes", historiesWithShared, 100, []],
  ])(
    "offers match the reference and the invariants hold after every step: %s",
    async (_, all, numRuns, excluded) => {
      await fc.assert(
        fc.property(all, (steps) => {
          const [state, model, world] = [createAllocatorState(), { ...emptyModel(), excluded }, newWorld()];
          for (const step of steps) {
            apply(state, model, world, step);
            expect(offersOf(state, world.now, excluded)).toEqual(expected(model, world.now));
            checkAllocator(state);
          }
        }),
        { numRuns: someOf(numRuns) },
      );
    },
  );

  it("truncated cycles produce the same offers as one full cycle, without quotas", async () => {
    await fc.assert(
      fc.property(histories, fc.integer({ min: 1, max: 3 }), (steps, offersMax) => {
        const [state, model, world] = [createAllocatorState(), emptyModel(), newWorld()];
        for (const step of steps.filter(({ kind }) => kind !== "quota")) apply(state, model, world, step);
        const whole = offersOf(state, world.now);
        expect(truncatedOffersOf(state, world.now, offersMax)).toEqual(whole);
      }),
      { numRuns: someOf(100) },
    );
  });

  it("a copy of the state behaves like the original", async () => {
    await fc.assert(
      fc.property(histories, fc.nat({ max: 60 }), (steps, cut) => {
        const [state, model, world] = [createAllocatorState(), emptyModel(), newWorld()];
        for (const step of steps.slice(0, cut)) apply(state, model, world, step);
        const [copy, copiedModel, copiedWorld] = structuredClone([state, model, world] as const);
        for (const step of steps.slice(cut)) {
          apply(state, model, world, step);
          apply(copy, copiedModel, copiedWorld, step);
          expect(offersOf(copy, world.now)).toEqual(offersOf(state, world.now));
        }
        expect(copy).toEqual(state);
      }),
      { numRuns: someOf(100) },
    );
  });

  it("Immer drafts produce the same state and leave the previous state unchanged", async () => {
    await fc.assert(
      fc.property(histories, (steps) => {
        const [state, model, world] = [createAllocatorState(), emptyModel(), newWorld()];
        const [draftModel, draftWorld] = [emptyModel(), newWorld()];
        let drafted = createAllocatorState();
        for (const step of steps) {
          const before = drafted;
          const copy = structuredClone(before);
          drafted = produce(before, (draft) => apply(draft as AllocatorState, draftModel, draftWorld, step));
          expect(before).toEqual(copy);
          apply(state, model, world, step);
        }
        expect(drafted).toEqual(state);
      }),
      { numRuns: someOf(60) },
    );
  });
});
