// The hierarchical DRF sorter. It orders roles by weighted dominant share at each level of the role tree, and each
// role's frameworks by dominant share, and maintains that order while a cycle allocates. It only reads the state. An
// earlier ranking can be updated in place, which is cheap when little has changed.
import { compareText } from "../../kernel/ids.ts";
import { replaceAll } from "../../kernel/lists.ts";
import type { Resources } from "../../placement/resources/resources.ts";
import type { AllocateOptions, AllocatorState } from "../model.ts";
import { createRandomSorters, type ShuffleStep } from "./random-sorter.ts";
import { dominantFraction } from "./shares.ts";
import { SortedList } from "./sorted-list.ts";
import {
  buildSorterTree,
  type Competitor,
  compareClients,
  compareGroups,
  type RankedClient,
  type RankedGroup,
  type SorterTree,
} from "./sorter-tree.ts";

export type { RankedClient, RankedGroup } from "./sorter-tree.ts";

/** Lists of at least this length use a SortedList during a cycle. */
const LONG_LIST_LENGTH = 256;

type LongLists<C> = Map<C[], SortedList<C>>;

/** Resources allocated to a client. */
export interface Grant {
  readonly client: RankedClient;
  readonly resources: Resources;
}

/** One traversal of the sorter: which groups to visit, and which resources each client gets. */
export interface SorterPass {
  /** Whether to descend into the group. `path` is as in RankedGroup. */
  readonly shouldEnter: (path: string) => boolean;
  /** Returns null to skip the client. */
  readonly offerFor: (client: RankedClient) => Resources | null;
  /**
   * Returns the resources to charge to the client or group, omitting shared resources that it is already charged for.
   * By default, all resources are charged.
   */
  readonly chargeable?: (resources: Resources, competitor: RankedClient | RankedGroup) => Resources;
}

export interface Ranking extends SorterTree {
  /** The current order of long lists. The arrays themselves are stale until `flushLongLists` runs. */
  readonly longLists: {
    readonly roles: LongLists<RankedGroup>;
    readonly frameworks: LongLists<RankedClient>;
  };
  /** The random sorters. Null where DRF order applies. */
  readonly randomSorters: { readonly roles: ShuffleStep | null; readonly frameworks: ShuffleStep | null };
}

/** @param previous an earlier ranking of the same state, or null. It must not be used afterwards. */
export function rank(
  s: AllocatorState,
  options: AllocateOptions = {},
  previous: Ranking | null = null,
): Ranking {
  const excluded = options.fairShareExcluded;
  const counted =
    excluded === undefined ? [...s.totals] : [...s.totals].filter(([name]) => !excluded.has(name));
  const sorted = counted.sort(([a], [b]) => compareText(a, b));
  const names = new Map(sorted.map(([name], index) => [name, index]));
  const resourceTotals = { names, totals: sorted.map(([, millis]) => millis) };
  if (previous !== null) flushLongLists(previous);
  const longLists = { roles: new Map(), frameworks: new Map() };
  return {
    ...buildSorterTree(s, resourceTotals, previous),
    longLists,
    randomSorters: createRandomSorters(options),
  };
}

/** Writes the current order of the long lists back to their arrays. */
function flushLongLists({ longLists }: Ranking): void {
  for (const [list, order] of longLists.roles) replaceAll(list, order);
  for (const [list, order] of longLists.frameworks) replaceAll(list, order);
}

/**
 * Allocates to the first eligible client, taking the lowest share first at every level, and re-sorts that client and
 * its ancestors.
 * @returns null if no client is eligible
 */
export function allocateToFirst(ranking: Ranking, pass: SorterPass): Grant | null {
  return allocateInGroups(ranking, ranking.groups, pass);
}

function allocateInGroups(ranking: Ranking, groups: RankedGroup[], pass: SorterPass): Grant | null {
  const { randomSorters, longLists } = ranking;
  const take = (group: RankedGroup): Grant | null => {
    if (!pass.shouldEnter(group.path)) return null;
    const grant =
      group.groups.length > 0
        ? allocateInGroups(ranking, group.groups, pass)
        : allocateToClient(ranking, group.clients, pass);
    if (grant !== null) charge(ranking, group, pass.chargeable?.(grant.resources, group) ?? grant.resources);
    return grant;
  };
  return randomSorters.roles === null
    ? takeFirstSorted(groups, take, compareGroups, longLists.roles)
    : takeFirstRandom(groups, take, randomSorters.roles);
}

function allocateToClient(ranking: Ranking, clients: RankedClient[], pass: SorterPass): Grant | null {
  const { randomSorters, longLists } = ranking;
  const take = (client: RankedClient): Grant | null => {
    const resources = pass.offerFor(client);
    if (resources === null) return null;
    charge(ranking, client, pass.chargeable?.(resources, client) ?? resources);
    return { client, resources };
  };
  return randomSorters.frameworks === null
    ? takeFirstSorted(clients, take, compareClients, longLists.frameworks)
    : takeFirstRandom(clients, take, randomSorters.frameworks);
}

function takeFirstRandom<C extends Competitor, R>(
  list: C[],
  take: (item: C) => R | null,
  shuffleStep: ShuffleStep,
): R | null {
  for (let index = 0; index < list.length; index++) {
    shuffleStep(list, index);
    const item = list[index];
    const taken = item === undefined ? null : take(item);
    if (taken !== null) return taken;
  }
  return null;
}

/** Returns the first non-null result of `take`, and moves that element to its new sorted position. */
function takeFirstSorted<C, R>(
  list: C[],
  take: (item: C) => R | null,
  compare: (a: C, b: C) => number,
  longLists: LongLists<C>,
): R | null {
  if (list.length >= LONG_LIST_LENGTH) return sortedListOf(list, compare, longLists).takeFirst(take);
  for (let index = 0; index < list.length; index++) {
    const item = list[index];
    const taken = item === undefined ? null : take(item);
    if (taken === null) continue;
    moveBack(list, index, compare);
    return taken;
  }
  return null;
}

function sortedListOf<C>(list: C[], compare: (a: C, b: C) => number, longLists: LongLists<C>): SortedList<C> {
  const existing = longLists.get(list);
  if (existing !== undefined) return existing;
  const created = new SortedList(list, compare);
  longLists.set(list, created);
  return created;
}

function charge(ranking: Ranking, competitor: Competitor, resources: Resources): void {
  for (const { name, value } of resources) {
    const index = ranking.names.get(name);
    if (value.kind !== "scalar" || index === undefined) continue;
    competitor.amounts[index] = (competitor.amounts[index] ?? 0) + value.millis;
  }
  competitor.given++;
  competitor.share = dominantFraction(competitor.amounts, ranking.totals, competitor.weight);
}

/** Re-sorts the element at `index` after its share grew. A plain loop is faster than splice for short lists. */
function moveBack<C>(list: C[], index: number, compare: (a: C, b: C) => number): void {
  const moved = list[index];
  if (moved === undefined) return;
  let target = index;
  for (let next = list[target + 1]; next !== undefined && compare(next, moved) < 0; next = list[target + 1]) {
    list[target] = next;
    target++;
  }
  list[target] = moved;
}
