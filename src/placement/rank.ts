// The one ranking of agents, for offers, samples, grants and moves. A task without GPUs uses an agent with GPUs only if no other
// one takes it. The same then holds for an agent with a maintenance window. Among the rest, it goes to the zone with the fewest
// replicas of its workload, and there to the agent with the fewest. Ties go to a preferred agent, then by the load (load.ts),
// then to the first. Batch tasks have no replicas.

import { heapPop, heapPush } from "../kernel/heap.ts";
import type { MaintenanceWindow } from "./feasible.ts";
import { type Loads, type Packing, packingOf } from "./load.ts";
import type { Needs } from "./needs.ts";
import { avoidsGpus } from "./room.ts";

export interface Location {
  readonly agentId: string;
  readonly region?: string | null;
  readonly zone?: string | null;
  readonly maintenance?: MaintenanceWindow | null;
}

export interface Candidate {
  readonly place: Location;
  readonly hasGpus: boolean;
  /** Only an attempt on this candidate may change this. */
  readonly isPreferred?: boolean;
}

export interface Workload {
  readonly needs: Pick<Needs, "resources" | "usesGpuReserve" | "isBatch" | "gang">;
  /** Where its existing tasks are. */
  readonly replicas: readonly Location[];
  /** Default: that of its needs. */
  readonly packing?: Packing;
  /** An attempt that places a task counts it here. */
  readonly loads: Pick<Loads, "scoreOf">;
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

export function isSpread({ isBatch, gang }: Workload["needs"]): boolean {
  return (isBatch ?? gang) === undefined;
}

/**
 * Calls `attempt` with the best candidate until `count` tasks are placed or no candidate is left.
 * @returns how many were placed
 */
export function placeOnBest<Item extends Candidate>(
  candidates: readonly Item[],
  workload: Workload,
  count: number,
  attempt: (candidate: Item) => Attempt,
): number {
  if (count === 0 || candidates.length === 0) return 0;
  const queue = new RankQueue<Item>(workload);
  let placed = 0;
  for (let tier = 0; tier < TIERS && placed < count; tier++)
    placed += placeFrom(queue.with(candidates, tier), count - placed, attempt);
  return placed;
}

/** Returns the candidates for one task, the best first. */
export function ranked<Item extends Candidate>(
  candidates: readonly Item[],
  workload: Workload,
): readonly Item[] {
  const result: Item[] = [];
  placeOnBest(candidates, workload, 1, (candidate) => {
    result.push(candidate);
    return "never";
  });
  return result;
}

/** Compares without the load, for a choice in which other costs come before it, such as those of victims. */
export function bySpread({
  needs,
  replicas,
}: Omit<Workload, "loads">): (a: Candidate, b: Candidate) => number {
  const [zones, agents] = [Map.groupBy(replicas, zoneOf), Map.groupBy(replicas, ({ agentId }) => agentId)];
  const inZone = ({ place }: Candidate) => zones.get(zoneOf(place))?.length ?? 0;
  const onAgent = ({ place }: Candidate) => agents.get(place.agentId)?.length ?? 0;
  const avoids = avoidsGpus(needs);
  return (a, b) => tierOf(a, avoids) - tierOf(b, avoids) || inZone(a) - inZone(b) || onAgent(a) - onAgent(b);
}

/** A task uses a higher tier only if no agent of a lower one takes it. */
function tierOf({ hasGpus, place }: Candidate, avoids: boolean): number {
  return 2 * Number(hasGpus && avoids) + Number(place.maintenance != null);
}

function placeFrom<Item extends Candidate>(
  queue: RankQueue<Item>,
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
  score: number;
}

interface Zone<Item> {
  readonly heap: Entry<Item>[];
  replicas: number;
}

class RankQueue<Item extends Candidate> {
  readonly #zones = new Map<string, Zone<Item>>();
  /** Counts replicas by agent and not by candidate, because several offers can come from one agent. */
  readonly #replicasByAgent = new Map<string, number>();
  readonly #scoreOf: (item: Item) => number;
  readonly #avoidsGpus: boolean;
  readonly #isSpread: boolean;

  constructor({ needs, replicas, loads, packing = packingOf(needs) }: Workload) {
    this.#scoreOf = ({ place }) => loads.scoreOf(place.agentId, packing);
    this.#avoidsGpus = avoidsGpus(needs);
    this.#isSpread = isSpread(needs);
    for (const place of replicas) this.#count(place, this.#zoneOf(place));
  }

  with(candidates: readonly Item[], tier: number): this {
    let last: Entry<Item> | undefined;
    for (const item of candidates) {
      if (tierOf(item, this.#avoidsGpus) !== tier) continue;
      const { place } = item;
      // Reuse the previous item's zone if it is the same, because this runs for every workload and offer.
      const isSameZone = last?.item.place.zone === place.zone && last?.item.place.region === place.region;
      const zone = last !== undefined && isSameZone ? last.zone : this.#zoneOf(place);
      last = { item, order: (last?.order ?? 0) + 1, zone, replicas: 0, score: 0 };
      this.push(last);
    }
    return this;
  }

  push(entry: Entry<Item>): void {
    entry.replicas = this.#replicasOn(entry.item.place);
    entry.score = this.#scoreOf(entry.item);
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
    if (!this.#isSpread) return;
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
  const { isPreferred = false } = a.item;
  if (isPreferred !== (b.item.isPreferred ?? false)) return isPreferred;
  return (a.score - b.score || a.order - b.order) < 0;
}
