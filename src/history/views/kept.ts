// Reads the records that the services and jobs frameworks persist in their stores. This works at any point in time and
// needs no running scheduler.
import type { ClusterState } from "../../state/model.ts";
import { findStore, type Store, type StoredEntry } from "../../state/stores.ts";

/** Decompresses a large value, which its writer deflated and encoded in base64. */
export type Inflate = (packed: string) => string;

/**
 * The principal of the built-in frameworks on a secured cluster. Its stores take precedence over other stores with the
 * same name.
 */
const KEEPER = "services";
/** The required fields of a value, by key prefix. Other clients can store unrelated values under such keys. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  spec: ["definition"],
  instance: ["specId", "tasks"],
  deployment: ["steps"],
  job: ["dependencies", "schedules", "run"],
  run: ["jobId", "work", "cause"],
  task: ["attempt", "state"],
};
/** Caches parsed values. Store entries are immutable. */
const read = new WeakMap<StoredEntry, unknown>();

/** Yields the values whose keys have the prefix, each with the rest of its key. */
export function* keptIn<Value>(
  state: ClusterState,
  store: string,
  start: string,
  inflate: Inflate,
): Generator<readonly [string, Value]> {
  const [kind = ""] = start.split("/");
  const fields = FIELDS[kind] ?? [];
  for (const [key, entry] of storeCalled(state, store)?.entries ?? []) {
    if (!key.startsWith(start)) continue;
    const value = readValue(entry, inflate);
    if (hasAll(value, fields)) yield [key.slice(start.length), value as Value];
  }
}

function storeCalled({ stores }: ClusterState, name: string): Store | undefined {
  return (
    findStore(stores, { owner: KEEPER, name }) ?? [...stores.all.values()].find((each) => each.name === name)
  );
}

function hasAll(value: unknown, fields: readonly string[]): boolean {
  if (value === undefined || value === null) return false;
  return fields.every((field) => typeof value === "object" && field in value);
}

/** Returns undefined if the value cannot be parsed. */
function readValue(entry: StoredEntry, inflate: Inflate): unknown {
  if (!read.has(entry)) read.set(entry, parsed(entry.value, inflate));
  return read.get(entry);
}

function parsed(text: string, inflate: Inflate): unknown {
  try {
    const value: unknown = JSON.parse(text);
    const isPacked = typeof value === "object" && value !== null && "deflated" in value;
    return isPacked ? JSON.parse(inflate(String(value.deflated))) : value;
  } catch {
    return undefined;
  }
}
