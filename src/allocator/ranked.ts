// Builds the DRF sorter's tree of roles and frameworks from the state, or updates the previous tree. Comparing each
// node's allocation and count with its previous values is much cheaper than sorting from scratch.
import { compareText, type FrameworkId, type RoleName } from "../kernel/ids.ts";
import { WEIGHT_MILLIS_DEFAULT } from "./limits.ts";
import { clientOf, frameworkOf, roleOf } from "./lookups.ts";
import type { AllocatorState, Client, ClientNumber, RoleEntry, Takes } from "./model.ts";
import { numberAtEnd } from "./order.ts";
import { topRoles } from "./role-tree.ts";
import { compareFractions, dominantFraction, type Fraction } from "./shares.ts";

export interface Competitor {
  /** The allocated quantities, indexed by the ranking's `names`. */
  readonly amounts: number[];
  /** In thousandths; 1 for frameworks, which have no weight. */
  weight: number;
  share: Fraction;
  given: number;
}

export interface RankedClient extends Competitor {
  readonly number: ClientNumber;
  readonly frameworkId: FrameworkId;
  /** The `numericSuffix` of the framework id. */
  readonly idNumber: number;
  readonly role: RoleName;
  readonly gpu: boolean;
  readonly regionAware: boolean;
  readonly takes: Takes;
}

/**
 * A role's subtree, or the virtual leaf that holds a parent role's own frameworks. Both lists are sorted by ascending
 * share.
 */
export interface RankedGroup extends Competitor {
  /** The role name, or `role/.` for a virtual leaf, as in Mesos. */
  readonly path: string;
  /** Empty in a leaf. */
  groups: RankedGroup[];
  /** The live clients. Empty in an internal node. */
  clients: RankedClient[];
}

/** The index and cluster total of each scalar resource. */
interface Scale {
  readonly names: ReadonlyMap<string, number>;
  readonly totals: readonly number[];
}

export interface RankedTops extends Scale {
  /** The top-level roles with live clients in their subtree, sorted by ascending share. */
  readonly groups: RankedGroup[];
  /** Each framework's capabilities, in the order of the state's Map. */
  readonly capabilities: readonly Capabilities[];
}

interface Capabilities {
  readonly frameworkId: FrameworkId;
  readonly gpu: boolean;
  readonly regionAware: boolean;
  readonly takes: Takes;
}

/** Frameworks have no weight. */
const NO_WEIGHT = 1;

/** A placeholder for a share that has not been computed. */
const UNKNOWN_SHARE: Fraction = { amount: 0, total: 1, weight: 1 };

/** The path suffix of the virtual leaf that holds a parent role's own frameworks, as in Mesos. */
const OWN_FRAMEWORKS = "/.";

/** Builds the sorted tree, reusing the nodes of `previous` where possible. */
export function rankedTops(s: AllocatorState, scale: Scale, before: RankedTops | null): RankedTops {
  const usable = before !== null && isSameScale(scale, before) ? before : null;
  const areSame = usable !== null && haveSameCapabilities(s, usable.capabilities);
  const groups = new Ranker(s, scale, usable, areSame).groups(topRoles(s), usable?.groups ?? []);
  return { ...scale, groups, capabilities: areSame ? usable.capabilities : capabilitiesOf(s) };
}

function haveSameCapabilities(s: AllocatorState, before: readonly Capabilities[]): boolean {
  if (s.frameworks.size !== before.length) return false;
  let at = 0;
  for (const [frameworkId, { gpu, regionAware, takes }] of s.frameworks) {
    const known = before[at++];
    if (known?.frameworkId !== frameworkId || known.takes !== takes) return false;
    if (known.gpu !== gpu || known.regionAware !== regionAware) return false;
  }
  return true;
}

function capabilitiesOf({ frameworks }: AllocatorState): readonly Capabilities[] {
  const all: Capabilities[] = [];
  for (const [frameworkId, { gpu, regionAware, takes }] of frameworks) {
    all.push({ frameworkId, gpu, regionAware, takes });
  }
  return all;
}

function isSameScale(scale: Scale, before: Scale): boolean {
  const [names, namesBefore] = [[...scale.names.keys()], [...before.names.keys()]];
  return names.length === namesBefore.length && names.every((name, at) => name === namesBefore[at]);
}

class Ranker {
  readonly #s: AllocatorState;
  readonly #names: readonly string[];
  readonly #totals: readonly number[];
  readonly #totalsAreSame: boolean;
  readonly #capabilitiesAreSame: boolean;

  constructor(
    s: AllocatorState,
    { names, totals }: Scale,
    before: Scale | null,
    capabilitiesAreSame: boolean,
  ) {
    this.#capabilitiesAreSame = capabilitiesAreSame;
    this.#s = s;
    this.#names = [...names.keys()];
    this.#totals = totals;
    this.#totalsAreSame = before !== null && totals.every((total, at) => total === before.totals[at]);
  }

  /** @param previous the previous sorted list of these roles */
  groups(roles: Iterable<RoleName>, before: readonly RankedGroup[]): RankedGroup[] {
    const known = byPath(before);
    const found = new Map<string, RankedGroup>();
    for (const role of roles) {
      const entry = roleOf(this.#s, role);
      if (entry.liveClients > 0) found.set(role, this.#role(role, entry, known.get(role)));
    }
    return inOrder(found, before);
  }

  #role(role: RoleName, entry: RoleEntry, known: RankedGroup | undefined): RankedGroup {
    const group = known ?? newGroup(role);
    this.#refresh(group, entry, entry.weightMillis);
    const below = entry.children.size === 0 ? [] : this.groups(entry.children.keys(), group.groups);
    if (below.length === 0) {
      group.groups = below;
      group.clients = this.#clients(entry, group.clients);
      return group;
    }
    if (entry.own.liveClients > 0) this.#addOwn(below, role, entry, group.groups);
    group.groups = below;
    group.clients = [];
    return group;
  }

  /** Adds the virtual leaf for the role's own frameworks next to its child roles. */
  #addOwn(groups: RankedGroup[], role: RoleName, entry: RoleEntry, before: readonly RankedGroup[]): void {
    const path = `${role}${OWN_FRAMEWORKS}`;
    const own = before.find((group) => group.path === path) ?? newGroup(path);
    this.#refresh(own, entry.own, WEIGHT_MILLIS_DEFAULT);
    own.clients = this.#clients(entry, own.clients);
    groups.push(own);
    groups.sort(compareGroups);
  }

  /** Returns the role's live clients, sorted. */
  #clients(entry: RoleEntry, before: RankedClient[]): RankedClient[] {
    const isKept = before.length === entry.own.liveClients && before.every((each) => this.#isKept(each));
    const clients = isKept ? before : this.#newClients(entry);
    return isSorted(clients, compareClients) ? clients : clients.sort(compareClients);
  }

  /** Refreshes the node and returns true if the client is still live and has the same capabilities. */
  #isKept(ranked: RankedClient): boolean {
    const client = this.#s.clients.get(ranked.number);
    if (client?.live !== true) return false;
    if (!this.#capabilitiesAreSame && !this.#isAsCapable(ranked)) return false;
    this.#refresh(ranked, client, NO_WEIGHT);
    return true;
  }

  #isAsCapable(ranked: RankedClient): boolean {
    const { gpu, regionAware, takes } = frameworkOf(this.#s, ranked.frameworkId);
    if (ranked.gpu !== gpu || ranked.regionAware !== regionAware) return false;
    return isSameTakes(ranked.takes, takes);
  }

  #newClients(entry: RoleEntry): RankedClient[] {
    const clients: RankedClient[] = [];
    for (const number of entry.clients.keys()) {
      const client = clientOf(this.#s, number);
      if (client.live) clients.push(this.#newClient(number, client));
    }
    return clients;
  }

  #newClient(number: ClientNumber, client: Client): RankedClient {
    const { frameworkId, role } = client;
    const { gpu, regionAware, takes } = frameworkOf(this.#s, frameworkId);
    const idNumber = numberAtEnd(frameworkId);
    const competitor = { amounts: [], weight: NO_WEIGHT, share: UNKNOWN_SHARE, given: 0 };
    const ranked = { number, frameworkId, idNumber, role, gpu, regionAware, takes, ...competitor };
    this.#refresh(ranked, client, NO_WEIGHT);
    return ranked;
  }

  #refresh(competitor: Competitor, { allocated, given }: Sums, weight: number): void {
    const { amounts } = competitor;
    let isSame = competitor.weight === weight && competitor.share !== UNKNOWN_SHARE && this.#totalsAreSame;
    for (let at = 0; at < this.#names.length; at++) {
      const amount = allocated.get(this.#names[at] ?? "") ?? 0;
      if (amounts[at] === amount) continue;
      amounts[at] = amount;
      isSame = false;
    }
    competitor.given = given;
    if (isSame) return;
    competitor.weight = weight;
    competitor.share = dominantFraction(amounts, this.#totals, weight);
  }
}

interface Sums {
  readonly allocated: ReadonlyMap<string, number>;
  readonly given: number;
}

function isSameTakes(a: Takes, b: Takes): boolean {
  return a === b || (a.refined === b.refined && a.revocable === b.revocable && a.shared === b.shared);
}

function newGroup(path: string): RankedGroup {
  const weight = WEIGHT_MILLIS_DEFAULT;
  return { path, amounts: [], weight, share: UNKNOWN_SHARE, given: 0, groups: [], clients: [] };
}

function byPath(groups: readonly RankedGroup[]): ReadonlyMap<string, RankedGroup> {
  const known = new Map<string, RankedGroup>();
  for (const group of groups) known.set(group.path, group);
  return known;
}

/** Reuses the previous order if it is still sorted. */
function inOrder(found: ReadonlyMap<string, RankedGroup>, before: readonly RankedGroup[]): RankedGroup[] {
  const kept = before.filter(({ path }) => found.has(path));
  const groups = kept.length === found.size ? kept : [...found.values()];
  return isSorted(groups, compareGroups) ? groups : groups.sort(compareGroups);
}

function isSorted<C>(list: readonly C[], compare: (a: C, b: C) => number): boolean {
  for (let at = 1; at < list.length; at++) {
    const [left, right] = [list[at - 1], list[at]];
    if (left !== undefined && right !== undefined && compare(left, right) > 0) return false;
  }
  return true;
}

export function compareGroups(a: RankedGroup, b: RankedGroup): number {
  return compareFractions(a.share, b.share) || a.given - b.given || compareText(a.path, b.path);
}

export function compareClients(a: RankedClient, b: RankedClient): number {
  const difference = compareFractions(a.share, b.share) || a.given - b.given || a.idNumber - b.idNumber;
  return difference || compareText(a.frameworkId, b.frameworkId);
}
