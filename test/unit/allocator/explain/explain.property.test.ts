// Checks `explain` against the allocator. Predicted offers must be made, and the reported obstacles must be exact: the
// agent is offered once all of them are removed, and not while any one remains.

import { expect, it } from "vitest";
import {
  type AgentVerdict,
  type AllocateOptions,
  type AllocatorState,
  addFilter,
  allocate,
  clearFilters,
  createAllocatorState,
  explain,
  type MinAllocatable,
  type Requirements,
  recoverResources,
  setAgentActive,
  setQuota,
  sum,
  suppress,
  updateAgent,
  updateFramework,
} from "../../../../src/allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../../../../src/kernel/ids.ts";
import { fc } from "../../../support/seeded.ts";
import { at, framework } from "../helpers.ts";
import { apply, arbitraryStep, MINIMUM_CPUS_MILLIS, type Step } from "../random-history.ts";
import { emptyModel, type ReferenceModel } from "../reference.ts";

const LATER = at(1_000_000);
const COMMON_MINIMUM: MinAllocatable = [{ cpus: MINIMUM_CPUS_MILLIS }, { mem: 20_000 }];

type Rejection = Extract<AgentVerdict["verdict"], { kind: "refused" }>["reasons"][number];
type SkipReason = Extract<AgentVerdict["verdict"], { kind: "closed" }>["reason"];
type Obstacle = Rejection | { readonly role: null; readonly reason: SkipReason };

/** One framework's requirements, the same in all its roles. */
interface FrameworkRequirements {
  readonly rack: string | null;
  readonly cpus: number | null;
}

interface World {
  readonly state: AllocatorState;
  readonly model: ReferenceModel;
  readonly now: number;
  readonly requirements: ReadonlyMap<FrameworkId, FrameworkRequirements>;
  readonly minimum: MinAllocatable;
  readonly whitelist: ReadonlySet<string> | null;
}

/** Odd-numbered agents are in rack b. Every third host may be missing from the allowlist. */
const rackOf = (agentId: AgentId) => (Number(agentId.slice(3)) % 2 === 0 ? "a" : "b");

function optionsOf({ requirements, minimum, whitelist }: World): AllocateOptions {
  const requirementsOf = (id: FrameworkId): Requirements | null => {
    const { rack = null, cpus = null } = requirements.get(id) ?? {};
    if (rack === null && cpus === null) return null;
    const inRack = {
      selector: { kind: "attribute", name: "rack" },
      predicate: { kind: "text-equals", value: rack ?? "" },
    } as const;
    return { constraints: rack === null ? null : [[inRack]], minimum: cpus === null ? null : [{ cpus }] };
  };
  const propertiesOf = (agentId: AgentId) => ({
    hostname: agentId,
    region: "r",
    zone: null,
    attributes: [{ name: "rack", text: rackOf(agentId) }],
  });
  return { minimum, whitelist, requirements: { requirementsOf, propertiesOf } };
}

function verdictOn(world: World, id: FrameworkId, agentId: AgentId): AgentVerdict["verdict"] {
  const { agents } = explain(world.state, at(world.now), id, [], optionsOf(world));
  const found = agents.find((each) => each.agentId === agentId);
  if (found === undefined) throw new Error("the agent has no verdict");
  return found.verdict;
}

function isOffered(world: World, id: FrameworkId, agentId: AgentId): boolean {
  const allocations = allocate(world.state, at(world.now), optionsOf(world));
  return allocations.some((each) => each.frameworkId === id && each.agentId === agentId);
}

/** Removes all competition, so that the framework competes only for this agent in `role` (in all its roles if null). */
function withoutCompetitors(world: World, id: FrameworkId, agentId: AgentId, role: RoleName | null): World {
  const state = structuredClone(world.state);
  for (const [other, { clients }] of state.frameworks) {
    suppress(
      state,
      other,
      [...clients.keys()].filter((each) => other !== id || (role !== null && each !== role)),
    );
  }
  declineOtherAgents(state, id, agentId);
  return { ...world, state };
}

function declineOtherAgents(state: AllocatorState, id: FrameworkId, agentId: AgentId): void {
  for (const [role, number] of state.frameworks.get(id)?.clients ?? []) {
    if (state.clients.get(number)?.subscribed !== true) continue;
    for (const [other, { total }] of state.agents)
      if (other !== agentId) addFilter(state, id, role, other, total, LATER);
  }
}

/** Returns the world with these obstacles removed. */
function worldWithout(
  world: World,
  id: FrameworkId,
  agentId: AgentId,
  obstacles: readonly Obstacle[],
): World {
  let next: World = { ...world, state: structuredClone(world.state), model: structuredClone(world.model) };
  for (const obstacle of obstacles) next = removeObstacle(next, id, agentId, obstacle);
  return next;
}

function removeObstacle(world: World, id: FrameworkId, agentId: AgentId, { role, reason }: Obstacle): World {
  const { state, requirements } = world;
  const declared = requirements.get(id) ?? { rack: null, cpus: null };
  switch (reason.kind) {
    case "inactive":
      setAgentActive(state, agentId, true);
      return world;
    case "not-whitelisted":
      return { ...world, whitelist: null };
    case "nothing-free":
      release(state, agentId);
      return world;
    case "no-gpu-capability":
      return withCapability(world, id, "gpu");
    case "remote-region":
      return withCapability(world, id, "regionAware");
    case "not-for-it":
      makePlain(state, agentId);
      return world;
    case "constraint":
      return { ...world, requirements: new Map([...requirements, [id, { ...declared, rack: null }]]) };
    case "minimum":
      return declared.cpus === null
        ? { ...world, minimum: [] }
        : {
            ...world,
            minimum: [],
            requirements: new Map([...requirements, [id, { ...declared, cpus: null }]]),
          };
    case "filter":
      clearFilters(state, id, role);
      declineOtherAgents(state, id, agentId);
      return world;
    case "quota":
      for (const bound of reason.bounds) {
        if (bound.kind === "limit") removeQuotaBound(state, bound.role, "limits", bound.name);
        else
          for (const { role: other } of bound.roles) removeQuotaBound(state, other, "guarantees", bound.name);
      }
      return world;
    default:
      throw new Error(`${reason.kind} is not specific to one framework`);
  }
}

function release(state: AllocatorState, agentId: AgentId): void {
  for (const [number, held] of [...(state.agents.get(agentId)?.allocations ?? [])]) {
    const client = state.clients.get(number);
    if (client !== undefined) recoverResources(state, client.frameworkId, client.role, agentId, held);
  }
}

function withCapability(world: World, id: FrameworkId, capability: "gpu" | "regionAware"): World {
  const known = [...world.model.frameworks].find(([number]) => framework(number) === id)?.[1];
  if (known === undefined) throw new Error("the framework is unknown");
  known[capability] = true;
  const { gpu, regionAware, special } = known;
  const clients = [...(world.state.frameworks.get(id)?.clients ?? [])].filter(
    ([, number]) => world.state.clients.get(number)?.subscribed === true,
  );
  const suppressed = clients.filter(([, number]) => world.state.clients.get(number)?.suppressed === true);
  updateFramework(world.state, id, {
    roles: clients.map(([role]) => role),
    suppressed: suppressed.map(([role]) => role),
    capabilities: { gpu, regionAware, refined: special, revocable: special, shared: special },
  });
  return world;
}

/** Makes the agent's free resources plain and unreserved. */
function makePlain(state: AllocatorState, agentId: AgentId): void {
  const { allocated, free } = state.agents.get(agentId) ?? { allocated: [], free: [] };
  const plain = free.map((resource) => [{ ...resource, meta: "" }]);
  updateAgent(state, agentId, sum([allocated, ...plain]));
}

function removeQuotaBound(
  state: AllocatorState,
  role: RoleName,
  field: "limits" | "guarantees",
  name: string,
): void {
  const quota = state.roles.get(role)?.quota;
  if (quota === null || quota === undefined) throw new Error(`${role} has no quota`);
  const rest = new Map([...quota[field]].filter(([each]) => each !== name));
  setQuota(state, role, { ...quota, [field]: rest });
}

/** Skip reasons that depend only on the agent. */
const AGENT_REASONS: ReadonlySet<string> = new Set(["inactive", "not-whitelisted", "nothing-free"]);

function obstaclesIn(verdict: AgentVerdict["verdict"]): readonly Obstacle[] {
  if (verdict.kind === "refused") return verdict.reasons;
  if (verdict.kind !== "closed") return [];
  const { reason, also = [], own } = verdict;
  const ofAgent = [...(AGENT_REASONS.has(reason.kind) ? [reason] : []), ...also.map((kind) => ({ kind }))];
  return [...ofAgent.map((each) => ({ role: null, reason: each })), ...own];
}

/** Quota is cluster-wide, so freeing or unreserving an agent's resources also changes the quota bounds. */
function affectsQuotas(obstacles: readonly Obstacle[], { state }: World): boolean {
  const affectingKinds = new Set(["inactive", "nothing-free", "not-for-it"]);
  return state.quotas.size > 0 && obstacles.some(({ reason }) => affectingKinds.has(reason.kind));
}

/** A shared volume cannot be converted while a task uses it. */
function isSharedAndHeld({ state }: World, agentId: AgentId, obstacles: readonly Obstacle[]): boolean {
  const isHeld = state.agents.get(agentId)?.allocated.some(({ meta }) => meta.includes("shared"));
  return isHeld === true && obstacles.some(({ reason }) => reason.kind === "not-for-it");
}

const initialSteps = ["agent", "framework", "agent", "framework", "agent", "framework"].map(
  (kind) => ({ kind }) as Step,
);
const quotas = fc.array(
  fc.record({ kind: fc.constant("quota" as const), role: fc.nat({ max: 4 }), quota: fc.nat({ max: 6 }) }),
  { maxLength: 4 },
);
const histories = fc
  .tuple(quotas, fc.array(arbitraryStep, { maxLength: 30 }))
  .map(([first, rest]): Step[] => [...first, ...initialSteps, ...rest]);
const arbitraryRequirements = fc.array(
  fc.record({ rack: fc.constantFrom(null, null, "a"), cpus: fc.constantFrom(null, null, 0, 1_500) }),
  { minLength: 3, maxLength: 3 },
);
const hosts = fc.constantFrom(null, null, new Set(["c-S0", "c-S1"]));

/** Regression case: the only resource left for a role is a shared volume in use. */
const held: Step[] = [
  ...initialSteps,
  { kind: "resize", n: 4, total: 8 },
  { kind: "cycle" },
  { kind: "decline", n: 0, refuse: 0 },
  { kind: "use", n: 0, part: 8, refuse: 0 },
  { kind: "agent" },
];
/** The only resource left for a role is an indivisible shared volume that exceeds its remaining limit. */
const tooLarge: Step[] = [
  ...initialSteps,
  { kind: "agent" },
  { kind: "resize", n: 0, total: 4 },
  { kind: "quota", role: 1, quota: 6 },
  { kind: "agent" },
];

it("reports exactly the obstacles that prevent an offer", async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(histories, arbitraryRequirements, hosts, (steps, declared, whitelist) => {
      const [state, model] = [createAllocatorState(), emptyModel()];
      const time = { now: 0, nextAgent: 0, nextFramework: 0 };
      for (const step of steps) apply(state, model, time, step);
      const requirements = new Map(declared.map((each, number) => [framework(number), each]));
      const contended: World = {
        state,
        model,
        now: time.now,
        requirements,
        minimum: COMMON_MINIMUM,
        whitelist,
      };
      for (const id of state.frameworks.keys()) {
        for (const agentId of state.agents.keys()) {
          for (const role of competingRoles(contended, id))
            checkAlone(withoutCompetitors(contended, id, agentId, role), id, agentId, seen);
          checkWithCompetitors(contended, id, agentId);
        }
      }
    }),
    {
      seed: 12,
      numRuns: 60,
      examples: [
        [held, [], null],
        [tooLarge, [], null],
      ],
    },
  );
  // The histories must cover every kind of obstacle.
  expect([...seen].sort()).toEqual(
    [
      "constraint",
      "filter",
      "inactive",
      "minimum",
      "no-gpu-capability",
      "not-for-it",
      "not-whitelisted",
    ].concat(["nothing-free", "quota", "remote-region"]),
  );
});

function checkAlone(world: World, id: FrameworkId, agentId: AgentId, seen: Set<string>): void {
  const verdict = verdictOn(world, id, agentId);
  const obstacles = obstaclesIn(verdict);
  const message = `${id} ${agentId} ${JSON.stringify(verdict)}`;
  for (const { reason } of obstacles) seen.add(reason.kind);
  expect(isOffered(world, id, agentId), message).toBe(verdict.kind === "offered");
  if (
    verdict.kind === "offered" ||
    affectsQuotas(obstacles, world) ||
    isSharedAndHeld(world, agentId, obstacles)
  )
    return;
  expect(obstacles.length, message).toBeGreaterThan(0);
  expect(isOffered(worldWithout(world, id, agentId, obstacles), id, agentId), `without all ${message}`).toBe(
    true,
  );
  for (const remaining of obstacles) {
    const others = obstacles.filter((each) => each !== remaining);
    const isOfferedAnyway = isOffered(worldWithout(world, id, agentId, others), id, agentId);
    expect(isOfferedAnyway, `with ${remaining.reason.kind} alone ${message}`).toBe(false);
  }
}

/**
 * With competitors: an outranked framework gets the offer once they are removed, and the obstacles are still complete.
 */
function checkWithCompetitors(contended: World, id: FrameworkId, agentId: AgentId): void {
  const verdict = verdictOn(contended, id, agentId);
  const message = `with competitors: ${id} ${agentId} ${JSON.stringify(verdict)}`;
  const obstacles = obstaclesIn(verdict);
  if (
    verdict.kind === "offered" ||
    verdict.kind === "not-competing" ||
    affectsQuotas(obstacles, contended) ||
    isSharedAndHeld(contended, agentId, obstacles)
  )
    return;
  const unobstructed = worldWithout(withoutCompetitors(contended, id, agentId, null), id, agentId, obstacles);
  expect(isOffered(unobstructed, id, agentId), message).toBe(true);
}

function competingRoles({ state }: World, id: FrameworkId): readonly RoleName[] {
  const clients = state.frameworks.get(id)?.clients ?? new Map();
  return [...clients].filter(([, number]) => state.clients.get(number)?.live === true).map(([role]) => role);
}
