// The zone's records. Names omit the domain: `web.marathon` stands for `web.marathon.mesos`.
import { ipVersionOf } from "../../kernel/address.ts";

export type ZoneRecord = AddressRecord | ServiceRecord;

/** Marks a record of an instance whose first health check is pending. It is served only if no instance is healthy. */
export interface HealthPending {
  readonly isHealthPending?: true;
}

export interface AddressRecord extends HealthPending {
  readonly type: "A" | "AAAA";
  readonly name: string;
  readonly address: string;
}

export interface ServiceRecord extends HealthPending {
  readonly type: "SRV";
  readonly name: string;
  /** Also without the domain. */
  readonly target: string;
  readonly port: number;
}

/** A source of records: a task, agent, framework or master. */
export interface RecordSource {
  /** The buckets of all its records (see `bucketFor`). They never change. */
  readonly buckets: readonly string[];
  records(): readonly ZoneRecord[];
}

export function addressRecords(name: string, addresses: readonly string[]): readonly AddressRecord[] {
  return addresses.map((address) => ({
    type: ipVersionOf(address) === 6 ? "AAAA" : "A",
    name,
    address,
  }));
}

export function joinLabels(...parts: readonly string[]): string {
  return parts.filter((part) => part !== "").join(".");
}
