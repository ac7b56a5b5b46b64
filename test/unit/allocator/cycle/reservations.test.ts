// Allocation of reserved, revocable and shared resources.
import { describe, expect, it } from "vitest";
import { checkAllocator } from "../../../../simulations/checkers/state/allocator.ts";
import {
  type AllocatorState,
  addAgent,
  addFilter,
  explain,
  type Resources,
  recoverResources,
  removeAgent,
  sum,
  trackAllocation,
  updateAgent,
  updateFramework,
} from "../../../../src/allocator/index.ts";
import { agent, at, cluster, cycle, framework, offers, res, role, subscribe } from "../helpers.ts";

function reserved(text: string, ...stack: readonly string[]): Resources {
  const reservations = stack.map((name) => ({ type: "DYNAMIC", role: name }));
  return withMeta(text, { reservations });
}

function withMeta(text: string, fields: object): Resources {
  const meta = JSON.stringify({ name: "", type: "SCALAR", ...fields });
  return res(text).map((resource) => ({ ...resource, meta }));
}

function withAgent(frameworks: readonly string[], ...total: readonly Resources[]): AllocatorState {
  const state = cluster([], frameworks);
  addAgent(state, agent(0), sum(total));
  return state;
}

const plain = res("cpus:1;mem:64");

describe("reserved resources", () => {
  it("are offered to their role along with unreserved resources; other roles get only the unreserved ones", () => {
    const state = withAgent(["ads", "eng"], plain, reserved("cpus:2", "eng"));
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 ads: cpus:1; mem:64", "c-S0 c-0002 eng: cpus:2"]);
    checkAllocator(state);
  });

  it("are offered to descendant roles, but not to ancestors or siblings", () => {
    expect(offersWithoutMeta(withAgent(["eng/ads/x"], reserved("cpus:2", "eng/ads")))).toHaveLength(1);
    expect(
      offersWithoutMeta(withAgent(["eng", "eng/web", "eng/adsx"], reserved("cpus:2", "eng/ads"))),
    ).toEqual([]);
  });

  it("require RESERVATION_REFINEMENT if they are refined", () => {
    const state = withAgent(["eng/ads"], reserved("cpus:2", "eng", "eng/ads"), plain);
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 eng/ads: cpus:1; mem:64"]);
    updateFramework(state, framework(1), {
      roles: [role("eng/ads")],
      suppressed: [],
      capabilities: { gpu: false, refined: true },
    });
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 eng/ads: cpus:1; cpus:2; mem:64"]);
  });

  it("count toward the role's share only while allocated", () => {
    const state = withAgent(["a", "b"], reserved("cpus:8", "a"));
    addAgent(state, agent(1), plain);
    setFilter(state, 1, 0, "a", reserved("cpus:8", "a"));
    expect(offersWithoutMeta(state)).toEqual(["c-S1 c-0001 a: cpus:1; mem:64"]);
  });

  it("are considered by a filter only if the role could be offered them", () => {
    const state = withAgent(["a"], plain, reserved("cpus:8", "b"));
    setFilter(state, 1, 0, "a", plain);
    expect(offersWithoutMeta(state)).toEqual([]);
    updateAgent(state, agent(0), sum([plain, reserved("cpus:8", "b"), reserved("cpus:1", "a")]));
    expect(offersWithoutMeta(state)).toHaveLength(1);
    checkAllocator(state);
  });

  it("leave no role entry behind when the agent is removed", () => {
    const state = withAgent([], reserved("cpus:2;mem:5", "eng/ads"));
    expect([...state.roles.keys()]).toEqual(["eng", "eng/ads"]);
    checkAllocator(state);
    removeAgent(state, agent(0));
    expect(state.roles.size).toBe(0);
  });

  it("are reported by explain when nothing else is free", () => {
    const state = withAgent(["a"], reserved("cpus:8", "b"));
    expect(explain(state, at(0), framework(1)).agents[0]?.verdict).toEqual({
      kind: "refused",
      reasons: [{ role: "a", reason: { kind: "not-for-it", free: reserved("cpus:8", "b") } }],
    });
  });
});

describe("revocable and shared resources", () => {
  it.each([
    ["revocable", { revocable: {} }],
    ["shared", { shared: {} }],
  ])("%s resources are offered only to frameworks with the capability", (kind, fields) => {
    const state = withAgent(["*"], plain, withMeta("cpus:4", fields));
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 *: cpus:1; mem:64"]);
    const capabilities = { gpu: false, [kind]: true };
    updateFramework(state, framework(1), { roles: [role("*")], suppressed: [], capabilities });
    expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 *: cpus:1; cpus:4; mem:64"]);
  });

  it("are counted while they are allocated", () => {
    const state = withAgent(["*"], withMeta("cpus:4", { revocable: {} }));
    trackAllocation(state, framework(1), role("*"), agent(0), withMeta("cpus:3", { revocable: {} }));
    checkAllocator(state);
    recoverResources(state, framework(1), role("*"), agent(0), withMeta("cpus:3", { revocable: {} }));
    checkAllocator(state);
  });
});

describe("the remainder of an agent", () => {
  it("is merged with the same role's earlier allocation into one offer", () => {
    const state = withAgent(["a", "b"], plain, reserved("cpus:2", "a"), reserved("cpus:3", "b"));
    const allocations = cycle(state);
    expect(allocations).toHaveLength(2);
    checkAllocator(state);
  });

  it("is allocated in the same cycle, even after the offer limit is reached", () => {
    const state = withAgent(["a", "b"], plain, reserved("cpus:3", "b"));
    expect(offersWithoutMeta(state, 0, 1)).toEqual([
      "c-S0 c-0001 a: cpus:1; mem:64",
      "c-S0 c-0002 b: cpus:3",
    ]);
  });
});

function setFilter(
  state: AllocatorState,
  number: number,
  agentNumber: number,
  name: string,
  resources: Resources,
): void {
  addFilter(state, framework(number), role(name), agent(agentNumber), resources, at(60_000));
}

it("a framework that subscribes later is offered its role's reservations", () => {
  const state = withAgent([], reserved("cpus:2", "eng"));
  subscribe(state, 1, "eng");
  expect(offersWithoutMeta(state)).toEqual(["c-S0 c-0001 eng: cpus:2"]);
});

/** Returns the offers, formatted without resource metadata. */
function offersWithoutMeta(state: AllocatorState, now = 0, offersMax?: number): string[] {
  return offers(state, now, offersMax).map((offer) =>
    offer.replace(/\(reservations: \[[^\]]*\]\)|\{REV\}|<SHARED>/g, ""),
  );
}
