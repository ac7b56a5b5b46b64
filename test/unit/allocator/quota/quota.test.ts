// Quota examples. The property tests cover quota against the reference allocator.
import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../../simulations/checkers/state/allocator.ts";
import {
  type AllocatorState,
  addAgent,
  addFilter,
  explain,
  type Resources,
  setQuota,
  sum,
  trackAllocation,
} from "../../../../src/allocator/index.ts";
import { agent, at, cluster, cycle, framework, offers, res, role } from "../helpers.ts";

const fourCpus = "cpus:4;mem:64";

function quota(state: AllocatorState, name: string, guarantees: string, limits: string): void {
  setQuota(state, role(name), { guarantees: amounts(guarantees), limits: amounts(limits) });
}

function amounts(text: string): Map<string, number> {
  return new Map(
    res(text).map(({ name, value }) => [name, value.kind === "scalar" ? value.millis : Number.NaN]),
  );
}

function reserved(text: string, to: string): Resources {
  const meta = JSON.stringify({
    name: "",
    type: "SCALAR",
    reservations: [{ type: "DYNAMIC", role: to }],
  });
  return res(text).map((resource) => ({ ...resource, meta }));
}

describe("a limit", () => {
  it("shrinks an offer to the remaining limit", () => {
    const state = cluster([fourCpus], ["a"]);
    quota(state, "a", "", "cpus:2.5");
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 a: cpus:2.5; mem:64"]);
  });

  it("leaves the remainder for other roles", () => {
    const state = cluster([fourCpus], ["a", "b"]);
    quota(state, "a", "", "cpus:3;mem:32");
    expect(offersWithoutMeta(state)).toEqual([
      "c-S0 c-0001 a: cpus:3; mem:32",
      "c-S0 c-0002 b: cpus:1; mem:32",
    ]);
  });

  it("applies to a parent's whole subtree, and a child's limit only to the child", () => {
    const state = cluster([fourCpus], ["a/x", "a/y"]);
    quota(state, "a", "", "cpus:3");
    quota(state, "a/x", "", "cpus:1;mem:10");
    expect(offersWithoutMeta(state)).toEqual([
      "c-S0 c-0001 a/x: cpus:1; mem:10",
      "c-S0 c-0002 a/y: cpus:2; mem:54",
    ]);
  });

  it("counts the role's reservations exactly once, allocated or not", () => {
    const state = cluster([], ["a"]);
    addAgent(state, agent(0), sum([res(fourCpus), reserved("cpus:2", "a")]));
    quota(state, "a", "", "cpus:3");
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 a: cpus:1; cpus:2; mem:64"]);
    trackAllocation(state, framework(1), role("a"), agent(0), reserved("cpus:2", "a"));
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 a: cpus:1; mem:64"]);
    checkAllocator(state);
  });

  it("of zero withholds all unreserved scalars of that name", () => {
    const state = cluster([fourCpus], ["a"]);
    quota(state, "a", "", "cpus:0;mem:0");
    setQuota(state, role("a"), {
      guarantees: new Map(),
      limits: new Map([
        ["cpus", 0],
        ["mem", 0],
      ]),
    });
    expect(offersWithoutMeta(state)).toEqual([]);
    expect(explain(state, at(0), framework(1)).agents[0]?.verdict).toMatchObject({
      kind: "refused",
      reasons: [
        {
          role: "a",
          reason: {
            kind: "quota",
            bounds: [
              { kind: "limit", role: "a", name: "cpus", limit: 0, consumed: 0 },
              { kind: "limit", role: "a", name: "mem", limit: 0, consumed: 0 },
            ],
          },
        },
      ],
    });
  });
});

describe("a guarantee", () => {
  it("takes precedence over fair sharing", () => {
    const state = cluster([fourCpus, fourCpus], ["a", "b"]);
    trackAllocation(state, framework(2), role("b"), agent(0), res("cpus:4;mem:64"));
    quota(state, "b", "cpus:8", "");
    expect(offersWithoutMeta(state)).toEqual(["c-S1 c-0002 b: cpus:4; mem:64"]);
  });

  it("reserves headroom while the role's frameworks do not use it", () => {
    const state = cluster([fourCpus, fourCpus], ["a", "b"]);
    quota(state, "b", "cpus:5", "");
    for (const agentNumber of [0, 1])
      addFilter(state, framework(2), role("b"), agent(agentNumber), res("cpus:99;mem:99"), at(99));
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 a: cpus:3; mem:64", "c-S1 c-0001 a: mem:64"]);
  });

  it("reserves no headroom once satisfied", () => {
    const state = cluster([fourCpus, fourCpus], ["a", "b"]);
    quota(state, "b", "cpus:4", "");
    trackAllocation(state, framework(2), role("b"), agent(0), res("cpus:4"));
    addFilter(state, framework(2), role("b"), agent(1), res("cpus:99;mem:99"), at(99));
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 a: mem:64", "c-S1 c-0001 a: cpus:4; mem:64"]);
  });

  it("of a child role is part of its parent's guarantee, not added to it", () => {
    const state = cluster([fourCpus], ["b", "a/x"]);
    quota(state, "a", "cpus:3", "");
    quota(state, "a/x", "cpus:2", "");
    addFilter(state, framework(2), role("a/x"), agent(0), res("cpus:99;mem:99"), at(99));
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 b: cpus:1; mem:64"]);
  });

  it("is reported by explain as the reason why other roles get no offer", () => {
    const state = cluster(["cpus:4"], ["a", "b"]);
    quota(state, "b", "cpus:9", "");
    addFilter(state, framework(2), role("b"), agent(0), res("cpus:99"), at(99));
    expect(explain(state, at(0), framework(1)).agents[0]?.verdict).toMatchObject({
      reasons: [
        {
          role: "a",
          reason: { kind: "quota", bounds: [{ kind: "headroom", name: "cpus", free: 4_000, needed: 9_000 }] },
        },
      ],
    });
  });

  it("is combined with the surplus of the same agent into one offer", () => {
    const state = cluster([fourCpus], ["a"]);
    quota(state, "a", "cpus:1", "");
    expect(cycle(state)).toHaveLength(1);
    checkAllocator(state);
  });
});

it("a quota keeps its role in the tree, and removing the quota removes the role", () => {
  const state = cluster([], []);
  quota(state, "a/x", "cpus:1", "cpus:2");
  checkAllocator(state);
  setQuota(state, role("a/x"), null);
  expect(state.roles.size).toBe(0);
  expect(state.quotas.size).toBe(0);
});

/** Returns the offers, formatted without resource metadata. */
function offersWithoutMeta(state: AllocatorState, now = 0, offersMax?: number): string[] {
  return offers(state, now, offersMax).map((offer) =>
    offer.replace(/\(reservations: \[[^\]]*\]\)|\{REV\}|<SHARED>/g, ""),
  );
}
