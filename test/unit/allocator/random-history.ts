// Generates random operation histories and applies them to both the allocator and the reference model.

import {
  type AllocatorState,
  addAgent,
  addFilter,
  addFramework,
  allocateTo,
  clearFilters,
  contains,
  expireFilters,
  type Quota,
  type Resources,
  recoverResources,
  removeAgent,
  removeFramework,
  revive,
  setAgentActive,
  setAgentRemote,
  setFrameworkActive,
  setQuota,
  setWeight,
  sum,
  suppress,
  trackAllocation,
  updateAgent,
  updateFramework,
} from "../../../src/allocator/index.ts";
import { fc } from "../../support/seeded.ts";
import { agent, at, framework, res, role } from "./helpers.ts";
import {
  ancestry,
  applyOffer,
  groupsBelow,
  isLive,
  isShared,
  isWithin,
  liveFrameworks,
  type ReferenceModel,
  type ReferenceQuota,
  referenceCycle,
  removeAllocation,
  unallocated,
} from "./reference.ts";

/** Sorted by name. */
export const ROLES = ["a", "a/x", "a/x/z", "a/y", "b"] as const;
export const MINIMUM_CPUS_MILLIS = 500;

/** Returns the metadata for a stack of reservations. */
function reservedTo(...stack: readonly string[]): string {
  return JSON.stringify({
    name: "",
    type: "SCALAR",
    reservations: stack.map((name) => ({ type: "DYNAMIC", role: name })),
  });
}

function sharedBy(name: string): string {
  const disk = { persistence: { id: name }, volume: { mode: "RW", container_path: "v" } };
  return JSON.stringify({ ...(JSON.parse(reservedTo(name)) as object), disk, shared: {} });
}

function special(text: string, meta: string): Resources {
  return res(text).map((resource) => ({ ...resource, meta }));
}

const TO_A = reservedTo("a");
const TO_A_X = reservedTo("a/x");
const REFINED = reservedTo("a", "a/x");
const REVOCABLE = JSON.stringify({ name: "", type: "SCALAR", revocable: {} });
const SHARED_BY_A = sharedBy("a");
const SHARED_BY_A_X = sharedBy("a/x");
const TOTALS = [
  res("cpus:4;mem:64"),
  res("cpus:4;mem:64;ports:[1-9]"),
  res("cpus:2;gpus:1"),
  res("cpus:1;mem:256"),
  res("mem:5"),
  sum([special("cpus:1;mem:16", TO_A), res("mem:16")]),
  sum([res("cpus:2;mem:16"), special("cpus:2;mem:4", TO_A_X), special("cpus:1", REFINED)]),
  sum([res("cpus:1;mem:16"), special("cpus:2", REVOCABLE)]),
  sum([res("cpus:3;mem:16;disk:6"), special("disk:8", SHARED_BY_A)]),
  sum([res("cpus:2"), special("disk:8", SHARED_BY_A), special("disk:4", SHARED_BY_A_X)]),
];
const PARTS = [
  res("cpus:0.5"),
  res("cpus:1;mem:8"),
  res("ports:[2-4]"),
  res("mem:3"),
  res("gpus:1"),
  res("cpus:2"),
  special("cpus:0.5", TO_A),
  special("cpus:1", REVOCABLE),
  sum([res("cpus:0.5"), special("disk:8", SHARED_BY_A)]),
  special("disk:8", SHARED_BY_A),
];
const QUOTAS: readonly (ReferenceQuota | null)[] = [
  null,
  { guarantees: { cpus: 3_000 }, limits: {} },
  { guarantees: { cpus: 2_000, mem: 40_000 }, limits: { cpus: 4_000 } },
  { guarantees: {}, limits: { cpus: 2_500, mem: 60_000 } },
  { guarantees: { cpus: 0 }, limits: { cpus: 0 } },
  { guarantees: { mem: 70_000 }, limits: { cpus: 6_000 } },
  { guarantees: {}, limits: { disk: 12_000 } },
];

const small = fc.nat({ max: 5 });
/** The role index that means all of a framework's roles. */
const ALL_ROLES = 5;
const roles = fc.subarray([...ROLES]);

export type Step =
  | { readonly kind: "agent" | "framework" | "cycle" | "remove-agent" | "remove-framework" }
  | { readonly kind: "resize"; readonly n: number; readonly total: number }
  | { readonly kind: "agent-active" | "framework-active"; readonly n: number; readonly active: boolean }
  | { readonly kind: "agent-remote"; readonly n: number; readonly remote: boolean }
  | {
      readonly kind: "update-framework";
      readonly n: number;
      readonly roles: string[];
      readonly suppressed: string[];
      readonly gpu: boolean;
      readonly regionAware: boolean;
      readonly special: boolean;
    }
  | { readonly kind: "suppress" | "revive"; readonly n: number; readonly roles: string[] }
  | { readonly kind: "weight"; readonly role: number; readonly millis: number }
  | { readonly kind: "quota"; readonly role: number; readonly quota: number }
  | { readonly kind: "decline" | "finish"; readonly n: number; readonly refuse: number }
  | { readonly kind: "use"; readonly n: number; readonly part: number; readonly refuse: number }
  | { readonly kind: "clear"; readonly n: number; readonly role: number }
  | { readonly kind: "wait"; readonly ms: number; readonly expire: boolean };

export const arbitraryStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("cycle" as const) }) },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constantFrom("decline" as const, "finish" as const),
      n: fc.nat({ max: 9 }),
      refuse: fc.nat({ max: 9 }),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("use" as const),
      n: fc.nat({ max: 9 }),
      part: fc.nat({ max: 9 }),
      refuse: small,
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom("agent" as const, "framework" as const) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("wait" as const),
      ms: fc.nat({ max: 6 }),
      expire: fc.boolean(),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constantFrom("suppress" as const, "revive" as const), n: small, roles }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("update-framework" as const),
      n: small,
      roles,
      suppressed: roles,
      gpu: fc.boolean(),
      regionAware: fc.boolean(),
      special: fc.boolean(),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constantFrom("agent-active" as const, "framework-active" as const),
      n: small,
      active: fc.boolean(),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("resize" as const), n: small, total: fc.nat({ max: 9 }) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("agent-remote" as const), n: small, remote: fc.boolean() }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("quota" as const), role: small, quota: fc.nat({ max: 6 }) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant("weight" as const),
      role: small,
      millis: fc.constantFrom(500, 1_000, 3_000),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("clear" as const), n: small, role: small }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constantFrom("remove-agent" as const, "remove-framework" as const) }),
  },
);

/** The current time and the id counters. */
export interface HistoryContext {
  now: number;
  nextAgent: number;
  nextFramework: number;
}

/** Applies the step to the allocator and the model. A step that is not applicable is skipped. */
export function apply(s: AllocatorState, model: ReferenceModel, world: HistoryContext, step: Step): void {
  const before = structuredClone(model);
  applyToBoth(s, model, world, step);
  alignCounts(model, before);
  dropUnusedCounts(model);
}

function applyToBoth(s: AllocatorState, model: ReferenceModel, world: HistoryContext, step: Step): void {
  switch (step.kind) {
    case "agent": {
      const number = world.nextAgent++;
      const total = itemAt(TOTALS, number * 7);
      addAgent(s, agent(number), total);
      setAgentRemote(s, agent(number), number % 4 === 2);
      model.agents.set(number, { total, active: true, remote: number % 4 === 2 });
      return;
    }
    case "framework": {
      const number = world.nextFramework++;
      const roleNames = ROLES.filter((_name, index) => (number + 1) & (1 << index));
      const flags = { gpu: number % 3 === 0, regionAware: number % 4 < 2, special: number % 2 === 1 };
      addFramework(s, framework(number), frameworkSettings(roleNames, [], flags));
      model.frameworks.set(number, {
        roles: [...roleNames],
        suppressed: [],
        ...flags,
        active: true,
      });
      return;
    }
    case "cycle":
      for (const offer of referenceCycle(model, world.now, MINIMUM_CPUS_MILLIS)) {
        applyOffer(model, offer);
        allocateTo(s, framework(offer.framework), role(offer.role), agent(offer.agent), offer.resources);
      }
      return;
    case "decline":
    case "finish":
    case "use":
      applyToHeld(s, model, world, step);
      return;
    case "wait":
      world.now += step.ms;
      if (step.expire) expireFilters(s, at(world.now));
      model.filters = model.filters.filter((filter) => filter.until > world.now);
      return;
    case "weight":
      setWeight(s, role(itemAt(ROLES, step.role)), step.millis);
      model.weights.set(itemAt(ROLES, step.role), step.millis);
      return;
    case "quota": {
      const quota = itemAt(QUOTAS, step.quota);
      const name = itemAt(ROLES, step.role);
      setQuota(s, role(name), quota === null ? null : quotaOf(quota));
      if (quota === null) model.quotas.delete(name);
      else model.quotas.set(name, quota);
      return;
    }
    case "resize":
    case "agent-active":
    case "agent-remote":
    case "remove-agent":
      applyToAgent(s, model, step);
      return;
    default:
      applyToFramework(s, model, step);
  }
}

function applyToAgent(s: AllocatorState, model: ReferenceModel, step: Step): void {
  const number = pickKey(model.agents, "n" in step ? step.n : 0);
  const existing = number === undefined ? undefined : model.agents.get(number);
  if (number === undefined || existing === undefined) return;
  if (step.kind === "resize") {
    const isHeld = model.held.some((entry) => entry.agent === number && entry.resources.some(isShared));
    if (isHeld) return;
    existing.total = itemAt(TOTALS, step.total);
    updateAgent(s, agent(number), existing.total);
  } else if (step.kind === "agent-active") {
    existing.active = step.active;
    setAgentActive(s, agent(number), step.active);
  } else if (step.kind === "agent-remote") {
    existing.remote = step.remote;
    setAgentRemote(s, agent(number), step.remote);
  } else {
    model.agents.delete(number);
    model.held = model.held.filter((entry) => entry.agent !== number);
    model.filters = model.filters.filter((entry) => entry.agent !== number);
    removeAgent(s, agent(number));
  }
}

function applyToFramework(s: AllocatorState, model: ReferenceModel, step: Step): void {
  const number = pickKey(model.frameworks, "n" in step ? step.n : 0);
  const existing = number === undefined ? undefined : model.frameworks.get(number);
  if (number === undefined || existing === undefined) return;
  const id = framework(number);
  const dropFilters = (removedRoles: readonly string[]) => {
    model.filters = model.filters.filter(
      (entry) => entry.framework !== number || !removedRoles.includes(entry.role),
    );
  };
  if (step.kind === "framework-active") {
    existing.active = step.active;
    setFrameworkActive(s, id, step.active);
  } else if (step.kind === "update-framework") {
    Object.assign(existing, {
      roles: step.roles,
      suppressed: step.suppressed,
      gpu: step.gpu,
      regionAware: step.regionAware,
      special: step.special,
    });
    dropFilters(ROLES.filter((name) => !step.roles.includes(name)));
    updateFramework(s, id, frameworkSettings(step.roles, step.suppressed, step));
  } else if (step.kind === "suppress") {
    existing.suppressed = [
      ...new Set([...existing.suppressed, ...step.roles.filter((name) => existing.roles.includes(name))]),
    ];
    suppress(s, id, step.roles.map(role));
  } else if (step.kind === "revive") {
    existing.suppressed = existing.suppressed.filter((name) => !step.roles.includes(name));
    dropFilters(step.roles);
    revive(s, id, step.roles.map(role));
  } else if (step.kind === "clear") {
    const name = step.role === ALL_ROLES ? null : itemAt(ROLES, step.role);
    dropFilters(name === null ? ROLES : [name]);
    clearFilters(s, id, name === null ? null : role(name));
  } else if (step.kind === "remove-framework" && model.held.every((entry) => entry.framework !== number)) {
    model.frameworks.delete(number);
    dropFilters(ROLES);
    removeFramework(s, id);
  }
}

function applyToHeld(
  s: AllocatorState,
  model: ReferenceModel,
  world: HistoryContext,
  step: Extract<Step, { kind: "decline" | "finish" | "use" }>,
): void {
  const held = model.held[step.n % Math.max(1, model.held.length)];
  if (held === undefined) return;
  const ids = [framework(held.framework), role(held.role), agent(held.agent)] as const;
  const allocated = held.resources;
  recoverResources(s, ...ids, allocated);
  removeAllocation(model, held);
  dropUnusedCounts(model);
  if (step.kind === "finish") return;
  if (step.kind === "use") {
    const task = itemAt(PARTS, step.part);
    const exclusive = task.filter((entry) => !isShared(entry));
    if (contains(allocated, task) && contains(unallocated(model, held.agent), exclusive)) {
      model.held.push({ ...held, resources: task });
      trackAllocation(s, ...ids, task);
    }
  }
  if (!model.frameworks.get(held.framework)?.roles.includes(held.role)) return;
  model.filters.push({ ...held, resources: allocated, until: world.now + step.refuse });
  addFilter(s, ...ids, allocated, at(world.now + step.refuse));
}

/**
 * Raises the allocation count of a newly live client to the minimum among its live peers, and does the same for each
 * newly live role. The roles of one step are processed in name order.
 */
function alignCounts(model: ReferenceModel, before: ReferenceModel): void {
  for (const name of ROLES) {
    const isLiveRole = (other: string) => liveFrameworks(other < name ? model : before, other).length > 0;
    for (const number of model.frameworks.keys()) {
      if (!isLive(model, number, name) || isLive(before, number, name)) continue;
      const peers = liveFrameworks(before, name);
      const clients = peers.map((other) => `${other} ${name}`);
      raiseToMinimum(model, `${number} ${name}`, clients);
      if (peers.length === 0) alignRoleCounts(model, name, isLiveRole);
    }
  }
}

function alignRoleCounts(model: ReferenceModel, name: string, isLiveRole: (role: string) => boolean): void {
  raiseToMinimum(model, `${name}/.`, groupsBelow(isLiveRole, ROLES, name));
  for (const path of ancestry(name)) {
    if (ROLES.some((other) => isWithin(path, other) && isLiveRole(other))) return;
    const [, parent = ""] = ancestry(path);
    const siblings = groupsBelow(isLiveRole, ROLES, parent);
    const own = isLiveRole(parent) ? [`${parent}/.`] : [];
    raiseToMinimum(model, path, [...new Set([...siblings, ...own])]);
  }
}

/** Drops the allocation counts of clients and role subtrees that are no longer in use. */
function dropUnusedCounts(model: ReferenceModel): void {
  for (const key of [...model.allocationCounts.keys()]) {
    const [number, name] = key.includes(" ") ? key.split(" ") : [null, key.replace(/\/\.$/, "")];
    const matches = (other: number, role: string) =>
      number === null ? isWithin(name ?? "", role) : other === Number(number) && role === name;
    const subscribed = [...model.frameworks].some(([other, { roles }]) =>
      roles.some((role) => matches(other, role)),
    );
    const holds = model.held.some((entry) => matches(entry.framework, entry.role));
    const isConfigured = configuredRoles(model).some((role) => matches(-1, role));
    if (!subscribed && !holds && !isConfigured) model.allocationCounts.delete(key);
  }
  for (const name of ROLES) if (!hasDescendants(model, name)) copyCount(model, name, `${name}/.`);
}

/** Whether a descendant role is subscribed, has an allocation or is configured. */
function hasDescendants(model: ReferenceModel, name: string): boolean {
  const named = [
    ...[...model.frameworks.values()].flatMap((existing) => existing.roles),
    ...model.held.map((entry) => entry.role),
    ...configuredRoles(model),
  ];
  return named.some((role) => role !== name && isWithin(name, role));
}

/** Returns the roles with a weight, a quota or an unallocated reservation. */
function configuredRoles(model: ReferenceModel): string[] {
  const weighted = [...model.weights].filter(([, millis]) => millis !== 1_000).map(([role]) => role);
  const reserved = ROLES.filter((role) =>
    [...model.agents.keys()].some((agent) =>
      unallocated(model, agent).some(({ meta }) => meta.includes(`"${role}"}]`)),
    ),
  );
  return [...weighted, ...model.quotas.keys(), ...reserved];
}

function copyCount(model: ReferenceModel, from: string, to: string): void {
  const existing = model.allocationCounts.get(from);
  if (existing === undefined) model.allocationCounts.delete(to);
  else model.allocationCounts.set(to, existing);
}

function raiseToMinimum(model: ReferenceModel, key: string, others: readonly string[]): void {
  const least = Math.min(...others.map((other) => model.allocationCounts.get(other) ?? 0));
  if (others.length > 0)
    model.allocationCounts.set(key, Math.max(model.allocationCounts.get(key) ?? 0, least));
}

interface CapabilityFlags {
  readonly gpu: boolean;
  readonly regionAware: boolean;
  readonly special: boolean;
}

function frameworkSettings(
  roleNames: readonly string[],
  suppressed: readonly string[],
  flags: CapabilityFlags,
) {
  const { gpu, regionAware, special } = flags;
  const capabilities = { gpu, regionAware, refined: special, revocable: special, shared: special };
  return { roles: roleNames.map(role), suppressed: suppressed.map(role), capabilities };
}

function quotaOf({ guarantees, limits }: ReferenceQuota): Quota {
  return { guarantees: new Map(Object.entries(guarantees)), limits: new Map(Object.entries(limits)) };
}

function pickKey(map: ReadonlyMap<number, unknown>, n: number): number | undefined {
  return [...map.keys()][n % Math.max(1, map.size)];
}

function itemAt<T>(list: readonly T[], index: number): T {
  const item = list[index % list.length];
  if (item === undefined) throw new Error("the list is empty");
  return item;
}
