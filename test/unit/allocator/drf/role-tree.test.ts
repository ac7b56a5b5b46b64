// Hierarchical roles: shares, weights and tie-breaking at every level. The property tests cover the same against the
// reference allocator.
import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../../simulations/checkers/state/allocator.ts";
import { type AllocatorState, recoverResources, setWeight } from "../../../../src/allocator/index.ts";
import { cluster, cycle, role, subscribe } from "../helpers.ts";

const unit = "cpus:1;mem:64";

function agents(count: number): string[] {
  return Array.from({ length: count }, () => unit);
}

/** Returns the number of agents allocated to each role, as `a:2 a/x:1`. */
function agentsPerRole(state: AllocatorState): string {
  const counts = new Map<string, number>();
  for (const { role: name } of cycle(state)) counts.set(name, (counts.get(name) ?? 0) + 1);
  checkAllocator(state);
  return [...counts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, count]) => `${name}:${count}`)
    .join(" ");
}

describe("the role tree", () => {
  it("divides resources among top-level roles first, regardless of their number of children", () => {
    expect(agentsPerRole(cluster(agents(12), ["eng/ads", "eng/web", "eng/mail", "sales"]))).toBe(
      "eng/ads:2 eng/mail:2 eng/web:2 sales:6",
    );
  });

  it("treats a role's own frameworks as one more child with weight 1", () => {
    const state = cluster(agents(12), ["eng", "eng", "eng/ads"]);
    setWeight(state, role("eng"), 9_000);
    setWeight(state, role("eng/ads"), 2_000);
    expect(agentsPerRole(state)).toBe("eng:4 eng/ads:8");
  });

  it("applies a role's weight only among its siblings", () => {
    const state = cluster(agents(18), ["eng/ads", "eng/web", "sales"]);
    setWeight(state, role("eng"), 2_000);
    setWeight(state, role("eng/web"), 5_000);
    expect(agentsPerRole(state)).toBe("eng/ads:2 eng/web:10 sales:6");
  });

  it("supports deep nesting", () => {
    expect(agentsPerRole(cluster(agents(8), ["a/b/c/d", "a/b/c", "a", "b"]))).toBe(
      "a:2 a/b/c:1 a/b/c/d:1 b:4",
    );
  });

  it("does not treat a role with the same name prefix as a child", () => {
    expect(agentsPerRole(cluster(agents(4), ["eng", "engine", "eng/x"]))).toBe("eng:1 eng/x:1 engine:2");
  });
});

describe("tie-breaking in the role tree", () => {
  /** Returns the sequence of offers when all are declined without a filter. */
  function offerSequence(state: AllocatorState, count: number): string[] {
    return Array.from({ length: count }, () => {
      const [offer] = cycle(state, 0, 1);
      if (offer === undefined) return "none";
      recoverResources(state, offer.frameworkId, offer.role, offer.agentId, offer.resources);
      return offer.role;
    });
  }

  it("alternates between equal shares at each level", () => {
    const state = cluster([unit], ["a/x", "a/y", "b"]);
    expect(offerSequence(state, 8)).toEqual(["a/x", "b", "a/y", "b", "a/x", "b", "a/y", "b"]);
  });

  it("does not favor frameworks that join a role whose children have had many offers", () => {
    const state = cluster([unit], ["a/x"]);
    offerSequence(state, 9);
    subscribe(state, 2, "a");
    expect(offerSequence(state, 4)).toEqual(["a", "a/x", "a", "a/x"]);
  });

  it("does not favor a new child of a role whose frameworks have had many offers", () => {
    const state = cluster([unit], ["a"]);
    offerSequence(state, 9);
    subscribe(state, 2, "a/x");
    expect(offerSequence(state, 4)).toEqual(["a", "a/x", "a", "a/x"]);
  });

  it("does not favor a new subtree", () => {
    const state = cluster([unit], ["a/x"]);
    offerSequence(state, 9);
    subscribe(state, 2, "b/y/z");
    expect(offerSequence(state, 4)).toEqual(["a/x", "b/y/z", "a/x", "b/y/z"]);
  });
});
