// The masters' current addresses, as a client knows them. Its configured addresses are only seeds: masters and agents
// report the members, so that the client still finds the cluster after every seed has been replaced.
import { DEFAULT_PORTS, parseAddress } from "../kernel/address.ts";
import { KNOWN_MASTERS_MAX } from "./limits.ts";

/**
 * A response header with the comma-separated `host:port` of the members' APIs. Only a request that has this header gets
 * it, so that Mesos' clients get Mesos' headers.
 */
export const MASTERS_HEADER = "tepui-masters";

/** DNS resolves these to the current masters, and the certificates from `tepui setup` cover them. */
export const MASTER_DNS_NAMES: readonly string[] = ["master.mesos", "leader.mesos"];

export interface MastersRecord {
  readonly members: readonly string[];
  /** The seeds that were members and are no longer. Another seed may be an alias or a load balancer, and stays in use. */
  readonly retired: readonly string[];
}

export class KnownMasters {
  readonly #seeds: readonly string[];
  readonly #addresses: string[];
  #record: MastersRecord = { members: [], retired: [] };
  #save: ((record: MastersRecord) => void) | undefined;

  constructor(seeds: readonly string[]) {
    this.#seeds = [...seeds];
    this.#addresses = [...seeds];
  }

  /** In the order in which to try them. The array is updated in place. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** Empty until they have been reported. */
  get members(): readonly string[] {
    return this.#record.members;
  }

  /** Until a master responds, retired seeds are tried last, because the cluster may have been restored there. */
  resume(saved: MastersRecord | undefined, save: (record: MastersRecord) => void): void {
    this.#save = save;
    if (saved !== undefined) this.#apply(saved, saved.retired);
  }

  /** @param from the address that has reported the members */
  learn(reported: readonly string[], from: string): void {
    const members = reported
      .filter((each) => parseAddress(each, DEFAULT_PORTS.api).ok && (!isLocal(each) || isLocal(from)))
      .slice(0, KNOWN_MASTERS_MAX);
    const before = this.#record;
    // A single master may be reachable only through the seed.
    const isOnlySeed = members.length === 1 && before.members.length === 0 && this.#seeds.includes(from);
    if (members.length === 0 || isOnlySeed) return;
    const former = [...before.members, ...before.retired];
    const retired = this.#seeds.filter((seed) => former.includes(seed) && !members.includes(seed));
    this.#apply({ members, retired }, []);
    this.#save?.(this.#record);
  }

  learnFromHeader(value: unknown, from: string): void {
    if (typeof value === "string") this.learn(value.split(","), from);
  }

  #apply(record: MastersRecord, last: readonly string[]): void {
    this.#record = record;
    const seeds = this.#seeds.filter((seed) => !record.retired.includes(seed));
    this.#addresses.length = 0;
    for (const address of new Set([...seeds, ...record.members, ...last])) this.#addresses.push(address);
  }
}

/** What the master `self` can report: nothing while it is joining, removed or cut off, because its list may be outdated. */
export function currentMembers(
  members: readonly { readonly id: string; readonly apiAddress: string }[],
  self: string,
  leader: string | null | undefined,
): readonly string[] {
  const isCurrent = [leader, self].every((each) => each != null && members.some(({ id }) => id === each));
  return isCurrent ? members.flatMap(({ apiAddress }) => apiAddress || []) : [];
}

/** Whether the address means something else on another machine. */
export function isLocal(address: string): boolean {
  return /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]):/.test(address);
}

const bySeeds = new Map<string, KnownMasters>();

/** The clients of a process that have the same seeds share what they learn, because many of them are short-lived. */
export function knownMasters(seeds: readonly string[]): KnownMasters {
  const known = bySeeds.get(seeds.join()) ?? new KnownMasters(seeds);
  bySeeds.set(seeds.join(), known);
  return known;
}
