// Keeps an unreadable record from stopping its whole framework. The core recovers without the record's owner, such as a
// service, and the runtime keeps it from that owner's keys and tasks, which it would take for strays.
import { isObject } from "../../../kernel/is-object.ts";
import { RequestError } from "../errors.ts";
import { QUARANTINED_OWNERS_MAX } from "../limits.ts";
import { describeRecord, parseStored, type StoredText } from "./codec.ts";

export interface Unreadable {
  readonly key: string;
  readonly reason: string;
}

/** Divides a store among owners that are independent of each other. An owner `A` includes the owner `A/B`. */
export interface Ownership {
  /** Empty if the owner is unknown, or if all depend on the entry. The value may be unreadable, and is empty for a deletion. */
  ownersOf(entry: StoredText): readonly string[];
  ownerOfTask(taskId: string): string | undefined;
  /** Such as `the job shop.report`. */
  describe(owner: string): string;
}

export class Quarantine {
  /** The entries that the core does not get. */
  readonly entries: readonly StoredText[];
  /** The record because of which each owner is quarantined. */
  readonly causes: ReadonlyMap<string, Unreadable>;
  readonly #store: string;
  readonly #ownership: Ownership;

  /** Returns undefined if the framework cannot run safely without the records. */
  static of(
    store: string,
    ownership: Ownership,
    entries: readonly StoredText[],
    unreadable: readonly Unreadable[],
  ): Quarantine | undefined {
    const owners = new Map(entries.map((entry) => [entry.key, ownership.ownersOf(entry)]));
    const causes = new Map<string, Unreadable>();
    for (const record of unreadable) {
      const own = owners.get(record.key) ?? [];
      if (own.length === 0) return undefined;
      for (const owner of own) causes.set(owner, record);
    }
    // The other owners of a shared entry, such as a deployment, cannot do without it. The loop also visits those.
    for (const [owner, record] of causes) {
      if (causes.size > QUARANTINED_OWNERS_MAX) return undefined;
      for (const shared of owners.values())
        if (shared.length > 1 && shared.some((each) => includes(owner, each)))
          for (const each of shared) if (!causes.has(each)) causes.set(each, record);
    }
    return new Quarantine(store, ownership, entries, causes);
  }

  private constructor(
    store: string,
    ownership: Ownership,
    entries: readonly StoredText[],
    causes: ReadonlyMap<string, Unreadable>,
  ) {
    this.#store = store;
    this.#ownership = ownership;
    this.causes = causes;
    this.entries = entries.filter((entry) => this.hasEntry(entry));
  }

  hasEntry(entry: StoredText): boolean {
    return this.#ownership.ownersOf(entry).some((owner) => this.#find(owner) !== undefined);
  }

  /** The response to a request about the owner, if it is quarantined. */
  refusalFor(owner: string): RequestError | undefined {
    const found = this.#find(owner);
    if (found === undefined) return undefined;
    const [name, record] = found;
    const cause = describeRecord(this.#store, record);
    return new RequestError(
      500,
      `${this.#ownership.describe(name)} is quarantined, because ${cause}. ${REMEDY_HINT}`,
    );
  }

  refusalForTask(taskId: string): RequestError | undefined {
    const owner = this.#ownership.ownerOfTask(taskId);
    return owner === undefined ? undefined : this.refusalFor(owner);
  }

  #find(owner: string) {
    return [...this.causes].find(([name]) => includes(name, owner));
  }
}

export const REMEDY_HINT = "An admin can find the remedy with tepui doctor cluster";

export function includes(owner: string, other: string): boolean {
  return other === owner || other.startsWith(`${owner}/`);
}

/** Reads the owners' names from records whose other fields may be invalid. The id is the rest of the key. */
export function ownersById(
  entries: readonly StoredText[],
  prefix: string,
  field: string,
): ReadonlyMap<string, string> {
  const owners = new Map<string, string>();
  for (const { key, value } of entries) {
    const json = key.startsWith(prefix) ? parseStored(value) : undefined;
    const owner = isObject(json) ? json[field] : undefined;
    if (typeof owner === "string") owners.set(key.slice(prefix.length), owner);
  }
  return owners;
}
