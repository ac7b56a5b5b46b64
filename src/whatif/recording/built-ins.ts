// Finds the services and jobs frameworks of a log, and decodes their records.
import { type JobsStoreEntry, parseStoreEntry } from "../../frameworks/jobs/core/store-entries.ts";
import { ConfigStore, configKeysIn, hasConfigs } from "../../frameworks/runtime/config-store.ts";
import { RecordError, tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { RUNTIME_RECORDS } from "../../frameworks/runtime/records/runtime-records.ts";
import type { StateEntry } from "../../frameworks/services/core/state/entries.ts";
import { decodeEntries } from "../../frameworks/services/store/codec.ts";
import {
  JOBS_FRAMEWORK,
  SERVICES_FRAMEWORK,
  type Workloads,
  workloadsOf,
} from "../../kernel/built-in/frameworks.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import { builtInPrincipalOf, findBuiltInStore } from "../../state/built-in/principal.ts";
import type { Entry } from "../../state/codec.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import type { Store, StoredEntry, StoreValue } from "../../state/stores.ts";
import type { Unknowns } from "../unknowns.ts";

export interface BuiltIns {
  /** The frameworks that the real cores replay. All others are outside frameworks. */
  readonly kinds: ReadonlyMap<FrameworkId, Workloads>;
  readonly specs: ReadonlyMap<Workloads, FrameworkSpec>;
  /** The stores at the start. */
  readonly jobs: readonly JobsStoreEntry[];
  readonly services: readonly StateEntry[];
}

const ID_KEY = "framework";

export function readBuiltIns(state: ClusterState, entries: readonly Entry[], unknowns: Unknowns): BuiltIns {
  const [jobs, services] = [JOBS_FRAMEWORK, SERVICES_FRAMEWORK].map((name) => findBuiltInStore(state, name));
  const readable = [...(services?.entries.values() ?? [])].filter(
    ({ key }) => servicesRecord(services, key, unknowns) !== undefined,
  );
  return {
    ...findFrameworks(
      state,
      entries,
      [jobs, services].map((store) => store?.entries.get(ID_KEY)),
    ),
    jobs: [...(jobs?.entries.keys() ?? [])].flatMap((key) => jobsRecord(jobs, key, unknowns) ?? []),
    // A deployment refers to other records, so they are decoded together.
    services: decodeEntries(readable.map((entry) => withConfigFiles(services, entry))),
  };
}

/** A name proves nothing: the real Marathon has the same. A built-in framework has its id in the built-in store. */
function findFrameworks(
  state: ClusterState,
  entries: readonly Entry[],
  stored: readonly (StoreValue | undefined)[],
): Pick<BuiltIns, "kinds" | "specs"> {
  const records = [...stored];
  const all = new Map([...state.frameworks].map(([id, { spec }]) => [id, spec]));
  let principal = builtInPrincipalOf(state);
  for (const event of entries.flatMap(({ events }) => events)) {
    if (event.kind === "BuiltInPrincipalRecorded") principal = event.principal;
    else if (event.kind === "FrameworkSubscribed" && !all.has(event.frameworkId))
      all.set(event.frameworkId, event.spec);
    else if (event.kind === "StoreChanged" && (principal ?? event.store.owner) === event.store.owner)
      records.push(event.put.find(({ key }) => key === ID_KEY));
  }
  const found = records.flatMap((record) => {
    const id = asId<FrameworkId>(tryDecode(RUNTIME_RECORDS.framework, record?.value) ?? "");
    const spec = all.get(id);
    const { workloads } = workloadsOf(spec);
    return spec && workloads ? { id, spec, workloads } : [];
  });
  return {
    kinds: new Map(found.map(({ id, workloads }) => [id, workloads])),
    specs: new Map(found.toReversed().map(({ workloads, spec }) => [workloads, spec])),
  };
}

export function jobsRecord(
  store: Store | undefined,
  key: string,
  unknowns: Unknowns,
): JobsStoreEntry | undefined {
  return readRecord(store, key, unknowns, ({ value }) => parseStoreEntry(key, value));
}

export function servicesRecord(
  store: Store | undefined,
  key: string,
  unknowns: Unknowns,
): StateEntry | undefined {
  return readRecord(store, key, unknowns, (entry) => decodeEntries([entry])[0]);
}

function readRecord<Decoded>(
  store: Store | undefined,
  key: string,
  unknowns: Unknowns,
  decode: (entry: StoredEntry) => Decoded | undefined,
): Decoded | undefined {
  const entry = store?.entries.get(key);
  try {
    return entry && decode(withConfigFiles(store, entry));
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    unknowns.add("unreadable-record", `${store?.name}/${key}`);
    return undefined;
  }
}

function withConfigFiles(store: Store | undefined, entry: StoredEntry): StoredEntry {
  if (!hasConfigs(entry.value)) return entry;
  const files = configKeysIn(entry.value).flatMap((key) => store?.entries.get(key) ?? []);
  return { ...entry, value: new ConfigStore([entry, ...files]).entries[0]?.value ?? entry.value };
}
