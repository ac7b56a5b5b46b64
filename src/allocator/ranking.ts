// The hierarchical DRF sorter. It orders roles by weighted dominant share at each level of the role tree, and each
// role's frameworks by dominant share, and maintains that order while a cycle allocates. It only reads the state. An
// earlier ranking can be updated in place, which is cheap when little has changed.
import { compareText } from "../kernel/ids.ts";
import { replaceAll } from "../kernel/lists.ts";
import { type Draws, drawsFor } from "./draws.ts";
import type { AllocateOptions, AllocatorState } from "./model.ts";
import {
  type Competitor,
  compareClients,
  compareGroups,
  type RankedClient,
  type RankedGroup,
  type RankedTops,
  rankedTops,
} from "./ranked.ts";
import type { Resources } from "./resources.ts";
import { dominantFraction } from "./shares.ts";
import { SortedList } from "./sorted-list.ts";

export type { RankedClient, RankedGroup } from "./ranked.ts";

/** Lists of at least this length use a SortedList during a cycle. */
const LONG_LIST_LENGTH = 256;

type TurnsOf<C> = Map<C[], SortedList<C>>;

/** Resources allocated to a client. */
export interface Grant {
  readonly client: RankedClient;
  readonly resources: Resources;
}

/** One traversal of the sorter: which groups to visit, and which resources each client gets. */
export interface Pass {
  /** Whether to descend into the group. `path` is as in RankedGroup. */
  readonly enters: (path: string) => boolean;
  /** Returns null to skip the client. */
  readonly offerFor: (client: RankedClient) => Resources | null;
  /**
   * Returns the resources to charge to the client or group, omitting shared resources that it is already charged for.
   * By default, all resources are charged.
   */
  readonly counted?: (resources: Resources, who: RankedClient | RankedGroup) => Resources;
}

export interface Ranking extends RankedTops {
  /** The current order of long lists. The arrays themselves are stale until `flushLongLists` runs. */
  readonly turns: { readonly roles: TurnsOf<RankedGroup>; readonly frameworks: TurnsOf<RankedClient> };
  /** The random sorters. Null where DRF order applies. */
  readonly draws: { readonly roles: Draws | null; readonly frameworks: Draws | null };
}

/** @param previous an earlier ranking of the same state, or null. It must not be used afterwards. */
export function rank(
  s: AllocatorState,
  options: AllocateOptions = {},
  before: Ranking | null = null,
): Ranking {
  const excluded = options.fairShareExcluded;
  const counted =
    excluded === undefined ? [...s.totals] : [...s.totals].filter(([name]) => !excluded.has(name));
  const sorted = counted.sort(([a], [b]) => compareText(a, b));
  const names = new Map(sorted.map(([name], index) => [name, index]));
  const scale = { names, totals: sorted.map(([, millis]) => millis) };
  if (before !== null) settle(before);
  const turns = { roles: new Map(), frameworks: new Map() };
  return { ...rankedTops(s, scale, before), turns, draws: drawsFor(options) };
}

/** Writes the current order of the long lists back to their arrays. */
function settle({ turns }: Ranking): void {
  for (const [list, order] of turns.roles) replaceAll(list, order);
  for (const [list, order] of turns.frameworks) replaceAll(list, order);
}

/**
 * Allocates to the first eligible client, taking the lowest share first at every level, and re-sorts that client and
 * its ancestors.
 * @returns null if no client is eligible
 */
export function giveToFirst(ranking: Ranking, pass: Pass): Grant | null {
  return giveWithin(ranking, ranking.groups, pass);
}

function giveWithin(ranking: Ranking, groups: RankedGroup[], pass: Pass): Grant | null {
  const { draws, turns } = ranking;
  const take = (group: RankedGroup): Grant | null => {
    if (!pass.enters(group.path)) return null;
    const grant =
      group.groups.length > 0
        ? giveWithin(ranking, group.groups, pass)
        : giveToClient(ranking, group.clients, pass);
    if (grant !== null) charge(ranking, group, pass.counted?.(grant.resources, group) ?? grant.resources);
    return grant;
  };
  return draws.roles === null
    ? firstInTurn(groups, take, compareGroups, turns.roles)
    : firstDrawn(groups, take, draws.roles);
}

function giveToClient(ranking: Ranking, clients: RankedClient[], pass: Pass): Grant | null {
  const { draws, turns } = ranking;
  const take = (client: RankedClient): Grant | null => {
    const resources = pass.offerFor(client);
    if (resources === null) return null;
    charge(ranking, client, pass.counted?.(resources, client) ?? resources);
    return { client, resources };
  };
  return draws.frameworks === null
    ? firstInTurn(clients, take, compareClients, turns.frameworks)
    : firstDrawn(clients, take, draws.frameworks);
}

function firstDrawn<C extends Competitor, R>(list: C[], take: (each: C) => R | null, draw: Draws): R | null {
  for (let at = 0; at < list.length; at++) {
    draw(list, at);
    const each = list[at];
    const taken = each === undefined ? null : take(each);
    if (taken !== null) return taken;
  }
  return null;
}

/** Returns the first non-null result of `take`, and moves that element to its new sorted position. */
function firstInTurn<C, R>(
  list: C[],
  take: (each: C) => R | null,
  compare: (a: C, b: C) => number,
  turns: TurnsOf<C>,
): R | null {
  if (list.length >= LONG_LIST_LENGTH) return turnsOf(list, compare, turns).first(take);
  for (let at = 0; at < list.length; at++) {
    const each = list[at];
    const taken = each === undefined ? null : take(each);
    if (taken === null) continue;
    moveBack(list, at, compare);
    return taken;
  }
  return null;
}

function turnsOf<C>(list: C[], compare: (a: C, b: C) => number, turns: TurnsOf<C>): SortedList<C> {
  const known = turns.get(list);
  if (known !== undefined) return known;
  const made = new SortedList(list, compare);
  turns.set(list, made);
  return made;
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
function moveBack<C>(list: C[], at: number, compare: (a: C, b: C) => number): void {
  const moved = list[at];
  if (moved === undefined) return;
  let place = at;
  for (let next = list[place + 1]; next !== undefined && compare(next, moved) < 0; next = list[place + 1]) {
    list[place] = next;
    place++;
  }
  list[place] = moved;
}
