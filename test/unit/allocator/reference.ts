// A naive reference allocator. It stores only primary data, recomputes everything on each call, and compares exact
// fractions. It has no indexes or cached order.
import {
  add,
  contains,
  NO_RESOURCES,
  type Resources,
  scalarOf,
  without,
} from "../../../src/allocator/index.ts";

interface Agent {
  total: Resources;
  active: boolean;
  remote: boolean;
}

interface Framework {
  roles: string[];
  suppressed: string[];
  gpu: boolean;
  regionAware: boolean;
  /** Supports refined, revocable and shared resources. */
  special: boolean;
  active: boolean;
}

interface Held {
  readonly framework: number;
  readonly role: string;
  readonly agent: number;
  resources: Resources;
}

export interface ReferenceModel {
  agents: Map<number, Agent>;
  frameworks: Map<number, Framework>;
  weights: Map<string, number>;
  quotas: Map<string, ReferenceQuota>;
  held: Held[];
  filters: (Held & { readonly until: number })[];
  /** Allocation counts, keyed by role (whole subtree), by `role/.` (own frameworks) and by `framework role`. */
  allocationCounts: Map<string, number>;
  lastAllocated: number | null;
  /** Resource names excluded from shares. */
  excluded: readonly string[];
}

/** In thousandths by resource name. */
export interface ReferenceQuota {
  readonly guarantees: Readonly<Record<string, number>>;
  readonly limits: Readonly<Record<string, number>>;
}

export type Offer = Omit<Held, "resources"> & { readonly resources: Resources };
type Fraction = readonly [bigint, bigint];

export function emptyModel(): ReferenceModel {
  return {
    agents: new Map(),
    frameworks: new Map(),
    weights: new Map(),
    quotas: new Map(),
    held: [],
    filters: [],
    allocationCounts: new Map(),
    lastAllocated: null,
    excluded: [],
  };
}

/** Returns the agent's unallocated resources. */
export function unallocated(model: ReferenceModel, agent: number): Resources {
  const held = model.held.filter((entry) => entry.agent === agent).map((entry) => entry.resources);
  return without(model.agents.get(agent)?.total ?? NO_RESOURCES, held.reduce(add, NO_RESOURCES));
}

/** Returns the unallocated resources plus, if there are any, the shared resources in use. */
export function free(model: ReferenceModel, agent: number): Resources {
  const rest = unallocated(model, agent);
  const total = model.agents.get(agent)?.total ?? NO_RESOURCES;
  const isSharedInUse = (entry: Resource) =>
    isShared(entry) && rest.every((other) => other.meta !== entry.meta);
  return rest.length === 0 ? rest : add(rest, total.filter(isSharedInUse));
}

type Resource = Resources[number];

export function isShared({ meta }: Resource): boolean {
  return parseMeta(meta).shared !== undefined;
}

export function isLive(model: ReferenceModel, framework: number, role: string): boolean {
  const existing = model.frameworks.get(framework);
  return existing?.active === true && existing.roles.includes(role) && !existing.suppressed.includes(role);
}

/** Returns the role and its ancestors: `a/b/c`, `a/b`, `a`. */
export function ancestry(role: string): string[] {
  const steps = role.split("/");
  return steps.map((_step, n) => steps.slice(0, steps.length - n).join("/"));
}

export function isWithin(path: string, role: string): boolean {
  return path.endsWith("/.") ? path === `${role}/.` : ancestry(role).includes(path);
}

/** Returns the live child groups: child roles and, if there are any, the role's own frameworks. */
export function groupsBelow(
  isLiveRole: (role: string) => boolean,
  roles: Iterable<string>,
  path: string,
): string[] {
  const live = [...roles].filter(isLiveRole);
  const depth = path === "" ? 1 : path.split("/").length + 1;
  const below = live.filter(
    (role) => (path === "" || isWithin(path, role)) && role.split("/").length >= depth,
  );
  const groups = new Set(below.map((role) => role.split("/").slice(0, depth).join("/")));
  if (groups.size > 0 && live.includes(path)) groups.add(`${path}/.`);
  return [...groups];
}

function rolesOf(model: ReferenceModel): Set<string> {
  return new Set([...model.frameworks.values()].flatMap((framework) => framework.roles));
}

export function liveFrameworks(model: ReferenceModel, role: string): number[] {
  return [...model.frameworks.keys()].filter((framework) => isLive(model, framework, role));
}

/**
 * Returns the offers of one cycle without modifying the model.
 * @param accepts an additional predicate for framework requirements
 */
export function referenceCycle(
  before: ReferenceModel,
  now: number,
  minimum: number,
  accepts: (offer: Offer) => boolean = () => true,
): Offer[] {
  const model = structuredClone(before);
  const offers: Offer[] = [];
  for (const guaranteed of [true, false]) {
    for (const agent of agentsInOrder(model)) {
      if (model.agents.get(agent)?.active !== true) continue;
      for (;;) {
        const offer = firstEligibleOffer(model, { agent, now, minimum, guaranteed, accepts, offers, before });
        if (offer === null) break;
        applyOffer(model, offer);
        model.lastAllocated = before.lastAllocated;
        const same = offers.findIndex((other) => sameClient(other, offer) && other.agent === agent);
        const other = offers[same];
        if (other === undefined) offers.push(offer);
        else offers[same] = { ...other, resources: add(other.resources, offer.resources) };
      }
    }
  }
  return offers;
}

export function applyOffer(model: ReferenceModel, offer: Offer): void {
  const { framework, role } = offer;
  model.held.push({ ...offer });
  const keys = [...ancestry(role), `${role}/.`, `${framework} ${role}`];
  for (const key of keys) model.allocationCounts.set(key, (model.allocationCounts.get(key) ?? 0) + 1);
  model.lastAllocated = offer.agent;
}

/** @param held an element of `model.held` */
export function removeAllocation(model: ReferenceModel, held: Held): void {
  model.held = model.held.filter((entry) => entry !== held);
}

export function sameClient(a: Omit<Held, "resources">, b: Omit<Held, "resources">): boolean {
  return a.framework === b.framework && a.role === b.role;
}

function agentsInOrder(model: ReferenceModel): number[] {
  const sorted = [...model.agents.keys()].sort((a, b) => a - b);
  const last = model.lastAllocated ?? -1;
  return [...sorted.filter((agent) => agent > last), ...sorted.filter((agent) => agent <= last)];
}

/** The inputs for choosing the next offer on an agent. */
interface OfferQuery {
  readonly agent: number;
  readonly now: number;
  /** In thousandths of a CPU. */
  readonly minimum: number;
  /** Whether this is the stage that allocates only toward unsatisfied guarantees. */
  readonly guaranteed: boolean;
  readonly accepts: (offer: Offer) => boolean;
  /** The offers of this cycle so far. A shared resource appears in at most one offer per agent. */
  readonly offers: readonly Offer[];
  readonly before: ReferenceModel;
}

function firstEligibleOffer(model: ReferenceModel, query: OfferQuery, path = ""): Offer | null {
  const isLiveRole = (role: string) => liveFrameworks(model, role).length > 0;
  const groups = groupsBelow(isLiveRole, rolesOf(model), path).sort(
    (a, b) =>
      compare(groupShare(model, a), groupShare(model, b)) ||
      allocationCount(model, a) - allocationCount(model, b) ||
      (a < b ? -1 : 1),
  );
  if (groups.length === 0) return firstFramework(model, query, path.replace(/\/\.$/, ""));
  for (const group of groups) {
    const offer = firstEligibleOffer(model, query, group);
    if (offer !== null) return offer;
  }
  return null;
}

function firstFramework(model: ReferenceModel, query: OfferQuery, role: string): Offer | null {
  const frameworks = liveFrameworks(model, role).sort(
    (a, b) =>
      compare(share(model, `${role}/.`, a), share(model, `${role}/.`, b)) ||
      allocationCount(model, `${a} ${role}`) - allocationCount(model, `${b} ${role}`) ||
      a - b,
  );
  for (const framework of frameworks) {
    const offer = offerFor(model, query, framework, role);
    if (offer !== null) return offer;
  }
  return null;
}

function offerFor(
  model: ReferenceModel,
  { agent, now, minimum, guaranteed, accepts, offers, before }: OfferQuery,
  framework: number,
  role: string,
): Offer | null {
  const isIn = (all: readonly Omit<Held, "framework">[], { meta }: Resource) =>
    all.some((entry) => entry.agent === agent && entry.resources.some((other) => other.meta === meta));
  const eligible = free(model, agent).filter(
    (entry) => isOfferableTo(model, framework, role, entry.meta) && !(isShared(entry) && isIn(offers, entry)),
  );
  if (eligible.every((entry) => isShared(entry) && isIn(before.held, entry))) return null;
  if (scalarOf(eligible, "cpus") < minimum) return null;
  const resources = withinQuotas(model, agent, role, eligible, guaranteed);
  const offer = { framework, role, agent, resources };
  const isAcceptable = isCapable(model, offer) && !isFiltered(model, offer, now) && accepts(offer);
  return resources.length > 0 && scalarOf(resources, "cpus") >= minimum && isAcceptable ? offer : null;
}

export function isCapable(model: ReferenceModel, { framework, agent }: Offer): boolean {
  const { total = NO_RESOURCES, remote = false } = model.agents.get(agent) ?? {};
  const existing = model.frameworks.get(framework);
  const hasGpus = scalarOf(total, "gpus") > 0;
  return (!hasGpus || existing?.gpu === true) && (!remote || existing?.regionAware === true);
}

interface Meta {
  readonly reservations?: readonly { readonly role: string }[];
  readonly revocable?: object;
  readonly shared?: object;
}

function parseMeta(meta: string): Meta {
  return meta === "" ? {} : (JSON.parse(meta) as Meta);
}

/** Returns the role that the resource is reserved for, or null. */
function reservedTo(meta: string): string | null {
  return parseMeta(meta).reservations?.at(-1)?.role ?? null;
}

export function isOfferableTo(model: ReferenceModel, framework: number, role: string, meta: string): boolean {
  const { reservations = [], revocable, shared } = parseMeta(meta);
  const to = reservedTo(meta);
  const isSpecial = reservations.length > 1 || revocable !== undefined || shared !== undefined;
  return (
    (to === null || ancestry(role).includes(to)) &&
    (!isSpecial || model.frameworks.get(framework)?.special === true)
  );
}

/** Shrinks the unreserved scalars to the role's quota. Returns nothing if that leaves no scalar. */
function withinQuotas(
  start: ReferenceModel,
  agent: number,
  role: string,
  eligible: Resources,
  guaranteed: boolean,
): Resources {
  if (start.quotas.size === 0) return guaranteed ? NO_RESOURCES : eligible;
  let countsTowardGuarantee = false;
  const allowed: Resource[] = [];
  for (const resource of eligible) {
    const { name, meta, value } = resource;
    // Earlier resources with the same name count as allocated.
    const earlier = allowed.filter((entry) => entry.name === name);
    const model = { ...start, held: [...start.held, { framework: -1, role, agent, resources: earlier }] };
    if (value.kind !== "scalar" || parseMeta(meta).revocable !== undefined) {
      allowed.push(resource);
      continue;
    }
    if (reservedTo(meta) !== null) {
      const after = {
        ...model,
        held: [...model.held, { framework: -1, role, agent, resources: [resource] }],
      };
      const exceeds = ancestry(role).some(
        (item) =>
          consumption(after, item, name) > consumption(model, item, name) &&
          limitOf(model, item, name) < consumption(after, item, name),
      );
      if (!exceeds) allowed.push(resource);
      continue;
    }
    const needs = requiredHeadroom(model, name, role, 0);
    const unsatisfied = needs === 0 ? 0 : maxAllocation(model, role, name, value.millis, 0);
    if (unsatisfied > 0) countsTowardGuarantee = true;
    const isGuaranteed = ancestry(role).some(
      (item) => model.quotas.get(item)?.guarantees[name] !== undefined,
    );
    const surplus = Math.max(0, availableHeadroom(model, name) - needs);
    const quantity =
      guaranteed && isGuaranteed
        ? unsatisfied
        : needs === 0
          ? value.millis
          : maxAllocation(model, role, name, value.millis, surplus);
    const millis = Math.min(quantity, limitLeft(model, role, name));
    if (millis > 0) allowed.push({ ...resource, value: { kind: "scalar" as const, millis } });
  }
  if (guaranteed && !countsTowardGuarantee) return NO_RESOURCES;
  const isShrunk = sum(allowed) !== sum(eligible);
  return isShrunk && allowed.every(({ value }) => value.kind !== "scalar") ? NO_RESOURCES : allowed;
}

function sum(resources: Resources): number {
  return resources.reduce((all, { value }) => all + (value.kind === "scalar" ? value.millis : 0), 0);
}

/** All quantities are multiples of this. */
const STEP_MILLIS = 500;

/** Returns the largest allocation, up to `millis`, that takes no more than `surplus` from other roles' headroom. */
function maxAllocation(
  model: ReferenceModel,
  role: string,
  name: string,
  millis: number,
  surplus: number,
): number {
  const needs = requiredHeadroom(model, name, role, 0);
  const taken = (steps: number) => {
    const quantity = steps * STEP_MILLIS;
    return quantity - (needs - requiredHeadroom(model, name, role, quantity));
  };
  let [low, high] = [0, millis / STEP_MILLIS];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (taken(middle) <= surplus) low = middle;
    else high = middle - 1;
  }
  return low * STEP_MILLIS;
}

/** Returns the required headroom if the role had `extra` more. */
function requiredHeadroom(model: ReferenceModel, name: string, role: string, extra: number): number {
  const tops = new Set([...model.quotas.keys()].map((item) => ancestry(item).at(-1) ?? item));
  return [...tops].reduce((all, top) => all + subtreeHeadroom(model, top, name, role, extra), 0);
}

function subtreeHeadroom(
  model: ReferenceModel,
  path: string,
  name: string,
  role: string,
  extra: number,
): number {
  const consumed = consumption(model, path, name) + (ancestry(role).includes(path) ? extra : 0);
  const own = Math.max(0, (model.quotas.get(path)?.guarantees[name] ?? 0) - consumed);
  const depth = path.split("/").length + 1;
  const below = new Set(
    [...model.quotas.keys()]
      .filter((item) => item !== path && ancestry(item).includes(path))
      .map((item) => item.split("/").slice(0, depth).join("/")),
  );
  const children = [...below].reduce(
    (all, child) => all + subtreeHeadroom(model, child, name, role, extra),
    0,
  );
  return Math.max(own, children);
}

function limitOf(model: ReferenceModel, role: string, name: string): number {
  return model.quotas.get(role)?.limits[name] ?? Number.POSITIVE_INFINITY;
}

function limitLeft(model: ReferenceModel, role: string, name: string): number {
  const left = ancestry(role).map(
    (item) =>
      (model.quotas.get(item)?.limits[name] ?? Number.POSITIVE_INFINITY) - consumption(model, item, name),
  );
  return Math.min(...left);
}

/** Returns the subtree's consumed quota: its non-revocable allocation plus its unallocated reservations. */
export function consumption(model: ReferenceModel, path: string, name: string): number {
  const held = countedOnce(model.held.filter((entry) => ancestry(entry.role).includes(path)));
  const reserved = [...model.agents.keys()]
    .flatMap((agent) => [...unallocated(model, agent)])
    .filter(({ meta }) => ancestry(reservedTo(meta) ?? "").includes(path));
  const counted = [...held, ...reserved].filter(
    (entry) => entry.name === name && !parseMeta(entry.meta).revocable,
  );
  return sum(counted);
}

/** Counts a shared resource once per agent, regardless of the number of holders. */
function countedOnce(held: readonly Held[]): Resource[] {
  const seen = new Set<string>();
  return held.flatMap(({ agent, resources }) =>
    resources.filter((entry) => {
      const key = `${agent} ${entry.meta}`;
      const isCounted = !isShared(entry) || !seen.has(key);
      seen.add(key);
      return isCounted;
    }),
  );
}

function availableHeadroom(model: ReferenceModel, name: string): number {
  const agents = [...model.agents].filter(([, { active }]) => active).map(([agent]) => agent);
  const all = agents.flatMap((agent) => [...free(model, agent)]).filter((entry) => entry.name === name);
  return sum(all.filter(({ meta }) => reservedTo(meta) === null && !parseMeta(meta).revocable));
}

function isFiltered(model: ReferenceModel, offer: Offer, now: number): boolean {
  return model.filters.some(
    (filter) =>
      sameClient(filter, offer) &&
      filter.agent === offer.agent &&
      filter.until > now &&
      contains(filter.resources, offer.resources),
  );
}

function allocationCount(model: ReferenceModel, key: string): number {
  return model.allocationCounts.get(key) ?? 0;
}

function groupShare(model: ReferenceModel, path: string): Fraction {
  const [numerator, denominator] = share(model, path, null);
  return [numerator * 1_000n, denominator * BigInt(model.weights.get(path) ?? 1_000)];
}

function share(model: ReferenceModel, path: string, framework: number | null): Fraction {
  const allocations = model.held.filter(
    (entry) => isWithin(path, entry.role) && (framework ?? entry.framework) === entry.framework,
  );
  let largest: Fraction = [0n, 1n];
  const counted = countedOnce(allocations);
  for (const name of ["cpus", "mem", "gpus", "disk"].filter((item) => !model.excluded.includes(item))) {
    const total = [...model.agents.values()].reduce(
      (all, agent) =>
        all +
        scalarOf(
          agent.total.filter(({ meta }) => !parseMeta(meta).revocable),
          name,
        ),
      0,
    );
    const held = sum(counted.filter((entry) => entry.name === name));
    const fraction: Fraction = [BigInt(held), BigInt(total)];
    if (total > 0 && compare(fraction, largest) > 0) largest = fraction;
  }
  return largest;
}

function compare([a, b]: Fraction, [c, d]: Fraction): number {
  const difference = a * d - c * b;
  return difference < 0n ? -1 : difference > 0n ? 1 : 0;
}
