// Counts the instances of a run spec by constraint field. Counting is incremental, so placing many instances visits
// each only once.
import type { Place } from "./place.ts";

interface Peer {
  readonly place?: Place;
  readonly specVersion: string;
}

export interface Peers {
  /** Excludes the instance being placed. The array must be append-only. */
  readonly instances: readonly Peer[];
  /** Instances older than this version are not counted, so their replacements can run on the same agents. */
  readonly since: string;
}

/** Instance counts by field value. Instances without a value are counted under `undefined`. */
export type Counts = ReadonlyMap<string | undefined, number>;

interface Tally {
  readonly counts: Map<string | undefined, number>;
  /** Number of array elements counted so far. */
  counted: number;
}

export class PeerCounter {
  readonly #tallies = new WeakMap<readonly Peer[], Map<string, Tally>>();

  counts({ instances, since }: Peers, field: string): Counts {
    const tally = this.#tallyOf(instances, `${since} ${field}`);
    for (; tally.counted < instances.length; tally.counted++) {
      const { place, specVersion = "" } = instances[tally.counted] ?? {};
      if (place === undefined || specVersion < since) continue;
      const value = fieldValueOf(place, field);
      tally.counts.set(value, (tally.counts.get(value) ?? 0) + 1);
    }
    return tally.counts;
  }

  #tallyOf(instances: readonly Peer[], key: string): Tally {
    const tallies = this.#tallies.get(instances) ?? new Map<string, Tally>();
    this.#tallies.set(instances, tallies);
    const tally = tallies.get(key) ?? { counts: new Map(), counted: 0 };
    tallies.set(key, tally);
    return tally;
  }
}

/** Returns the agent's value for a constraint field, or undefined if it has none. */
export function fieldValueOf({ host, region, zone, attributes }: Place, field: string): string | undefined {
  switch (field) {
    case "hostname":
    case "@hostname":
      return host;
    case "@region":
      return region;
    case "@zone":
      return zone;
    default:
      return attributes.find(({ name }) => name === field)?.text;
  }
}
