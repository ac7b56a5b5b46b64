// The ranking of agents. A task without GPUs uses an agent with GPUs only if no other one takes it. The same then holds for
// an agent with a maintenance window. Among the rest, it goes to the zone with the fewest replicas of its workload, and there
// to the agent with the fewest. Ties go to a preferred agent, then to the one with the lowest load, then to the first.

import { heapPop, heapPush } from "../kernel/heap.ts";
import { groupBy } from "../kernel/lists.ts";
import type { MaintenanceWindow } from "./feasible.ts";

export interface Location {
  readonly agentId: string;
  readonly region?: string | null;
  readonly zone?: string | null;
  readonly maintenance?: MaintenanceWindow | null;
}

export interface Candidate {
  readonly place: Location;
  /** The agent has GPUs, and the task avoids them. */
  readonly isLastResort?: boolean;
  /** Only an attempt on this candidate may change this and `load`. */
  readonly isPreferred?: boolean;
  readonly load?: number;
}

/** `later` means that the agent may match after other replicas are placed. */
export type Attempt = "placed" | "later" | "never";

/** Postponed candidates are tried again when that costs at most this many attempts for each placement. */
const RETRIES_PER_PLACEMENT = 4;
const TIERS = 4;

/** Agents without a zone count as one zone. */
export function zoneOf({ region, zone }: Location): string {
  return zone === undefined || zone === null ? "" : `${region}/${zone}`;
}

/**
 * Calls `attempt` with the best candidate until `count` replicas are placed or no candidate is left.
 * @param replicas where the existing replicas are
 * @returns how many were placed
 */
export function spreadOver<Item extends Candidate>(
  candidates: readonly Item[],
  replicas: Iterable<Location>,
  count: number,
  attempt: (candidate: Item) => Attempt,
): number {
  if (count === 0 || candidates.length === 0) return 0;
  const queue = new SpreadQueue<Item>(replicas);
  let placed = 0;
  for (let tier = 0; tier < TIERS && placed < count; tier++)
    placed += placeFrom(queue.with(candidates, tier), count - placed, attempt);
  return placed;
}

/** A task uses a higher tier only if no agent of a lower one takes it. */
function tierOf({ isLastResort = false, place: { maintenance = null } }: Candidate): number {
  return 2 * Number(isLastResort) + Number(maintenance !== null);
}

/** Returns the candidates for one task, the best first. */
export function ranked<Item extends Candidate>(
  candidates: readonly Item[],
  replicas: Iterable<Location> = [],
): readonly Item[] {
  const result: Item[] = [];
  spreadOver(candidates, replicas, 1, (candidate) => {
    result.push(candidate);
    return "never";
  });
  return result;
}

/**
 * Returns a function that picks the first `size` feasible agents of each zone, with and without GPUs. If `size` is at least
 * the number of replicas, no other agent would get one, so the cost of spreading does not grow with the cluster.
 */
export function shortlistOf<Item extends { readonly place: Location; readonly hasGpus: boolean }>(
  items: readonly Item[],
): (size: number, isFeasible: (item: Item) => boolean) => readonly Item[] {
  const entries = items.map((item, order) => ({ item, order }));
  const groups = groupBy(entries, ({ item }) => `${item.hasGpus} ${zoneOf(item.place)}`);
  return (size, isFeasible) => {
    const picked: typeof entries = [];
    for (const group of groups.values()) {
      const agents = new Set<string>();
      for (const entry of group) {
        if (agents.size >= size) break;
        if (!isFeasible(entry.item)) continue;
        agents.add(entry.item.place.agentId);
        picked.push(entry);
      }
    }
    return picked.sort((a, b) => a.order - b.order).map(({ item }) => item);
  };
}

function placeFrom<Item extends Candidate>(
  queue: SpreadQueue<Item>,
  count: number,
  attempt: (candidate: Item) => Attempt,
): number {
  let postponed: Entry<Item>[] = [];
  let [placed, placedSinceRetry] = [0, 0];
  while (placed < count) {
    const entry = queue.pop();
    const result = entry && attempt(entry.item);
    if (entry === undefined && (placedSinceRetry === 0 || postponed.length === 0)) break;
    if (entry !== undefined && result === "later") postponed.push(entry);
    if (entry !== undefined && result === "placed") {
      placed++;
      placedSinceRetry++;
      queue.pushWithReplica(entry);
    }
    const isCheap = result === "placed" && postponed.length <= RETRIES_PER_PLACEMENT * placedSinceRetry;
    if (entry !== undefined && !isCheap) continue;
    for (const each of postponed) queue.push(each);
    [postponed, placedSinceRetry] = [[], 0];
  }
  return placed;
}

interface Entry<Item> {
  readonly item: Item;
  readonly zone: Zone<Item>;
  /** The position among the candidates, which decides the last tie. */
  readonly order: number;
  replicas: number;
}

interface Zone<Item> {
  readonly heap: Entry<Item>[];
  replicas: number;
}

class SpreadQueue<Item extends Candidate> {
  readonly #zones = new Map<string, Zone<Item>>();
  /** Several offers can come from one agent. */
  readonly #replicasByAgent = new Map<string, number>();

  constructor(replicas: Iterable<Location>) {
    for (const place of replicas) this.#count(place, this.#zoneOf(place));
  }

  with(candidates: readonly Item[], tier: number): this {
    let last: Entry<Item> | undefined;
    for (const item of candidates) {
      if (tierOf(item) !== tier) continue;
      const { place } = item;
      // This runs for every workload and offer, and neighbors are usually in one zone.
      const isSameZone = last?.item.place.zone === place.zone && last?.item.place.region === place.region;
      const zone = last !== undefined && isSameZone ? last.zone : this.#zoneOf(place);
      last = { item, order: (last?.order ?? 0) + 1, zone, replicas: 0 };
      this.push(last);
    }
    return this;
  }

  push(entry: Entry<Item>): void {
    entry.replicas = this.#replicasOn(entry.item.place);
    heapPush(entry.zone.heap, entry, isBefore);
  }

  pushWithReplica(entry: Entry<Item>): void {
    this.#count(entry.item.place, entry.zone);
    this.push(entry);
  }

  pop(): Entry<Item> | undefined {
    for (;;) {
      const entry = heapPop(this.#bestZone()?.heap ?? [], isBefore);
      if (entry === undefined || entry.replicas === this.#replicasOn(entry.item.place)) return entry;
      this.push(entry);
    }
  }

  /** A cluster has few zones, so they need no heap. */
  #bestZone(): Zone<Item> | undefined {
    let best: Entry<Item> | undefined;
    for (const { heap, replicas } of this.#zones.values()) {
      const [first] = heap;
      if (first === undefined || replicas > (best?.zone.replicas ?? replicas)) continue;
      if (best === undefined || replicas < best.zone.replicas || isBefore(first, best)) best = first;
    }
    return best?.zone;
  }

  #replicasOn({ agentId }: Location): number {
    return this.#replicasByAgent.size === 0 ? 0 : (this.#replicasByAgent.get(agentId) ?? 0);
  }

  #count(place: Location, zone: Zone<Item>): void {
    zone.replicas++;
    this.#replicasByAgent.set(place.agentId, this.#replicasOn(place) + 1);
  }

  #zoneOf(place: Location): Zone<Item> {
    const name = zoneOf(place);
    const zone = this.#zones.get(name) ?? { heap: [], replicas: 0 };
    this.#zones.set(name, zone);
    return zone;
  }
}

function isBefore(a: Entry<Candidate>, b: Entry<Candidate>): boolean {
  if (a.replicas !== b.replicas) return a.replicas < b.replicas;
  const { isPreferred = false, load = 0 } = a.item;
  if (isPreferred !== (b.item.isPreferred ?? false)) return isPreferred;
  return (load - (b.item.load ?? 0) || a.order - b.order) < 0;
}
