// The records of one framework during one term: checks them all before the core recovers, and encodes the core's writes.
import type { KeyStore, StoreEntry, StoreListing } from "../../sdk/index.ts";
import { isNewlyRestored } from "../adoption.ts";
import { ConfigStore } from "../config-store.ts";
import type { RunningCore } from "../core.ts";
import { FAULTS_KEY, type UnreadableFault } from "../faults.ts";
import { UNREADABLE_LISTED_MAX } from "../limits.ts";
import { withRedactedForm } from "../redacted-writes.ts";
import type { StoreWrite } from "../store-writer.ts";
import {
  type Inflate,
  RecordError,
  type RecordTypes,
  readStored,
  type StoredText,
  typeOfKey,
  UNKNOWN_FORMAT,
} from "./codec.ts";
import { type Ownership, Quarantine, type Unreadable } from "./quarantine.ts";
import { RUNTIME_RECORDS } from "./runtime-records.ts";

/** How a framework uses its store. */
export interface StoreLayout<Entry> {
  readonly store: KeyStore;
  /** Other keys are not checked. */
  readonly records: RecordTypes;
  readonly inflate?: Inflate;
  /** Without it, an unreadable record suspends the whole framework. */
  ownership?(entries: readonly StoredText[]): Ownership;
  /** @param format for `encodeRecord` */
  encode(entry: Entry, format: number): StoreWrite;
}

/** The log format for writes. It costs no request while `known` allows the newest version of every type. */
export async function formatFor(
  store: KeyStore,
  types: RecordTypes,
  known: number = UNKNOWN_FORMAT,
): Promise<number> {
  if (Object.values(types).every(({ since }) => since <= known)) return known;
  return (await store.logFormat?.()) ?? known;
}

export class TermRecords<Entry> {
  /** What the core recovers from. */
  readonly entries: readonly StoreEntry[];
  readonly unreadable: readonly UnreadableFault[];
  /** Undefined although records are unreadable if the framework must not run. */
  readonly quarantine: Quarantine | undefined;
  /** Only a restore lowers the cluster's format, and that ends the term. */
  format: number = UNKNOWN_FORMAT;
  readonly #layout: StoreLayout<Entry>;
  readonly #configs: ConfigStore;
  readonly #versions: readonly Pick<StoreEntry, "key" | "version">[];

  constructor(name: string, layout: StoreLayout<Entry>, listing: StoreListing) {
    this.#layout = layout;
    this.#configs = new ConfigStore(listing.entries.filter(({ key }) => key !== FAULTS_KEY));
    const { entries } = this.#configs;
    const found = findUnreadable(layout.records, entries, layout.inflate, this.#configs.errors);
    // A core adjusts its records to a restore only once, so it must see them all.
    const ownership =
      found.length === 0 || isNewlyRestored(listing) ? undefined : layout.ownership?.(entries);
    const quarantine = ownership && Quarantine.of(name, ownership, entries, found);
    const hidden = new Set(quarantine?.entries);
    const causes = [...(quarantine?.causes ?? [])];
    const listed = quarantine ? [...new Set([...causes.map(([, each]) => each), ...found])] : found;
    this.quarantine = quarantine;
    this.entries = quarantine ? entries.filter((entry) => !hidden.has(entry)) : entries;
    this.#versions = found.slice(0, UNREADABLE_LISTED_MAX);
    this.unreadable = listed.slice(0, UNREADABLE_LISTED_MAX).map(({ key, reason }) => ({
      key,
      reason,
      ...(quarantine && { owners: causes.flatMap(([owner, cause]) => (cause.key === key ? owner : [])) }),
    }));
  }

  async refreshFormat(): Promise<void> {
    this.format = await formatFor(this.#layout.store, this.#layout.records, this.format);
  }

  /** Whether an operator has changed or removed an unreadable record. */
  async isRepaired(): Promise<boolean> {
    for (const { key, version } of this.#versions)
      if ((await this.#layout.store.get(key))?.version !== version) return true;
    return false;
  }

  /** @throws RecordError */
  encode(entry: Entry): StoreWrite {
    const write = this.#layout.encode(entry, this.format);
    const [key, value = ""] = write;
    if (this.quarantine?.hasEntry({ key, value: typeof value === "string" ? value : value.value }))
      throw new RecordError(key, "was not written, because it is quarantined");
    return write;
  }

  /** Lazy, so that a large write does not block the event loop for all of its store changes at once. */
  *encodeGroups(groups: readonly (readonly Entry[])[]): Iterable<readonly StoreWrite[]> {
    for (const group of groups)
      for (const writes of this.#configs.split(group.map((entry) => this.encode(entry))))
        yield writes.map(withRedactedForm);
  }

  /** A quarantined task's status update is not acknowledged, so the agent retains it until the repair. */
  shield(core: RunningCore): RunningCore {
    const { quarantine } = this;
    if (quarantine === undefined) return core;
    return {
      ...core,
      handle(input) {
        const refusal = input.kind === "status" && quarantine.refusalForTask(input.status.task_id.value);
        return refusal ? Promise.reject(refusal) : core.handle(input);
      },
    };
  }
}

/** @param errors by key, the other reasons why a valid record is unreadable */
export function findUnreadable(
  records: RecordTypes,
  entries: readonly StoreEntry[],
  inflate?: Inflate,
  errors?: ReadonlyMap<string, string>,
): readonly (Unreadable & Pick<StoreEntry, "version">)[] {
  const types = { ...RUNTIME_RECORDS, ...records };
  return entries.flatMap(({ key, value, version }) => {
    const type = typeOfKey(types, key);
    const read = type && readStored(type, value, inflate);
    const reason = read?.ok ? errors?.get(key) : read?.error;
    return reason === undefined ? [] : { key, version, reason };
  });
}
