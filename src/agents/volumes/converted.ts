// The agent's copy of its reservations and volumes as resources. Each has its own record, so that a change writes only one.
import { createHash } from "node:crypto";
import type { Resource } from "../../contract/types.ts";

interface Records {
  /** By `convertedKey`. */
  readonly converted: Map<string, Resource>;
  readonly dirty: { set(key: string, record: Resource | null): void };
}

/** A digest, because the labels of a reservation can be long. */
function convertedKey({ scalar: _scalar, ranges: _ranges, set: _set, ...identity }: Resource): string {
  return `converted/${createHash("sha256").update(JSON.stringify(identity)).digest("base64url")}`;
}

export function replaceConverted(records: Records, resources: readonly Resource[]): void {
  const listed = new Map(resources.map((resource) => [convertedKey(resource), resource]));
  for (const key of records.converted.keys()) if (!listed.has(key)) remove(records, key);
  for (const [key, resource] of listed) put(records, key, resource);
}

export function changeConverted(
  records: Records,
  changed: readonly Resource[],
  removed: readonly Resource[],
): void {
  for (const resource of removed) remove(records, convertedKey(resource));
  for (const resource of changed) put(records, convertedKey(resource), resource);
}

function put({ converted, dirty }: Records, key: string, resource: Resource): void {
  if (JSON.stringify(converted.get(key)) === JSON.stringify(resource)) return;
  converted.set(key, resource);
  dirty.set(key, resource);
}

function remove({ converted, dirty }: Records, key: string): void {
  converted.delete(key);
  dirty.set(key, null);
}
