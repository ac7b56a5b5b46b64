// Optimistic offers: resources that are offered but unused may also be offered to other frameworks. The first ACCEPT in
// the log wins, and resources in use are never offered.
import { describe, expect, it } from "vitest";
import { formatResources } from "../../../../src/allocator/index.ts";
import { why } from "../../../../src/explain/cluster/why.ts";
import { asId, type FrameworkId } from "../../../../src/kernel/ids.ts";
import type { Conversion } from "../../../../src/state/commands.ts";
import type { Offer } from "../../../../src/state/model.ts";
import { policyOf } from "../../../../src/state/policy.ts";
import { decodeSnapshot, digest, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { Cluster, frameworkEvents, scalars, sentStates, taskSpec } from "../support/cluster.ts";

const AGENT = scalars({ cpus: 4, mem: 4_096 });

function clusterWith(optimisticAfterMs: number | null): Cluster {
  const cluster = new Cluster();
  cluster.setPolicy({ optimisticAfterMs });
  return cluster;
}

/** The first framework holds an offer for the whole of the only agent. The second has waited equally long. */
function clusterWithHoarder(optimisticAfterMs: number | null) {
  const cluster = clusterWith(optimisticAfterMs);
  const agentId = cluster.agent(AGENT);
  const hoarder = cluster.subscribe();
  const held = cluster.offer();
  const other = cluster.subscribe({ roles: [asId("other")] });
  return { cluster, agentId, hoarder, held, other };
}

function offersTo(cluster: Cluster, frameworkId: FrameworkId): readonly Offer[] {
  return [...cluster.state.offers.values()].filter((offer) => offer.frameworkId === frameworkId);
}

function onlyOfferTo(cluster: Cluster, frameworkId: FrameworkId): Offer {
  const [offer, ...more] = offersTo(cluster, frameworkId);
  if (offer === undefined || more.length > 0) throw new Error("expected exactly one offer");
  return offer;
}

function rescinded(
  effects: Parameters<typeof frameworkEvents>[0],
  frameworkId: FrameworkId,
): readonly string[] {
  return frameworkEvents(effects, frameworkId).flatMap((event) =>
    event.kind === "rescind" ? [event.offerId] : [],
  );
}

function reserve(cpus: number, role: string): Conversion {
  const reservations = [{ type: "DYNAMIC", role, principal: "p" }];
  const meta = JSON.stringify({ name: "", type: "SCALAR", reservations });
  return {
    kind: "convert",
    type: "RESERVE",
    operationId: null,
    resources: scalars({ cpus }).map((each) => ({ ...each, meta })),
    source: null,
    invalid: null,
  };
}

describe("with optimistic offers disabled, as in Mesos", () => {
  it("an outstanding offer blocks its resources for all other frameworks", () => {
    const { cluster, other } = clusterWithHoarder(null);
    cluster.wait(3_600_000);
    expect(cluster.allocate()).toEqual([]);
    expect(offersTo(cluster, other)).toEqual([]);
  });
});

it("resources that an ACCEPT reserves are not held by others, even if it unreserves them again", () => {
  const { cluster, hoarder, held, other } = clusterWithHoarder(0);
  cluster.allocate();
  const reserveOperation = reserve(2, "other");
  const unreserveOperation = { ...reserveOperation, type: "UNRESERVE" } as const;
  const effects = cluster.acceptWith([onlyOfferTo(cluster, other)], [reserveOperation, unreserveOperation]);
  expect(rescinded(effects, hoarder)).toEqual([held.id]);
});

describe("a framework without an offer for the configured time", () => {
  it("is offered resources that another holds, but not earlier", () => {
    const { cluster, other } = clusterWithHoarder(5_000);
    cluster.wait(4_999);
    expect(cluster.allocate()).toEqual([]);
    cluster.wait(1);
    const [optimisticOffer, ...more] = cluster.allocate();
    expect(more).toEqual([]);
    expect(optimisticOffer).toMatchObject({
      frameworkId: other,
      role: "other",
      optimistic: true,
      resources: AGENT,
    });
  });

  it("gets the offer immediately if the time is zero", () => {
    const { cluster, other } = clusterWithHoarder(0);
    expect(cluster.allocate()).toMatchObject([{ frameworkId: other, optimistic: true }]);
  });

  it("gets only one such offer until it responds", () => {
    const { cluster } = clusterWithHoarder(0);
    expect(cluster.allocate()).toHaveLength(1);
    cluster.wait(60_000);
    expect(cluster.allocate()).toEqual([]);
  });

  it("gets another the same time after declining, but not while its filter is active", () => {
    const { cluster, other } = clusterWithHoarder(5_000);
    cluster.wait(5_000);
    cluster.allocate();
    cluster.decline(other, [onlyOfferTo(cluster, other).id], 0);
    // The hoarder's offer is now equally old, so it no longer blocks other frameworks.
    expect(cluster.allocate()).toMatchObject([{ frameworkId: other, optimistic: true }]);
    cluster.decline(other, [onlyOfferTo(cluster, other).id], 20_000);
    cluster.wait(19_999);
    expect(cluster.allocate()).toEqual([]);
    cluster.wait(1);
    expect(cluster.allocate()).toMatchObject([{ frameworkId: other, optimistic: true }]);
  });

  it("is not offered resources that tasks use", () => {
    const { cluster, held, other } = clusterWithHoarder(0);
    cluster.accept([held], [taskSpec("t", held.agentId, { cpus: 3 })]);
    cluster.wait(1_000);
    cluster.allocate();
    const [offer] = offersTo(cluster, other);
    expect(offer === undefined ? "" : formatResources(offer.resources)).toBe("cpus:1; mem:4064");
  });

  it("is offered its minimum from free and held resources combined", () => {
    const cluster = clusterWith(10_000);
    cluster.agent(AGENT);
    const hoarder = cluster.subscribe();
    const held = cluster.offer();
    const minimum = [{ cpus: 4_000 }];
    const other = cluster.subscribe({
      roles: [asId("other")],
      minimums: [{ role: asId("other"), minimum }],
    });
    // Half of the agent is used and half is briefly free. The hoarder takes the free half again.
    cluster.accept([held], [taskSpec("t", held.agentId, { cpus: 2 })]);
    cluster.wait(10_000);
    cluster.allocate();
    expect(offersTo(cluster, other)).toEqual([]);
    cluster.status(hoarder, "t", "TASK_FINISHED");
    cluster.wait(1_000);
    cluster.allocate();
    expect(offersTo(cluster, other).map(({ resources }) => formatResources(resources))).toEqual([
      "cpus:4; mem:4096",
    ]);
  });

  it("does not change shares or free resources", () => {
    const { cluster, agentId, hoarder } = clusterWithHoarder(0);
    const before = structuredClone(cluster.state.allocator.roles.get(asId("other"))?.allocated);
    cluster.allocate();
    expect(cluster.state.allocator.roles.get(asId("other"))?.allocated).toEqual(before);
    expect(cluster.state.allocator.agents.get(agentId)?.free).toEqual([]);
    expect(offersTo(cluster, hoarder)).toHaveLength(1);
  });
});

describe("an offer that is outstanding for the configured time", () => {
  it("is also made to one other framework per cycle, even if that framework has other offers", () => {
    const cluster = clusterWith(5_000);
    cluster.agent(AGENT);
    const hoarder = cluster.subscribe();
    cluster.allocate();
    const busy = cluster.subscribe({ roles: [asId("busy")] });
    cluster.agent(scalars({ cpus: 1, mem: 64 }));
    cluster.wait(4_000);
    cluster.allocate();
    expect(offersTo(cluster, busy)).toHaveLength(1);
    cluster.wait(1_000);
    cluster.allocate();
    expect(offersTo(cluster, busy).map(({ optimistic }) => optimistic)).toEqual([undefined, true]);
    expect(offersTo(cluster, hoarder)).toHaveLength(1);
  });
});

describe("the first ACCEPT in the log wins", () => {
  it("the hoarder loses its offer, with a RESCIND, and its late ACCEPT gets TASK_LOST", () => {
    const { cluster, agentId, hoarder, held, other } = clusterWithHoarder(1_000);
    cluster.wait(1_000);
    cluster.allocate();
    const effects = cluster.accept([onlyOfferTo(cluster, other)], [taskSpec("quick", agentId, { cpus: 1 })]);
    expect(rescinded(effects, hoarder)).toEqual([held.id]);
    expect(cluster.task(other, "quick").state).toBe("TASK_STAGING");
    const late = cluster.accept([held], [taskSpec("late", agentId)]);
    expect(sentStates(late, hoarder)).toEqual(["TASK_DROPPED"]);
    expect(cluster.framework(hoarder).tasks.size).toBe(0);
  });

  it("if the hoarder accepts first, the optimistic offers are rescinded", () => {
    const { cluster, agentId, hoarder, held, other } = clusterWithHoarder(1_000);
    cluster.wait(1_000);
    cluster.allocate();
    const optimisticOffer = onlyOfferTo(cluster, other);
    const effects = cluster.accept([held], [taskSpec("first", agentId, { cpus: 0.1 })]);
    expect(rescinded(effects, other)).toEqual([optimisticOffer.id]);
    expect(cluster.task(hoarder, "first").state).toBe("TASK_STAGING");
  });

  it("an ACCEPT that uses nothing rescinds no offers", () => {
    const { cluster, other, held } = clusterWithHoarder(0);
    cluster.allocate();
    const effects = cluster.accept([onlyOfferTo(cluster, other)], []);
    expect(effects).toEqual([]);
    expect(cluster.state.offers.has(held.id)).toBe(true);
  });

  it("if several frameworks hold parts of an agent, the oldest offer is rescinded", () => {
    const cluster = clusterWith(1_000);
    cluster.agent(AGENT);
    const first = cluster.subscribe();
    const held = cluster.offer();
    cluster.accept([held], [taskSpec("t", held.agentId, { cpus: 2 })]);
    const older = cluster.offer();
    cluster.status(first, "t", "TASK_FINISHED");
    const second = cluster.subscribe({ roles: [asId("second")] });
    cluster.allocate();
    const younger = onlyOfferTo(cluster, second);
    const third = cluster.subscribe({ roles: [asId("third")] });
    cluster.wait(1_000);
    cluster.allocate();
    const optimisticOffer = onlyOfferTo(cluster, third);
    expect(optimisticOffer.resources).toEqual(AGENT);
    const effects = cluster.accept([optimisticOffer], [taskSpec("u", held.agentId, { cpus: 1 })]);
    expect(rescinded(effects, first)).toEqual([older.id]);
    expect(rescinded(effects, second)).not.toContain(younger.id);
  });

  it("an operator's reservation rescinds the optimistic offers that contain the resources", () => {
    const { cluster, agentId, held, other, hoarder } = clusterWithHoarder(0);
    cluster.allocate();
    const optimisticOffer = onlyOfferTo(cluster, other);
    const effects = cluster.do({ kind: "operate", agentId, operation: reserve(1, "dev") });
    expect(rescinded(effects, hoarder)).toEqual([held.id]);
    expect(rescinded(effects, other)).toEqual([optimisticOffer.id]);
  });
});

describe("quotas", () => {
  it("count optimistic offers against a role's limit", () => {
    const { cluster, other } = clusterWithHoarder(0);
    const quota = { guarantees: [], limits: [["cpus", 1_000] as const] };
    cluster.do({ kind: "update-quotas", quotas: [{ role: asId("other"), quota }], force: true });
    cluster.wait(1_000);
    cluster.allocate();
    expect(formatResources(onlyOfferTo(cluster, other).resources)).toBe("cpus:1; mem:4096");
    cluster.agent(AGENT);
    cluster.wait(1_000);
    cluster.allocate();
    const cpus = offersTo(cluster, other).flatMap(({ resources }) =>
      resources.flatMap(({ name, value }) =>
        name === "cpus" && value.kind === "scalar" ? [value.millis] : [],
      ),
    );
    expect(cpus).toEqual([1_000]);
  });

  it("are not exceeded when optimistic offers are disabled, because all of them are rescinded", () => {
    const { cluster, other } = clusterWithHoarder(0);
    const quota = { guarantees: [], limits: [["cpus", 4_000] as const] };
    cluster.do({ kind: "update-quotas", quotas: [{ role: asId("other"), quota }], force: true });
    cluster.wait(1_000);
    cluster.allocate();
    const policy = policyOf({ optimisticAfterMs: null });
    const optimisticOffer = onlyOfferTo(cluster, other);
    const effects = cluster.do({ kind: "set-policy", policy });
    expect(rescinded(effects, other)).toEqual([optimisticOffer.id]);
    cluster.agent(AGENT);
    cluster.wait(1_000);
    cluster.allocate();
    expect(onlyOfferTo(cluster, other)).not.toHaveProperty("optimistic");
  });

  it("rescind all optimistic offers when they change", () => {
    const { cluster, other } = clusterWithHoarder(0);
    cluster.allocate();
    const optimisticOffer = onlyOfferTo(cluster, other);
    const quota = { guarantees: [], limits: [["cpus", 9_000] as const] };
    const effects = cluster.do({
      kind: "update-quotas",
      quotas: [{ role: asId("dev"), quota }],
      force: false,
    });
    expect(rescinded(effects, other)).toEqual([optimisticOffer.id]);
  });
});

describe("a restored state", () => {
  it("retains optimistic offers and wait times", () => {
    const { cluster, agentId, held, hoarder, other } = clusterWithHoarder(5_000);
    cluster.wait(5_000);
    cluster.allocate();
    const before = digest(cluster.state);
    const restored = decodeSnapshot(encodeSnapshot(cluster.state));
    if (!restored.ok) throw new Error(restored.error.message);
    cluster.state = restored.value;
    expect(digest(cluster.state)).toBe(before);
    const effects = cluster.accept([onlyOfferTo(cluster, other)], [taskSpec("t", agentId)]);
    expect(rescinded(effects, hoarder)).toEqual([held.id]);
  });
});

describe("why", () => {
  it("reports which framework holds an agent, since when, and when the resources will be offered to others", () => {
    const { cluster, hoarder, other } = clusterWithHoarder(5_000);
    cluster.wait(2_000);
    const report = why(cluster.state, cluster.context().now, { frameworkId: other });
    expect(report?.roles?.[0]?.waiting).toEqual({
      since: cluster.now - 2_000,
      seesAllFrom: cluster.now + 3_000,
    });
    expect(report?.agents[0]?.holders).toMatchObject([
      { frameworkId: hoarder, offeredSince: cluster.now - 2_000, sharedFrom: cluster.now + 3_000 },
    ]);
    expect(report?.agents[0]?.verdict.kind).toBe("closed");
  });

  it("reports that the next cycle makes an optimistic offer", () => {
    const { cluster, other } = clusterWithHoarder(5_000);
    cluster.wait(5_000);
    const report = why(cluster.state, cluster.context().now, { frameworkId: other }, scalars({ cpus: 4 }));
    expect(report?.agents[0]).toMatchObject({
      verdict: { kind: "offered", parts: [{ role: "other", resources: AGENT, optimistic: true }] },
      lacksFree: [],
    });
  });

  it("omits optimistic offers while they are disabled", () => {
    const { cluster, other } = clusterWithHoarder(null);
    const report = why(cluster.state, cluster.context().now, { frameworkId: other });
    expect(report?.roles?.[0]).not.toHaveProperty("waiting");
    expect(report?.agents[0]?.holders[0]).not.toHaveProperty("sharedFrom");
  });
});
