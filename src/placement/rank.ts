// Spreads the replicas of a workload: the next one goes to the zone with the fewest, and there to the agent with the fewest.
import { heapPop, heapPush } from "../kernel/heap.ts";

export interface Location {
  readonly agentId: string;
  readonly region?: string;
  readonly zone?: string;
}

export interface Candidate {
  readonly place: Location;
  /** Wins a tie. Only an attempt on this candidate may change it. */
  readonly isPreferred: boolean;
}

/** `later` means that the agent may match after other replicas are placed. */
export type Attempt = "placed" | "later" | "never";

/** Postponed candidates are tried again when that costs at most this many attempts for each placement. */
const RETRIES_PER_PLACEMENT = 4;

/** Agents without a zone count as one zone. */
export function zoneOf({ region, zone }: Location): string {
  return zone === undefined ? "" : `${region}/${zone}`;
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
  const queue = new SpreadQueue(candidates, replicas);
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

  constructor(candidates: readonly Item[], replicas: Iterable<Location>) {
    for (const place of replicas) this.#count(place, this.#zoneOf(place));
    for (const [order, item] of candidates.entries())
      this.push({ item, order, zone: this.#zoneOf(item.place), replicas: 0 });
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
    return this.#replicasByAgent.get(agentId) ?? 0;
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
  return a.item.isPreferred === b.item.isPreferred ? a.order < b.order : a.item.isPreferred;
}
