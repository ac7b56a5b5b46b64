// The unused resources of an offer while one instance is being matched. Like the master, it does arithmetic in
// thousandths.
import type { Resource } from "../../../contract/types.ts";
import { choosePorts, isIn, type PortRange, rangesOf, withoutPorts } from "./port-ranges.ts";

/** Ranks a resource. Lower ranks are used first, and undefined excludes the resource. */
export type Preference = (resource: Resource) => number | undefined;

export interface TakenPorts {
  /** In request order, with 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
  readonly resources: readonly Resource[];
}

export class Rest {
  /** In order of preference. */
  #open: Resource[];
  /** Volumes, and resources that are reserved for other roles or instances. */
  #closed: readonly Resource[];

  constructor(left: readonly Resource[], prefer: Preference) {
    const open: { readonly rank: number; readonly resource: Resource }[] = [];
    const closed: Resource[] = [];
    for (const resource of left) {
      const rank = prefer(resource);
      if (rank === undefined) closed.push(resource);
      else open.push({ rank, resource });
    }
    this.#open = open.sort((a, b) => a.rank - b.rank).map(({ resource }) => resource);
    this.#closed = closed;
  }

  get resources(): readonly Resource[] {
    return [...this.#open, ...this.#closed];
  }

  /** Takes resources that add up to the amount. If there are too few, takes nothing and returns null. */
  take(name: string, amount: number): readonly Resource[] | null {
    let missing = thousandths(amount);
    if (missing === 0) return [];
    const taken: Resource[] = [];
    const left: Resource[] = [];
    for (const resource of this.#open) {
      const there = resource.name === name ? thousandths(resource.scalar?.value ?? 0) : 0;
      const part = Math.min(there, missing);
      if (part > 0) taken.push(withAmount(resource, part));
      if (part === 0) left.push(resource);
      else if (part < there) left.push(withAmount(resource, there - part));
      missing -= part;
    }
    if (missing > 0) return null;
    this.#open = left;
    return taken;
  }

  /** Takes part or all of a specific disk, for a volume. */
  takeFrom(disk: Resource, amount: number): Resource {
    const left = thousandths(disk.scalar?.value ?? 0) - thousandths(amount);
    const after = left > 0 ? [withAmount(disk, left)] : [];
    const without = (all: readonly Resource[]) => all.flatMap((each) => (each === disk ? after : [each]));
    this.#open = without(this.#open);
    this.#closed = without(this.#closed);
    return withAmount(disk, thousandths(amount));
  }

  takeVolume(volume: Resource): void {
    this.#closed = this.#closed.filter((each) => each !== volume);
  }

  /** See `choosePorts` for the parameters. */
  takePorts(wanted: readonly (number | undefined)[], place: () => number): TakenPorts | null {
    const offered = this.#open.filter(({ name }) => name === "ports");
    const hostPorts = choosePorts(
      wanted,
      offered.map(({ ranges }) => ranges?.range ?? []),
      place,
    );
    if (hostPorts === null) return null;
    const missing = new Set(hostPorts.filter((port) => port !== 0));
    const resources: Resource[] = [];
    this.#open = this.#open.flatMap((resource) => {
      const ranges = resource.ranges?.range ?? [];
      const ports = resource.name === "ports" ? [...missing].filter((port) => isIn(ranges, port)) : [];
      if (ports.length === 0) return [resource];
      for (const port of ports) missing.delete(port);
      resources.push(withRanges(resource, rangesOf(ports)));
      const left = withoutPorts(ranges, ports);
      return left.length === 0 ? [] : [withRanges(resource, left)];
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
