// The stored record of published ports.

import { type RecordType, recordType } from "../../runtime/records/codec.ts";
import { list, record, string } from "../../runtime/records/schemas.ts";
import type { PortBackend } from "../engine.ts";
import type { PublishedPort } from "../model.ts";
import { publishedPort } from "../records/containers.ts";

export const PORTS_TABLE = "ports";

/** The ports of one container or service. */
export interface PortRecord {
  readonly ports: readonly PublishedPort[];
  readonly backends: readonly PortBackend[];
}

export interface OwnedRecord extends PortRecord {
  readonly namespace: string;
  readonly owner: string;
}

const backend = record<PortBackend>({ agentAddress: string, containerId: string, ipAddress: string }, {});

export const PORT_RECORD: RecordType<OwnedRecord> = recordType(
  record({ namespace: string, owner: string, ports: list(publishedPort), backends: list(backend) }, {}),
);

export type HostPort = Pick<PublishedPort, "protocol" | "hostIp" | "hostPort">;

/** The record's key in the store. */
export function recordKeyOf(namespace: string, owner: string): string {
  return `${PORTS_TABLE}/${namespace}/${owner}`;
}

export function namespaceOfRecord(key: string): string | undefined {
  return key.split("/")[1];
}

export function addressOf({ hostIp, hostPort }: HostPort): string {
  return `${hostIp.includes(":") ? `[${hostIp}]` : hostIp || "0.0.0.0"}:${hostPort}`;
}

/** Whether two addresses have one in common. */
export function overlap(a: string, b: string): boolean {
  const covers = (wide: string, other: string) =>
    wide === "" || wide === (other.includes(":") ? "::" : "0.0.0.0");
  return a === b || covers(a, b) || covers(b, a);
}
