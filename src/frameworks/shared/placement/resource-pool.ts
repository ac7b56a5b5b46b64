// The unused resources of an offer while one instance is being matched. Like the master, it does arithmetic in
// thousandths.
import type { Resource } from "../../../contract/types.ts";
import {
  choosePorts,
  containsPort,
  type PortRange,
  rangesOf,
  withoutPorts,
} from "../../../placement/resources/ports.ts";

/** Ranks a resource. Lower ranks are used first, and undefined excludes the resource. */
export type Preference = (resource: Resource) => number | undefined;

export interface TakenPorts {
  /** In request order, with 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
  readonly resources: readonly Resource[];
}

export class ResourcePool {
  /** In order of preference. */
  #usable: Resource[];
  /** Volumes, and resources that are reserved for other roles or instances. */
  #excluded: readonly Resource[];

  constructor(remaining: readonly Resource[], prefer: Preference) {
    const usable: { readonly rank: number; readonly resource: Resource }[] = [];
    const excluded: Resource[] = [];
    for (const resource of remaining) {
      const rank = prefer(resource);
      if (rank === undefined) excluded.push(resource);
      else usable.push({ rank, resource });
    }
    this.#usable = usable.sort((a, b) => a.rank - b.rank).map(({ resource }) => resource);
    this.#excluded = excluded;
  }

  get resources(): readonly Resource[] {
    return [...this.#usable, ...this.#excluded];
  }

  /** Takes resources that add up to the amount. If there are too few, takes nothing and returns null. */
  take(name: string, amount: number): readonly Resource[] | null {
    let missing = thousandths(amount);
    if (missing === 0) return [];
    const taken: Resource[] = [];
    const remaining: Resource[] = [];
    for (const resource of this.#usable) {
      const available = resource.name === name ? thousandths(resource.scalar?.value ?? 0) : 0;
      const part = Math.min(available, missing);
      if (part > 0) taken.push(withAmount(resource, part));
      if (part === 0) remaining.push(resource);
      else if (part < available) remaining.push(withAmount(resource, available - part));
      missing -= part;
    }
    if (missing > 0) return null;
    this.#usable = remaining;
    return taken;
  }

  /** Takes part or all of a specific disk, for a volume. */
  takeFrom(disk: Resource, amount: number): Resource {
    const remaining = thousandths(disk.scalar?.value ?? 0) - thousandths(amount);
    const after = remaining > 0 ? [withAmount(disk, remaining)] : [];
    const without = (all: readonly Resource[]) => all.flatMap((each) => (each === disk ? after : [each]));
    this.#usable = without(this.#usable);
    this.#excluded = without(this.#excluded);
    return withAmount(disk, thousandths(amount));
  }

  takeVolume(volume: Resource): void {
    this.#excluded = this.#excluded.filter((each) => each !== volume);
  }

  /** See `choosePorts` for the parameters. */
  takePorts(requested: readonly (number | undefined)[], position: () => number): TakenPorts | null {
    const offered = this.#usable.filter(({ name }) => name === "ports");
    const hostPorts = choosePorts(
      requested,
      offered.map(({ ranges }) => ranges?.range ?? []),
      position,
    );
    if (hostPorts === null) return null;
    const missing = new Set(hostPorts.filter((port) => port !== 0));
    const resources: Resource[] = [];
    this.#usable = this.#usable.flatMap((resource) => {
      const ranges = resource.ranges?.range ?? [];
      const ports =
        resource.name === "ports" ? [...missing].filter((port) => containsPort(ranges, port)) : [];
      if (ports.length === 0) return [resource];
      for (const port of ports) missing.delete(port);
      resources.push(withRanges(resource, rangesOf(ports)));
      const remaining = withoutPorts(ranges, ports);
      return remaining.length === 0 ? [] : [withRanges(resource, remaining)];
    });
    return { hostPorts, resources };
  }
}

function thousandths(amount: number): number {
  return Math.round(amount * 1000);
}

function withAmount(resource: Resource, amount: number): Resource {
  return { ...resource, scalar: { value: amount / 1000 } };
}

function withRanges(resource: Resource, range: readonly PortRange[]): Resource {
  return { ...resource, ranges: { range } };
}
