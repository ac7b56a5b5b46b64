// Reads the records that the services and jobs frameworks persist in their stores. This works at any point in time and
// needs no running scheduler.

import { CONTAINER_RECORDS } from "../../frameworks/docker/records/containers.ts";
import { JOBS_RECORDS } from "../../frameworks/jobs/core/records.ts";
import {
  type Inflate,
  type RecordType,
  type RecordTypes,
  tryDecode,
  typeOfKey,
} from "../../frameworks/runtime/records/codec.ts";
import { RUNTIME_RECORDS } from "../../frameworks/runtime/records/runtime-records.ts";
import type { InstanceTask } from "../../frameworks/services/model.ts";
import { SERVICES_RECORDS } from "../../frameworks/services/store/records.ts";
import { asId } from "../../kernel/ids.ts";
import { hidePasswordsInJson } from "../../kernel/volumes/passwords.ts";
import { findBuiltInStore, isBuiltInFramework } from "../../state/built-in/principal.ts";
import type { ClusterState, Framework } from "../../state/model.ts";
import { perRevision } from "../../state/per-revision.ts";
import { type Store, type StoredEntry, shownValue } from "../../state/stores.ts";
import { STARTING } from "../workloads/service.ts";

export type { Inflate };

const TYPES = {
  marathon: { ...RUNTIME_RECORDS, ...SERVICES_RECORDS },
  jobs: { ...RUNTIME_RECORDS, ...JOBS_RECORDS },
  docker: { ...RUNTIME_RECORDS, ...CONTAINER_RECORDS },
};

/** The store of any other framework has only the runtime's records. */
type TypesOf<Name> = Name extends keyof typeof TYPES ? (typeof TYPES)[Name] : typeof RUNTIME_RECORDS;
type KindOf<Key> = Key extends `${infer Kind}/${string}` ? Kind : Key;
type ValueOf<Name, Key> =
  TypesOf<Name> extends { readonly [Kind in KindOf<Key> & string]: RecordType<infer Value> }
    ? Value
    : unknown;

type Instance = ValueOf<"marathon", "instance/">;

/** Caches validated values. Store entries are immutable. */
const values = new WeakMap<StoredEntry, unknown>();

/** One view reads many kinds of records, and a store may have hundreds of thousands of one kind. */
const entriesByKind = perRevision(() => new Map<Store, ReadonlyMap<string, readonly StoredEntry[]>>());

function entriesNear(state: ClusterState, store: Store, prefix: string): Iterable<StoredEntry> {
  if (!prefix.includes("/")) return store.entries.values();
  const kindOf = (key: string) => key.slice(0, key.indexOf("/") + 1);
  const index = () => Map.groupBy(store.entries.values(), ({ key }) => kindOf(key));
  return entriesByKind(state).getOrInsertComputed(store, index).get(kindOf(prefix)) ?? [];
}

/** Yields the valid values whose keys have the prefix, each with the rest of its key. */
export function* readRecords<Name extends string | Store, Prefix extends string>(
  state: ClusterState,
  store: Name,
  prefix: Prefix,
  inflate: Inflate,
  isWanted?: (key: string) => boolean,
): Generator<readonly [string, ValueOf<Name, Prefix>]> {
  const found: Store | undefined = typeof store === "string" ? findBuiltInStore(state, store) : store;
  if (found === undefined) return;
  for (const entry of entriesNear(state, found, prefix)) {
    const { key } = entry;
    if (!key.startsWith(prefix) || isWanted?.(key) === false) continue;
    const value = readValue(found.name, entry, inflate);
    if (value !== undefined) yield [key.slice(prefix.length), value as ValueOf<Name, Prefix>];
  }
}

/** Returns undefined if the key has no valid value. */
export function readRecord<Name extends string, Key extends string>(
  state: ClusterState,
  store: Name,
  key: Key,
  inflate: Inflate,
): ValueOf<Name, Key> | undefined {
  const entry = findBuiltInStore(state, store)?.entries.get(key);
  return entry && (readValue(store, entry, inflate) as ValueOf<Name, Key> | undefined);
}

const SPEC_ID = /"specId":"([^"\\]+)"/;

const instancesOfState = perRevision((): { bySpec?: InstancesBySpec } => ({}));

type InstancesBySpec = Pick<ReadonlyMap<string, readonly Instance[]>, "get" | "keys">;

/** Parses only the instances of the services that are looked up, because most requests are about one. */
export function instancesBySpec(state: ClusterState, inflate: Inflate): InstancesBySpec {
  const known = instancesOfState(state);
  if (known.bySpec !== undefined) return known.bySpec;
  const store = findBuiltInStore(state, "marathon");
  const read = (entry: StoredEntry) => readValue("marathon", entry, inflate) as Instance | undefined;
  const entries = Map.groupBy(
    store === undefined ? [] : entriesNear(state, store, "instance/"),
    (entry) => SPEC_ID.exec(shownValue(entry))?.[1] ?? read(entry)?.specId ?? "",
  );
  entries.delete("");
  const framework = state.frameworks
    .values()
    .find(({ spec }) => spec.name === "marathon" && isBuiltInFramework(state, spec));
  known.bySpec = {
    keys: () => entries.keys(),
    get: (id) =>
      entries
        .get(id)
        ?.flatMap((entry) => read(entry) ?? [])
        .map((instance) => withStart(instance, framework)),
  };
  return known.bySpec;
}

/** The services write a start only with the first result of its checks, but the masters know of it at once. */
function withStart(instance: Instance, framework: Framework | undefined): Instance {
  const isRunning = ({ id }: InstanceTask) => framework?.tasks.get(asId(id))?.state === "TASK_RUNNING";
  const tasks = Object.values(instance.tasks);
  const hasStarted = STARTING.has(instance.condition) && tasks.length > 0 && tasks.every(isRunning);
  return hasStarted ? { ...instance, condition: "Running" } : instance;
}

function readValue(store: string, entry: StoredEntry, inflate: Inflate): unknown {
  if (values.has(entry)) return values.get(entry);
  const types: Readonly<Record<string, RecordTypes>> = TYPES;
  const type = typeOfKey(types[store] ?? RUNTIME_RECORDS, entry.key);
  // Earlier releases stored passwords without a redacted form.
  const text = hidePasswordsInJson(shownValue(entry));
  const value = type && tryDecode(type, text, (packed) => hidePasswordsInJson(inflate(packed)));
  values.set(entry, value);
  return value;
}
