// Builds the DRF sorter's tree of roles and frameworks from the state, or updates the previous tree. Comparing each
// node's allocation and count with its previous values is much cheaper than sorting from scratch.
import { compareText, type FrameworkId, type RoleName } from "../../kernel/ids.ts";
import { numericSuffix } from "../id-order.ts";
import { WEIGHT_MILLIS_DEFAULT } from "../limits.ts";
import { clientOf, frameworkOf, roleOf } from "../lookups.ts";
import type { AllocatorState, Client, ClientNumber, ResourceCapabilities, RoleEntry } from "../model.ts";
import { topRoles } from "../role-tree.ts";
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
  readonly takes: ResourceCapabilities;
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
interface ResourceTotals {
  readonly names: ReadonlyMap<string, number>;
  readonly totals: readonly number[];
}

export interface SorterTree extends ResourceTotals {
  /** The top-level roles with live clients in their subtree, sorted by ascending share. */
  readonly groups: RankedGroup[];
  /** Each framework's capabilities, in the order of the state's Map. */
  readonly capabilities: readonly Capabilities[];
}

interface Capabilities {
  readonly frameworkId: FrameworkId;
  readonly gpu: boolean;
  readonly regionAware: boolean;
  readonly takes: ResourceCapabilities;
}

/** Frameworks have no weight. */
const NO_WEIGHT = 1;

/** A placeholder for a share that has not been computed. */
const UNKNOWN_SHARE: Fraction = { amount: 0, total: 1, weight: 1 };

/** The path suffix of the virtual leaf that holds a parent role's own frameworks, as in Mesos. */
const VIRTUAL_LEAF_SUFFIX = "/.";

/** Builds the sorted tree, reusing the nodes of `previous` where possible. */
export function buildSorterTree(
  s: AllocatorState,
  resourceTotals: ResourceTotals,
  previous: SorterTree | null,
): SorterTree {
  const usable = previous !== null && hasSameResourceNames(resourceTotals, previous) ? previous : null;
  const areSame = usable !== null && haveSameCapabilities(s, usable.capabilities);
  const groups = new TreeBuilder(s, resourceTotals, usable, areSame).groups(
    topRoles(s),
    usable?.groups ?? [],
  );
  return { ...resourceTotals, groups, capabilities: areSame ? usable.capabilities : capabilitiesOf(s) };
}

function haveSameCapabilities(s: AllocatorState, previous: readonly Capabilities[]): boolean {
  if (s.frameworks.size !== previous.length) return false;
  let index = 0;
  for (const [frameworkId, { gpu, regionAware, takes }] of s.frameworks) {
    const existing = previous[index++];
    if (existing?.frameworkId !== frameworkId || existing.takes !== takes) return false;
    if (existing.gpu !== gpu || existing.regionAware !== regionAware) return false;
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

function hasSameResourceNames(resourceTotals: ResourceTotals, previous: ResourceTotals): boolean {
  const [names, namesBefore] = [[...resourceTotals.names.keys()], [...previous.names.keys()]];
  return names.length === namesBefore.length && names.every((name, index) => name === namesBefore[index]);
}

class TreeBuilder {
  readonly #s: AllocatorState;
  readonly #names: readonly string[];
  readonly #totals: readonly number[];
  readonly #totalsAreSame: boolean;
  readonly #capabilitiesAreSame: boolean;

  constructor(
    s: AllocatorState,
    { names, totals }: ResourceTotals,
    previous: ResourceTotals | null,
    capabilitiesAreSame: boolean,
  ) {
    this.#capabilitiesAreSame = capabilitiesAreSame;
    this.#s = s;
    this.#names = [...names.keys()];
    this.#totals = totals;
    this.#totalsAreSame =
      previous !== null && totals.every((total, index) => total === previous.totals[index]);
  }

  /** @param previous the previous sorted list of these roles */
  groups(roles: Iterable<RoleName>, previous: readonly RankedGroup[]): RankedGroup[] {
    const existing = byPath(previous);
    const found = new Map<string, RankedGroup>();
    for (const role of roles) {
      const entry = roleOf(this.#s, role);
      if (entry.liveClients > 0) found.set(role, this.#role(role, entry, existing.get(role)));
    }
    return sortGroups(found, previous);
  }

  #role(role: RoleName, entry: RoleEntry, existing: RankedGroup | undefined): RankedGroup {
    const group = existing ?? newGroup(role);
    this.#refresh(group, entry, entry.weightMillis);
    const children = entry.children.size === 0 ? [] : this.groups(entry.children.keys(), group.groups);
    if (children.length === 0) {
      group.groups = children;
      group.clients = this.#clients(entry, group.clients);
      return group;
    }
    if (entry.own.liveClients > 0) this.#addVirtualLeaf(children, role, entry, group.groups);
    group.groups = children;
    group.clients = [];
    return group;
  }

  /** Adds the virtual leaf for the role's own frameworks next to its child roles. */
  #addVirtualLeaf(
    groups: RankedGroup[],
    role: RoleName,
    entry: RoleEntry,
    previous: readonly RankedGroup[],
  ): void {
    const path = `${role}${VIRTUAL_LEAF_SUFFIX}`;
    const own = previous.find((group) => group.path === path) ?? newGroup(path);
    this.#refresh(own, entry.own, WEIGHT_MILLIS_DEFAULT);
    own.clients = this.#clients(entry, own.clients);
    groups.push(own);
    groups.sort(compareGroups);
  }

  /** Returns the role's live clients, sorted. */
  #clients(entry: RoleEntry, previous: RankedClient[]): RankedClient[] {
    const isReusable =
      previous.length === entry.own.liveClients && previous.every((client) => this.#tryRefresh(client));
    const clients = isReusable ? previous : this.#newClients(entry);
    return isSorted(clients, compareClients) ? clients : clients.sort(compareClients);
  }

  /** Refreshes the node and returns true if the client is still live and has the same capabilities. */
  #tryRefresh(ranked: RankedClient): boolean {
    const client = this.#s.clients.get(ranked.number);
    if (client?.live !== true) return false;
    if (!this.#capabilitiesAreSame && !this.#hasSameCapabilities(ranked)) return false;
    this.#refresh(ranked, client, NO_WEIGHT);
    return true;
  }

  #hasSameCapabilities(ranked: RankedClient): boolean {
    const { gpu, regionAware, takes } = frameworkOf(this.#s, ranked.frameworkId);
    if (ranked.gpu !== gpu || ranked.regionAware !== regionAware) return false;
    return isSameResourceCapabilities(ranked.takes, takes);
  }

  #newClients(entry: RoleEntry): RankedClient[] {
    const clients: RankedClient[] = [];
    for (const clientNumber of entry.clients.keys()) {
      const client = clientOf(this.#s, clientNumber);
      if (client.live) clients.push(this.#newClient(clientNumber, client));
    }
    return clients;
  }

  #newClient(clientNumber: ClientNumber, client: Client): RankedClient {
    const { frameworkId, role } = client;
    const { gpu, regionAware, takes } = frameworkOf(this.#s, frameworkId);
    const idNumber = numericSuffix(frameworkId);
    const competitor = { amounts: [], weight: NO_WEIGHT, share: UNKNOWN_SHARE, given: 0 };
    const ranked = {
      number: clientNumber,
      frameworkId,
      idNumber,
      role,
      gpu,
      regionAware,
      takes,
      ...competitor,
    };
    this.#refresh(ranked, client, NO_WEIGHT);
    return ranked;
  }

  #refresh(competitor: Competitor, { allocated, given }: AllocationStats, weight: number): void {
    const { amounts } = competitor;
    let isSame = competitor.weight === weight && competitor.share !== UNKNOWN_SHARE && this.#totalsAreSame;
    for (let index = 0; index < this.#names.length; index++) {
      const amount = allocated.get(this.#names[index] ?? "") ?? 0;
      if (amounts[index] === amount) continue;
      amounts[index] = amount;
      isSame = false;
    }
    competitor.given = given;
    if (isSame) return;
    competitor.weight = weight;
    competitor.share = dominantFraction(amounts, this.#totals, weight);
  }
}

interface AllocationStats {
  readonly allocated: ReadonlyMap<string, number>;
  readonly given: number;
}

function isSameResourceCapabilities(a: ResourceCapabilities, b: ResourceCapabilities): boolean {
  return a === b || (a.refined === b.refined && a.revocable === b.revocable && a.shared === b.shared);
}

function newGroup(path: string): RankedGroup {
  const weight = WEIGHT_MILLIS_DEFAULT;
  return { path, amounts: [], weight, share: UNKNOWN_SHARE, given: 0, groups: [], clients: [] };
}

function byPath(groups: readonly RankedGroup[]): ReadonlyMap<string, RankedGroup> {
  const existing = new Map<string, RankedGroup>();
  for (const group of groups) existing.set(group.path, group);
  return existing;
}

/** Reuses the previous order if it is still sorted. */
function sortGroups(
  found: ReadonlyMap<string, RankedGroup>,
  previous: readonly RankedGroup[],
): RankedGroup[] {
  const retained = previous.filter(({ path }) => found.has(path));
  const groups = retained.length === found.size ? retained : [...found.values()];
  return isSorted(groups, compareGroups) ? groups : groups.sort(compareGroups);
}

function isSorted<C>(list: readonly C[], compare: (a: C, b: C) => number): boolean {
  for (let index = 1; index < list.length; index++) {
    const [left, right] = [list[index - 1], list[index]];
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
