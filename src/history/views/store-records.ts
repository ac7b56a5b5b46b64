// Reads the records that the services and jobs frameworks persist in their stores. This works at any point in time and
// needs no running scheduler.

import { hidePasswordsInJson } from "../../kernel/volumes/passwords.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import { type Store, type StoredEntry, shownValue } from "../../state/stores.ts";

/** Decompresses a large value, which its writer deflated and encoded in base64. */
export type Inflate = (packed: string) => string;

/** The required fields of a value, by key prefix. Other clients can store unrelated values under such keys. */
const REQUIRED_FIELDS: Readonly<Record<string, readonly string[]>> = {
  spec: ["definition"],
  instance: ["specId", "tasks"],
  deployment: ["steps"],
  autoscaler: ["policy", "decisions"],
  job: ["dependencies", "schedules", "run"],
  run: ["jobId", "work", "cause"],
  "container-state": ["namespace", "name", "status", "error", "runs", "ports"],
  task: ["attempt", "state"],
};
/** Caches parsed values. Store entries are immutable. */
const parsedValues = new WeakMap<StoredEntry, unknown>();

/** Yields the values whose keys have the prefix, each with the rest of its key. */
export function* readRecords<Value>(
  state: ClusterState,
  store: string | Store,
  prefix: string,
  inflate: Inflate,
  isWanted?: (key: string) => boolean,
): Generator<readonly [string, Value]> {
  const [kind = ""] = prefix.split("/");
  const fields = REQUIRED_FIELDS[kind] ?? [];
  const { entries = [] } = (typeof store === "string" ? findBuiltInStore(state, store) : store) ?? {};
  for (const [key, entry] of entries) {
    if (!key.startsWith(prefix) || isWanted?.(key) === false) continue;
    const value = readValue(entry, inflate);
    if (hasFields(value, fields)) yield [key.slice(prefix.length), value as Value];
  }
}

/** Returns undefined if the key has no valid value. */
export function readRecord<Value>(
  state: ClusterState,
  store: string,
  key: string,
  inflate: Inflate,
): Value | undefined {
  const entry = findBuiltInStore(state, store)?.entries.get(key);
  const value = entry && readValue(entry, inflate);
  return hasFields(value, REQUIRED_FIELDS[key.split("/")[0] ?? ""] ?? []) ? (value as Value) : undefined;
}

function hasFields(value: unknown, fields: readonly string[]): boolean {
  if (value === undefined || value === null) return false;
  return fields.every((field) => typeof value === "object" && field in value);
}

/** Returns undefined if the value cannot be parsed. */
function readValue(entry: StoredEntry, inflate: Inflate): unknown {
  if (!parsedValues.has(entry)) parsedValues.set(entry, parseValue(shownValue(entry), inflate));
  return parsedValues.get(entry);
}

/** Earlier releases stored passwords without a redacted form. */
function parseValue(text: string, inflate: Inflate): unknown {
  try {
    const value: unknown = JSON.parse(hidePasswordsInJson(text));
    const isCompressed = typeof value === "object" && value !== null && "deflated" in value;
    return isCompressed ? JSON.parse(hidePasswordsInJson(inflate(String(value.deflated)))) : value;
  } catch {
    return undefined;
  }
}
