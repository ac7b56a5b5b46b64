// A write to a built-in framework's store, seen as changes of single keys.
import type { UserRequest } from "../../kernel/user-request.ts";
import type { StoreChanged } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { type StoredEntry, shownValue } from "../../state/stores.ts";

export interface KeyChange {
  /** The key without its prefix. */
  readonly id: string;
  /** Undefined if the key does not exist. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

export class StoreChange {
  /** The state before the write. */
  readonly state: ClusterState;
  readonly #entries: ReadonlyMap<string, StoredEntry>;
  readonly #written: ReadonlyMap<string, string | undefined>;
  readonly #requests = new Map<string, UserRequest>();

  constructor(event: StoreChanged, entries: ReadonlyMap<string, StoredEntry>, state: ClusterState) {
    this.state = state;
    this.#entries = entries;
    this.#written = new Map([
      ...event.put.map((each) => [each.key, shownValue(each)] as const),
      ...event.deleted.map((key) => [key, undefined] as const),
    ]);
    for (const request of event.onBehalfOf ?? [])
      for (const path of request.about) this.#requests.set(path, request);
  }

  /** Omits keys that were written with the same value. */
  changes(prefix: string): readonly KeyChange[] {
    const found: KeyChange[] = [];
    for (const [key, after] of this.#written) {
      if (!key.startsWith(prefix)) continue;
      const before = this.before(key);
      if (before !== after) found.push({ id: key.slice(prefix.length), before, after });
    }
    return found;
  }

  before(key: string): string | undefined {
    const entry = this.#entries.get(key);
    return entry && shownValue(entry);
  }

  after(key: string): string | undefined {
    return this.#written.has(key) ? this.#written.get(key) : this.before(key);
  }

  /** The keys after the write. It reads the whole store. */
  keys(prefix: string): readonly string[] {
    const found = new Set<string>();
    for (const keys of [this.#entries.keys(), this.#written.keys()])
      for (const key of keys) if (key.startsWith(prefix) && this.after(key) !== undefined) found.add(key);
    return [...found];
  }

  /** What a user requested for the path. Unknown on a cluster without authentication. */
  request(path: string): UserRequest | undefined {
    return this.#requests.get(path);
  }
}
