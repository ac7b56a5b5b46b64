import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../simulations/checkers/state/allocator.ts";
import {
  type AllocatorState,
  addAgent,
  addFilter,
  addFramework,
  allocatedOf,
  allocateTo,
  availableOn,
  canAddToTotals,
  createAllocatorState,
  formatResources,
  nextFilterExpiry,
  recoverResources,
  removeAgent,
  removeFramework,
  setFrameworkActive,
  setWeight,
  totals,
  trackAllocation,
  updateAgent,
  updateFramework,
} from "../../../src/allocator/index.ts";
import { InvariantError } from "../../../src/kernel/assert.ts";
import {
  agent,
  at,
  cluster,
  cycle,
  framework,
  offers,
  res,
  role,
  roleNames,
  star,
  subscribe,
} from "./helpers.ts";

const small = "cpus:1;mem:64";

describe("agents", () => {
  it("report their unallocated resources as free", () => {
    const state = cluster(["cpus:4;ports:[1-9]"], ["*", "*"]);
    allocateTo(state, framework(1), star, agent(0), res("cpus:1;ports:[2-3]"));
    trackAllocation(state, framework(2), star, agent(0), res("cpus:0.5;ports:[9-9]"));
    expect(formatResources(availableOn(state, agent(0)))).toBe("cpus:2.5; ports:[1-1,4-8]");
    recoverResources(state, framework(1), star, agent(0), res("ports:[3-3]"));
    expect(formatResources(availableOn(state, agent(0)))).toBe("cpus:2.5; ports:[1-1,3-8]");
    expect([...allocatedOf(state, { role: star })]).toEqual([["cpus", 1_500]]);
    expect([...allocatedOf(state, { frameworkId: framework(2), role: star })]).toEqual([["cpus", 500]]);
    checkAllocator(state);
  });

  it("have nothing free after shrinking below their allocation", () => {
    const state = cluster(["cpus:4;ports:[1-9]"], ["*"]);
    trackAllocation(state, framework(1), star, agent(0), res("cpus:3;ports:[7-9]"));
    updateAgent(state, agent(0), res("cpus:2;ports:[1-7]"));
    expect(formatResources(availableOn(state, agent(0)))).toBe("ports:[1-6]");
    recoverResources(state, framework(1), star, agent(0), res("cpus:1.5;ports:[9-9]"));
    expect(formatResources(availableOn(state, agent(0)))).toBe("cpus:0.5; ports:[1-6]");
    expect([...totals(state)]).toEqual([["cpus", 2_000]]);
    checkAllocator(state);
  });

  it("can reregister with less than their tasks use", () => {
    const state = cluster(["cpus:1"], ["*"]);
    trackAllocation(state, framework(1), star, agent(0), res("cpus:3"));
    expect(availableOn(state, agent(0))).toEqual([]);
    checkAllocator(state);
  });

  it("can reregister with a different kind for a resource in use", () => {
    const state = cluster(["x:5"], ["*"]);
    trackAllocation(state, framework(1), star, agent(0), res("x:1"));
    updateAgent(state, agent(0), res("x:{a};cpus:1"));
    expect(formatResources(availableOn(state, agent(0)))).toBe("cpus:1");
    recoverResources(state, framework(1), star, agent(0), res("x:1"));
    expect(formatResources(availableOn(state, agent(0)))).toBe("cpus:1; x:{a}");
    checkAllocator(state);
  });

  it("lose their allocations and filters when removed", () => {
    const state = cluster([small, small], ["*"]);
    cycle(state);
    addFilter(state, framework(1), star, agent(1), res(small), at(5));
    removeAgent(state, agent(1));
    expect([...allocatedOf(state, { role: star })]).toEqual([...totals(state)]);
    expect(nextFilterExpiry(state)).toBe(null);
    checkAllocator(state);
    expect(() => recoverResources(state, framework(1), star, agent(1), res(small))).toThrow(InvariantError);
  });

  it("are rejected if the cluster totals would overflow", () => {
    const state = createAllocatorState();
    const huge = res("disk:1000000000");
    for (let number = 0; number < 9_007; number++) addAgent(state, agent(number), huge);
    expect(canAddToTotals(state, huge)).toBe(false);
    expect(canAddToTotals(state, res("disk:1;cpus:9"))).toBe(true);
    expect(() => addAgent(state, agent(9_007), huge)).toThrow(InvariantError);
  });
});

describe("invalid operations throw an InvariantError", () => {
  const cases: [string, (state: AllocatorState) => void][] = [
    ["adding an agent twice", (state) => addAgent(state, agent(0), res(small))],
    ["adding a framework twice", (state) => subscribe(state, 1, "*")],
    ["an unknown agent", (state) => updateAgent(state, agent(7), res(small))],
    ["an unknown framework", (state) => setFrameworkActive(state, framework(7), true)],
    [
      "allocating more than is free",
      (state) => allocateTo(state, framework(1), star, agent(0), res("cpus:2")),
    ],
    [
      "allocating a port twice",
      (state) => trackAllocation(state, framework(2), star, agent(0), res("ports:[5-6]")),
    ],
    [
      "recovering more than was allocated",
      (state) => recoverResources(state, framework(1), star, agent(0), res("ports:[4-6]")),
    ],
    [
      "recovering from another role",
      (state) => recoverResources(state, framework(1), role("b"), agent(0), res("ports:[5-5]")),
    ],
    ["removing a framework that has an allocation", (state) => removeFramework(state, framework(1))],
    ["a weight of zero", (state) => setWeight(state, star, 0)],
    ["a weight of half a thousandth", (state) => setWeight(state, star, 0.5)],
    [
      "a filter with an infinite expiry time",
      (state) => addFilter(state, framework(1), star, agent(0), res(small), at(Number.POSITIVE_INFINITY)),
    ],
  ];
  it.each(cases)("%s", (_name, act) => {
    const state = cluster(["cpus:1;ports:[1-9]"], ["*", "*"]);
    trackAllocation(state, framework(1), star, agent(0), res("ports:[5-5]"));
    expect(() => act(state)).toThrow(InvariantError);
  });
});

describe("frameworks", () => {
  const settings = (roles: string, suppressed = "") => ({
    roles: roleNames(roles),
    suppressed: roleNames(suppressed),
    capabilities: { gpu: false },
  });

  it("keep their allocation but lose their filters when they leave a role", () => {
    const state = cluster([small, small], ["a b"]);
    trackAllocation(state, framework(1), role("a"), agent(0), res("cpus:1"));
    addFilter(state, framework(1), role("a"), agent(1), res(small), at(9));
    updateFramework(state, framework(1), settings("b"));
    expect(nextFilterExpiry(state)).toBe(null);
    expect(offers(state).every((line) => line.includes(" b: "))).toBe(true);
    expect(allocatedOf(state, { role: role("a") }).get("cpus")).toBe(1_000);
    checkAllocator(state);
    recoverResources(state, framework(1), role("a"), agent(0), res("cpus:1"));
    expect(state.roles.has(role("a"))).toBe(false);
    checkAllocator(state);
  });

  it("can have an allocation in a role that they are not subscribed to", () => {
    const state = cluster([small], ["a"]);
    trackAllocation(state, framework(1), role("old"), agent(0), res("cpus:0.5"));
    expect(offers(state)).toEqual(["c-S0 c-0001 a: cpus:0.5; mem:64"]);
    recoverResources(state, framework(1), role("old"), agent(0), res("cpus:0.5"));
    checkAllocator(state);
  });

  it("get no offers but keep their filters while inactive", () => {
    const state = cluster([small, small], ["*"]);
    addFilter(state, framework(1), star, agent(0), res(small), at(9));
    setFrameworkActive(state, framework(1), false);
    expect(offers(state)).toEqual([]);
    setFrameworkActive(state, framework(1), true);
    expect(offers(state)).toEqual(["c-S1 c-0001 *: cpus:1; mem:64"]);
    checkAllocator(state);
  });

  it("can update their roles, suppressed roles and capabilities", () => {
    const state = cluster(["cpus:1;gpus:1", small], ["a"]);
    addFilter(state, framework(1), role("a"), agent(0), res("cpus:1;gpus:1"), at(9));
    updateFramework(state, framework(1), { ...settings("a b", "a"), capabilities: { gpu: true } });
    checkAllocator(state);
    expect(offers(state)).toEqual(["c-S0 c-0001 b: cpus:1; gpus:1", "c-S1 c-0001 b: cpus:1; mem:64"]);
    updateFramework(state, framework(1), settings(""));
    expect(offers(state)).toEqual([]);
    checkAllocator(state);
  });

  it("can list a role twice", () => {
    const state = createAllocatorState();
    addFramework(state, framework(1), settings("a a", "a a"));
    checkAllocator(state);
    expect(state.clients.size).toBe(1);
  });

  it("leave only role weights behind when removed", () => {
    const state = cluster([], ["a b"]);
    setWeight(state, role("b"), 2_000);
    addAgent(state, agent(0), res(small));
    addFilter(state, framework(1), role("a"), agent(0), res(small), at(5));
    removeFramework(state, framework(1));
    expect([...state.roles.keys()]).toEqual([role("b")]);
    expect(state).toMatchObject({
      clients: new Map(),
      frameworks: new Map(),
      live: { all: 0, gpu: 0, regionAware: 0, both: 0 },
    });
    setWeight(state, role("b"), 1_000);
    expect(state.roles.size).toBe(0);
    checkAllocator(state);
  });
});

describe("checkAllocator", () => {
  const corruptions: [string, (state: AllocatorState) => void][] = [
    ["totals", (state) => state.totals.set("cpus", 1)],
    ["withFree", (state) => state.withFree.clear()],
    ["live", (state) => state.live.all++],
    ["expiries", (state) => state.expiries.buckets.clear()],
    ["the heap", (state) => state.expiries.heap.unshift(at(1))],
    ["a client's allocation", (state) => state.clients.get(1)?.allocated.clear()],
    ["a client's agents", (state) => state.clients.get(1)?.filtered.clear()],
    ["a client's count of agents", (state) => corrupt(state.clients.get(1), (c) => c.agentCount++)],
    ["a client's liveness", (state) => corrupt(state.clients.get(1), (c) => (c.suppressed = true))],
    ["a role's allocation", (state) => state.roles.get(star)?.allocated.clear()],
    ["a role's clients", (state) => state.roles.get(star)?.clients.delete(2)],
    ["a role's live clients", (state) => corrupt(state.roles.get(star), (r) => r.liveClients++)],
    ["an agent's free resources", (state) => corrupt(state.agents.get(agent(0)), (a) => (a.free = a.total))],
    ["an agent's sum", (state) => corrupt(state.agents.get(agent(0)), (a) => (a.allocated = a.total))],
    ["an agent's allocations", (state) => state.agents.get(agent(0))?.allocations.clear()],
    ["an agent's blocked count", (state) => corrupt(state.agents.get(agent(1)), (a) => a.blocked++)],
    ["an agent's region", (state) => corrupt(state.agents.get(agent(1)), (a) => (a.remote = true))],
    ["an agent's GPUs", (state) => corrupt(state.agents.get(agent(1)), (a) => (a.gpu = true))],
    [
      "a filter",
      (state) => corrupt(state.agents.get(agent(1))?.filters.get(1)?.[0], (f) => (f.blocks = false)),
    ],
    ["an agent's filters", (state) => state.agents.get(agent(1))?.filters.clear()],
  ];
  it.each(corruptions)("detects corruption of %s", (_name, act) => {
    const state = cluster([small, small], ["*", "*"]);
    trackAllocation(state, framework(1), star, agent(0), res("cpus:0.5"));
    addFilter(state, framework(1), star, agent(1), res(small), at(5));
    checkAllocator(state);
    act(state);
    expect(() => checkAllocator(state)).toThrow(InvariantError);
  });
});

function corrupt<T>(target: T | undefined, act: (target: T) => unknown): void {
  if (target === undefined) throw new Error("nothing to corrupt");
  act(target);
}
