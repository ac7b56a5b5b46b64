// The work limit of a slice, and the termination of sliced cycles.
import { describe, expect, it } from "vitest";
import {
  type Allocation,
  type AllocatorState,
  addAgent,
  addFilter,
  allocate,
  allocateTo,
  ConstraintCache,
  recoverResources,
  SlicedCycles,
} from "../../../../src/allocator/index.ts";
import { BEHIND_SLICES_MAX, NEW_AGENTS_PER_SLICE_MAX } from "../../../../src/allocator/limits.ts";
import { agent, at, cluster, formatAllocation, framework, res, star } from "../helpers.ts";

const FRAMEWORKS = 50;
const AGENTS = 20;

/** Every framework except the last has a long filter on every agent. */
function declinedByAllButOne(): AllocatorState {
  const agents = Array.from({ length: AGENTS }, () => "cpus:1;mem:64");
  const state = cluster(
    agents,
    Array.from({ length: FRAMEWORKS }, () => "*"),
  );
  for (let number = 1; number < FRAMEWORKS; number++) {
    for (let index = 0; index < AGENTS; index++) {
      addFilter(state, framework(number), star, agent(index), res("cpus:1;mem:64"), at(1_000));
    }
  }
  return state;
}

function applyOffers(state: AllocatorState, allocations: readonly Allocation[]): void {
  for (const { frameworkId, role, agentId, resources } of allocations) {
    allocateTo(state, frameworkId, role, agentId, resources);
  }
}

/** @returns the allocations of each slice */
function slices(state: AllocatorState, workMax: number): readonly (readonly Allocation[])[] {
  const [cycles, all]: [SlicedCycles, (readonly Allocation[])[]] = [new SlicedCycles(), []];
  do {
    const allocations = cycles.next(state, at(0), { workMax }, all.flat().length);
    applyOffers(state, allocations);
    all.push(allocations);
  } while (cycles.isInProgress);
  return all;
}

describe("a slice", () => {
  it("ends at its work limit, even with few allocations", () => {
    const state = declinedByAllButOne();
    const whole = allocate(state, at(0)).map(formatAllocation);
    const allocations = slices(state, 200);
    expect(allocations.flat().map(formatAllocation)).toEqual(whole);
    expect(whole).toHaveLength(AGENTS);
    expect(Math.max(...allocations.map(({ length }) => length))).toBeLessThanOrEqual(1 + 200 / FRAMEWORKS);
  });

  it("visits at least one agent, so that every cycle terminates", () => {
    const allocations = slices(declinedByAllButOne(), 1);
    expect(allocations.flat()).toHaveLength(AGENTS);
    expect(allocations.length).toBeLessThanOrEqual(2 * AGENTS);
  });

  it("sorts a bounded number of new agents", () => {
    const state = cluster([], ["*"]);
    const number = 2 * NEW_AGENTS_PER_SLICE_MAX + 1;
    for (let index = 0; index < number; index++) addAgent(state, agent(index), res("mem:1"));
    const cycles = new SlicedCycles();
    expect(cycles.next(state, at(0), { workMax: number }, 0)).toEqual([]);
    expect(cycles.isInProgress).toBe(true);
    cycles.next(state, at(0), { workMax: number }, 0);
    cycles.next(state, at(0), { workMax: 2 * number }, 0);
    expect(cycles.isInProgress).toBe(false);
  });
});

describe("a cycle", () => {
  it("ends after visiting each agent once, even if offers are declined immediately without a filter", () => {
    const state = cluster(
      Array.from({ length: AGENTS }, () => "cpus:1;mem:64"),
      ["*"],
    );
    const cycles = new SlicedCycles();
    let offerCount = 0;
    let count = 0;
    do {
      const allocations = cycles.next(state, at(0), { offersMax: 3 }, offerCount);
      offerCount += allocations.length;
      applyOffers(state, allocations);
      for (const { frameworkId, role, agentId, resources } of allocations) {
        recoverResources(state, frameworkId, role, agentId, resources);
      }
      count++;
    } while (cycles.isInProgress && count < 100);
    expect(offerCount).toBe(AGENTS);
  });
});

describe("a cycle with expensive constraints", () => {
  it("skips the constrained clients after some slices, so that they do not delay other offers", () => {
    const agents = 100;
    const state = cluster(
      Array.from({ length: agents }, () => "cpus:1;mem:64"),
      ["a", "b"],
    );
    const properties = { hostname: "h", region: null, zone: null, attributes: [] };
    const constraints = [
      [{ selector: { kind: "hostname" }, predicate: { kind: "text-equals", value: "h" } }],
    ] as const;
    const requirements = {
      cache: new ConstraintCache({ workMax: 1 }),
      propertiesOf: () => properties,
      requirementsOf: (frameworkId: string) =>
        frameworkId === framework(1) ? { constraints, minimum: null } : null,
    };
    const cycles = new SlicedCycles();
    const allocations: Allocation[] = [];
    let sliceCount = 0;
    do {
      const slice = cycles.next(state, at(0), { requirements }, allocations.length);
      applyOffers(state, slice);
      allocations.push(...slice);
      sliceCount++;
    } while (cycles.isInProgress && sliceCount < 1_000);
    expect(sliceCount).toBeLessThanOrEqual(BEHIND_SLICES_MAX + 2);
    expect(allocations).toHaveLength(agents);
  });
});
