// The records of virtual addresses: `NAME.svc` in the cluster's zone, and Marathon's VIP names in a zone of their own.
import { SERVICE_SUBDOMAIN, VIP_DOMAIN } from "../../contract/cluster-network.ts";
import { bucketFor } from "./buckets.ts";
import { addressRecords, type RecordSource } from "./records.ts";
import { type LookupResult, Zone } from "./zone.ts";

export class VirtualAddressRecords {
  readonly #zone: Zone;
  readonly #vipZone = new Zone();
  readonly #sources = new Map<string, RecordSource>();

  constructor(clusterZone: Zone) {
    this.#zone = clusterZone;
  }

  /** @param address null removes the name */
  set(name: string, address: string | null): void {
    const isService = name.endsWith(`.${SERVICE_SUBDOMAIN}`);
    if (!isService && !name.endsWith(`.${VIP_DOMAIN}`)) return;
    const [zone, relative] = isService
      ? [this.#zone, name]
      : [this.#vipZone, name.slice(0, -VIP_DOMAIN.length - 1)];
    const previous = this.#sources.get(name);
    if (previous !== undefined) zone.remove(previous);
    this.#sources.delete(name);
    if (address === null) return;
    const source = { buckets: [bucketFor(relative)], records: () => addressRecords(relative, [address]) };
    this.#sources.set(name, source);
    zone.add(source);
  }

  /** Takes precedence over the zone, so that a framework named `svc` cannot add addresses to a service's name. */
  findService(name: string): LookupResult | null {
    const source = name.endsWith(`.${SERVICE_SUBDOMAIN}`) ? this.#sources.get(name) : undefined;
    return source === undefined ? null : { records: source.records(), exists: true };
  }

  findVip(name: string): LookupResult {
    return this.#vipZone.find(name);
  }
}
