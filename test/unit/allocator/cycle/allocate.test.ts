import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../../simulations/checkers/state/allocator.ts";
import {
  addAgent,
  addFilter,
  allocate,
  allocateTo,
  clearFilters,
  dominantShare,
  expireFilters,
  formatResources,
  NO_RESOURCES,
  nextFilterExpiry,
  recoverResources,
  revive,
  setAgentActive,
  setAgentRemote,
  setFrameworkActive,
  setWeight,
  suppress,
  trackAllocation,
  updateAgent,
  updateFramework,
} from "../../../../src/allocator/index.ts";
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
} from "../helpers.ts";

const small = "cpus:1;mem:64";

describe("an allocation cycle", () => {
  it("makes no offers without agents, frameworks or free resources", () => {
    expect(offers(cluster([], ["*"]))).toEqual([]);
    expect(offers(cluster([small], []))).toEqual([]);
    const state = cluster([small], ["*"]);
    cycle(state);
    expect(offers(state)).toEqual([]);
  });

  it("offers all of an agent's free resources to one framework", () => {
    const state = cluster(["cpus:4;mem:64;ports:[1-9];zones:{a}"], ["*", "*"]);
    trackAllocation(state, framework(1), star, agent(0), res("cpus:1;ports:[3-4]"));
    expect(offers(state)).toEqual(["c-S0 c-0002 *: cpus:3; mem:64; ports:[1-2,5-9]; zones:{a}"]);
  });

  it("does not modify the state", () => {
    const state = cluster([small, small], ["a", "b"]);
    const before = structuredClone(state);
    allocate(state, at(0));
    expect(state).toEqual(before);
  });

  it("visits agents in order of their numeric id suffix", () => {
    const state = cluster([], ["*"]);
    for (const number of [10, 2, 1]) addAgent(state, agent(number), res(small));
    expect(offers(state).map((line) => line.split(" ")[0])).toEqual(["c-S1", "c-S2", "c-S10"]);
  });

  it("starts after the last allocated agent, so the offer limit starves no agent", () => {
    const state = cluster([small, small, small], ["*"]);
    const offered = [1, 2, 3, 4].map(() => {
      const [offer] = cycle(state, 0, 1);
      if (offer !== undefined)
        recoverResources(state, offer.frameworkId, star, offer.agentId, offer.resources);
      return offer?.agentId;
    });
    expect(offered).toEqual([agent(0), agent(1), agent(2), agent(0)]);
  });

  it("makes at most offersMax offers", () => {
    expect(offers(cluster([small, small, small], ["*"]), 0, 2)).toHaveLength(2);
  });

  it("requires 0.01 CPUs or 32 MB for an offer by default", () => {
    const state = cluster(["cpus:0.009;mem:31.999;disk:100", "cpus:0.01", "mem:32", "disk:5"], ["*"]);
    expect(offers(state)).toEqual(["c-S1 c-0001 *: cpus:0.01", "c-S2 c-0001 *: mem:32"]);
    expect(allocate(state, at(0), { minimum: [{ disk: 5_000 }] }).map((a) => a.agentId)).toEqual([
      agent(0),
      agent(3),
    ]);
    expect(allocate(state, at(0), { minimum: [{ cpus: 9, mem: 32_000 }] })).toEqual([]);
    expect(allocate(state, at(0), { minimum: [] })).toHaveLength(4);
  });

  it("skips inactive agents", () => {
    const state = cluster([small, small], ["*"]);
    setAgentActive(state, agent(0), false);
    expect(offers(state)).toEqual(["c-S1 c-0001 *: cpus:1; mem:64"]);
    setAgentActive(state, agent(0), true);
    expect(offers(state)).toHaveLength(2);
  });
});

describe("fairness", () => {
  it("prefers the role with the lowest share, then its framework with the lowest share", () => {
    const state = cluster(["cpus:8;mem:64", small], ["a", "a", "b"]);
    trackAllocation(state, framework(1), role("a"), agent(0), res("cpus:2"));
    trackAllocation(state, framework(3), role("b"), agent(0), res("cpus:3"));
    expect(offers(state, 0, 1)).toEqual(["c-S0 c-0002 a: cpus:3; mem:64"]);
  });

  it("updates shares during the cycle", () => {
    const state = cluster(
      Array.from({ length: 6 }, () => small),
      ["a", "a", "b"],
    );
    const offered = cycle(state).map((offer) => `${offer.frameworkId} ${offer.role}`);
    expect(offered).toEqual([1, 3, 2, 3, 1, 3].map((n) => `${framework(n)} ${n === 3 ? "b" : "a"}`));
  });

  it("divides a role's share by its weight", () => {
    const state = cluster(
      Array.from({ length: 8 }, () => small),
      ["a", "b"],
    );
    setWeight(state, role("b"), 3_000);
    const offered = cycle(state).map((offer) => offer.role);
    expect(offered.filter((name) => name === "b")).toHaveLength(6);
  });

  it("distinguishes shares that differ by a thousandth in a billion", () => {
    const state = cluster(["cpus:900000000;mem:900000000"], ["a", "b"]);
    addAgent(state, agent(1), res("cpus:100000000;mem:100000000"));
    trackAllocation(state, framework(1), role("a"), agent(0), res("cpus:333333333.334"));
    trackAllocation(state, framework(2), role("b"), agent(0), res("mem:333333333.333"));
    expect(offers(state, 0, 1)[0]).toContain("c-0002 b");
    trackAllocation(state, framework(2), role("b"), agent(0), res("mem:0.002"));
    expect(offers(state, 0, 1)[0]).toContain("c-0001 a");
  });

  it("alternates between equal shares, whether offers are accepted or declined", () => {
    const state = cluster([small], ["*", "*", "*"]);
    const offered = [1, 2, 3, 4, 5].map(() => {
      const [offer] = cycle(state);
      if (offer !== undefined) recoverResources(state, offer.frameworkId, star, agent(0), offer.resources);
      return offer?.frameworkId;
    });
    expect(offered).toEqual([1, 2, 3, 1, 2].map(framework));
  });

  it("does not let a new framework win every tie until it has caught up", () => {
    const state = cluster([small], ["*", "a"]);
    const offerAndDecline = () => {
      const [offer] = cycle(state);
      if (offer !== undefined)
        recoverResources(state, offer.frameworkId, offer.role, agent(0), offer.resources);
      return offer?.frameworkId;
    };
    for (let round = 0; round < 20; round++) offerAndDecline();
    subscribe(state, 3, "*");
    subscribe(state, 4, "b");
    const next = Array.from({ length: 12 }, offerAndDecline);
    for (const [number, offerCount] of [
      [1, 2],
      [2, 4],
      [3, 2],
      [4, 4],
    ] as const) {
      expect(next.filter((id) => id === framework(number))).toHaveLength(offerCount);
    }
  });

  it("counts offered and used resources, including those of inactive frameworks", () => {
    const state = cluster(["cpus:4;mem:400", small], ["a", "a", "b"]);
    trackAllocation(state, framework(1), role("a"), agent(0), res("cpus:4;mem:400"));
    setFrameworkActive(state, framework(1), false);
    expect(offers(state)).toEqual(["c-S1 c-0003 b: cpus:1; mem:64"]);
    expect(dominantShare(state, { role: role("a") })).toMatchObject({ resource: "mem", numerator: 400_000n });
  });

  it("includes inactive agents in the cluster totals", () => {
    const state = cluster(["disk:9", "cpus:9", small], ["a", "b"]);
    trackAllocation(state, framework(1), role("a"), agent(0), res("disk:1"));
    trackAllocation(state, framework(2), role("b"), agent(1), res("cpus:9"));
    setAgentActive(state, agent(0), false);
    expect(dominantShare(state, { role: role("a") })).toMatchObject({
      numerator: 1_000n,
      denominator: 9_000n,
    });
    expect(offers(state)).toEqual(["c-S2 c-0001 a: cpus:1; mem:64"]);
  });

  it("ignores resources that no agent has any more", () => {
    const state = cluster(["disk:9", small], ["a", "b"]);
    trackAllocation(state, framework(1), role("a"), agent(0), res("disk:9"));
    expect(offers(state)).toEqual(["c-S1 c-0002 b: cpus:1; mem:64"]);
    updateAgent(state, agent(0), NO_RESOURCES);
    expect(offers(state)).toEqual(["c-S1 c-0001 a: cpus:1; mem:64"]);
    expect(dominantShare(state, { role: role("a") })).toEqual({
      resource: null,
      numerator: 0n,
      denominator: 1n,
    });
  });
});

describe("suppress and revive", () => {
  it("stops and resumes offers for one role", () => {
    const state = cluster([small], ["a b"]);
    suppress(state, framework(1), roleNames("a"));
    expect(offers(state)).toEqual(["c-S0 c-0001 b: cpus:1; mem:64"]);
    suppress(state, framework(1), roleNames("b unknown"));
    expect(offers(state)).toEqual([]);
    revive(state, framework(1), roleNames("a unknown"));
    expect(offers(state)).toEqual(["c-S0 c-0001 a: cpus:1; mem:64"]);
  });

  it("applies the suppressed roles given at subscription", () => {
    const state = cluster([small], []);
    subscribe(state, 1, "a b", { suppressed: "a" });
    expect(offers(state)).toEqual(["c-S0 c-0001 b: cpus:1; mem:64"]);
  });

  it("clears only the filters of the revived roles, suppressed or not", () => {
    const state = cluster([small], ["a b"]);
    for (const name of roleNames("a b")) addFilter(state, framework(1), name, agent(0), res(small), at(9));
    revive(state, framework(1), roleNames("b"));
    expect(offers(state)).toEqual(["c-S0 c-0001 b: cpus:1; mem:64"]);
    checkAllocator(state);
  });
});

describe("offer filters", () => {
  it("block subsets of the declined resources for that framework, role and agent", () => {
    const state = cluster(["cpus:2;mem:64", small], ["a b", "a"]);
    addFilter(state, framework(1), role("a"), agent(0), res("cpus:2;mem:64"), at(1));
    suppress(state, framework(1), roleNames("b"));
    suppress(state, framework(2), roleNames("a"));
    expect(offers(state)).toEqual(["c-S1 c-0001 a: cpus:1; mem:64"]);
    trackAllocation(state, framework(2), role("a"), agent(0), res("cpus:1"));
    expect(offers(state)).toEqual(["c-S1 c-0001 a: cpus:1; mem:64"]);
    revive(state, framework(1), roleNames("b"));
    expect(offers(state)[0]).toContain("c-S0 c-0001 b");
  });

  it("do not block an offer that has more of any resource", () => {
    const state = cluster(["cpus:2;mem:64;ports:[1-10]"], ["*"]);
    trackAllocation(state, framework(1), star, agent(0), res("ports:[1-5]"));
    addFilter(state, framework(1), star, agent(0), res("cpus:2;mem:64;ports:[6-10]"), at(1));
    expect(offers(state)).toEqual([]);
    recoverResources(state, framework(1), star, agent(0), res("ports:[5-5]"));
    expect(offers(state)).toEqual(["c-S0 c-0001 *: cpus:2; mem:64; ports:[5-10]"]);
    checkAllocator(state);
  });

  it("apply independently of each other", () => {
    const state = cluster(["cpus:2;mem:64"], ["*"]);
    addFilter(state, framework(1), star, agent(0), res("cpus:2"), at(9));
    expect(offers(state)).toHaveLength(1);
    addFilter(state, framework(1), star, agent(0), res("cpus:2;mem:64"), at(5));
    expect(offers(state)).toEqual([]);
    trackAllocation(state, framework(1), star, agent(0), res("mem:64"));
    expireFilters(state, at(5));
    expect(offers(state)).toEqual([]);
    expireFilters(state, at(9));
    expect(offers(state)).toEqual(["c-S0 c-0001 *: cpus:2"]);
  });

  it("block until the longest covering filter expires, regardless of insertion order", () => {
    for (const [first, second] of [
      [5, 9],
      [9, 5],
    ] as const) {
      const state = cluster([small], ["*"]);
      addFilter(state, framework(1), star, agent(0), res(small), at(first));
      addFilter(state, framework(1), star, agent(0), res(small), at(second));
      expireFilters(state, at(8));
      expect(offers(state)).toEqual([]);
      expireFilters(state, at(9));
      expect(offers(state)).toHaveLength(1);
    }
  });

  it("keep a longer filter for a smaller offer when a larger offer is declined briefly", () => {
    const state = cluster(["cpus:2"], ["*"]);
    addFilter(state, framework(1), star, agent(0), res("cpus:1"), at(9));
    addFilter(state, framework(1), star, agent(0), res("cpus:2"), at(5));
    expireFilters(state, at(5));
    expect(offers(state)).toHaveLength(1);
    trackAllocation(state, framework(1), star, agent(0), res("cpus:1"));
    expect(offers(state)).toEqual([]);
  });

  it("expire on time, with or without expireFilters", () => {
    const state = cluster([small, small], ["*"]);
    addFilter(state, framework(1), star, agent(0), res(small), at(20));
    addFilter(state, framework(1), star, agent(1), res(small), at(10));
    expect(nextFilterExpiry(state)).toBe(10);
    expect(offers(state, 9)).toEqual([]);
    expect(offers(state, 10)).toHaveLength(1);
    expireFilters(state, at(9));
    expect(nextFilterExpiry(state)).toBe(10);
    expireFilters(state, at(10));
    expect(nextFilterExpiry(state)).toBe(20);
    expect(offers(state, 9)).toHaveLength(1);
    expireFilters(state, at(1_000));
    expect(nextFilterExpiry(state)).toBe(null);
    expect(offers(state, 0)).toHaveLength(2);
  });

  it("block nothing with refuse_seconds 0", () => {
    const state = cluster([small], ["*"]);
    addFilter(state, framework(1), star, agent(0), res(small), at(7));
    expect(offers(state, 7)).toHaveLength(1);
  });

  it("can be cleared for one role or all roles", () => {
    const state = cluster([small], ["a b"]);
    for (const name of roleNames("a b")) addFilter(state, framework(1), name, agent(0), res(small), at(9));
    clearFilters(state, framework(1), role("a"));
    expect(offers(state)[0]).toContain("c-0001 a");
    clearFilters(state, framework(1), null);
    expect(nextFilterExpiry(state)).toBe(null);
    checkAllocator(state);
  });

  it("are ignored for a role that the framework is not in", () => {
    const state = cluster([small], ["a"]);
    addFilter(state, framework(1), role("b"), agent(0), res(small), at(9));
    expect(nextFilterExpiry(state)).toBe(null);
  });

  it("evict the earliest-expiring filter at the limit", () => {
    const state = cluster(["cpus:100"], ["*"]);
    for (let n = 1; n <= 17; n++) {
      addFilter(state, framework(1), star, agent(0), res(`cpus:${n}`), at(1_000 - n));
    }
    expect(nextFilterExpiry(state)).toBe(983);
    expect(state.agents.get(agent(0))?.filters.get(1)).toHaveLength(16);
    checkAllocator(state);
  });

  it("do not leak when a framework repeatedly declines and revives", () => {
    const state = cluster([small], ["*", "*"]);
    addFilter(state, framework(2), star, agent(0), res(small), at(1));
    for (let n = 0; n < 1_000; n++) {
      addFilter(state, framework(1), star, agent(0), res(small), at(1_000_000 + n));
      revive(state, framework(1), [star]);
    }
    expect(state.expiries.heap.length).toBeLessThan(40);
    expect(state.expiries.buckets.size).toBe(1);
    checkAllocator(state);
  });
});

describe("GPU and remote agents", () => {
  it("offers a GPU agent only to frameworks with GPU_RESOURCES", () => {
    const state = cluster(["cpus:1;gpus:1", small], ["*"]);
    expect(offers(state)).toEqual(["c-S1 c-0001 *: cpus:1; mem:64"]);
    subscribe(state, 2, "*", { gpu: true });
    expect(offers(state)).toEqual(["c-S0 c-0002 *: cpus:1; gpus:1", "c-S1 c-0001 *: cpus:1; mem:64"]);
  });

  it("offers a remote agent only to region-aware frameworks, regardless of others' filters", () => {
    const state = cluster([small, small], ["*"]);
    addFilter(state, framework(1), star, agent(0), res(small), at(9));
    setAgentRemote(state, agent(0), true);
    expect(offers(state)).toEqual(["c-S1 c-0001 *: cpus:1; mem:64"]);
    subscribe(state, 2, "*", { regionAware: true });
    expect(offers(state)).toEqual(["c-S0 c-0002 *: cpus:1; mem:64", "c-S1 c-0001 *: cpus:1; mem:64"]);
    setAgentRemote(state, agent(0), false);
    expect(offers(state)).toEqual(["c-S0 c-0002 *: cpus:1; mem:64", "c-S1 c-0001 *: cpus:1; mem:64"]);
    checkAllocator(state);
  });

  it("offers a remote GPU agent only to frameworks with both capabilities", () => {
    const state = cluster(["cpus:1;gpus:1"], []);
    setAgentRemote(state, agent(0), true);
    subscribe(state, 1, "*", { gpu: true });
    subscribe(state, 2, "*", { regionAware: true });
    expect(offers(state)).toEqual([]);
    subscribe(state, 3, "*", { gpu: true, regionAware: true });
    expect(offers(state)).toEqual(["c-S0 c-0003 *: cpus:1; gpus:1"]);
    checkAllocator(state);
  });

  it("applies the filters of eligible frameworks and does not count ineligible ones", () => {
    const state = cluster(["cpus:1;gpus:1"], ["*", "*"]);
    addFilter(state, framework(1), star, agent(0), res("cpus:1;gpus:1"), at(9));
    checkAllocator(state);
    updateFramework(state, framework(1), { roles: [star], suppressed: [], capabilities: { gpu: true } });
    checkAllocator(state);
    expect(offers(state)).toEqual([]);
    subscribe(state, 3, "*", { gpu: true });
    expect(offers(state)).toEqual(["c-S0 c-0003 *: cpus:1; gpus:1"]);
    updateFramework(state, framework(3), { roles: [star], suppressed: [], capabilities: { gpu: false } });
    expect(offers(state)).toEqual([]);
    updateAgent(state, agent(0), res("cpus:1"));
    checkAllocator(state);
    expect(offers(state)).toEqual(["c-S0 c-0002 *: cpus:1"]);
  });

  it("handles GPUs being added to a fully allocated agent", () => {
    const state = cluster([small], ["*", "*"]);
    addFilter(state, framework(1), star, agent(0), res("cpus:1;mem:64;gpus:1"), at(9));
    trackAllocation(state, framework(2), star, agent(0), res("cpus:1;mem:64;gpus:1"));
    updateAgent(state, agent(0), res("cpus:1;mem:64;gpus:1"));
    checkAllocator(state);
  });

  it("still requires the capability while the GPUs are in use", () => {
    const state = cluster(["cpus:1;gpus:1"], ["*"]);
    subscribe(state, 2, "*", { gpu: true });
    trackAllocation(state, framework(2), star, agent(0), res("gpus:1"));
    setFrameworkActive(state, framework(2), false);
    expect(offers(state)).toEqual([]);
  });
});

describe("framework ids", () => {
  it("break ties by numeric suffix", () => {
    const state = cluster([small, small], []);
    for (const number of [10_000, 9_999]) subscribe(state, number, "*");
    expect(allocate(state, at(0)).map((offer) => offer.frameworkId)).toEqual([
      framework(9_999),
      framework(10_000),
    ]);
  });

  it("do not matter while shares differ", () => {
    const state = cluster([small, small], ["*", "*"]);
    allocateTo(state, framework(1), star, agent(0), res("cpus:0.001"));
    expect(
      allocate(state, at(0)).map(({ frameworkId, resources }) => [frameworkId, formatResources(resources)]),
    ).toEqual([
      [framework(2), "cpus:1; mem:64"],
      [framework(1), "cpus:0.999; mem:64"],
    ]);
  });
});
