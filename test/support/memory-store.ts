// An in-memory implementation of the SDK's key-value store, for tests that need no cluster.

import type {
  KeyStore,
  StoreChange,
  StoreChanged,
  StoreEntry,
  StoreListing,
  StoreRejection,
  StoreValue,
  StoreWatchEvent,
} from "../../src/frameworks/sdk/index.ts";
import { compareText } from "../../src/kernel/ids.ts";
import { err, ok, type Result } from "../../src/kernel/result.ts";

type Change = Extract<StoreWatchEvent, { readonly kind: "changed" }>;

export class MemoryStore implements KeyStore {
  private readonly entries = new Map<string, StoreEntry>();
  private readonly changes: Change[] = [];
  private readonly waiting = new Set<() => void>();
  private revision = 0;
  private restore: Pick<StoreListing, "restore"> = {};

  /** Goes back to a listing, as `tepui restore` does. Watchers see a change of every key instead of a new listing. */
  restoreFrom({ entries }: StoreListing): void {
    this.revision += 2e15;
    const { revision } = this;
    const deleted = [...this.entries.keys()].filter((key) => !entries.some((each) => each.key === key));
    const put = entries.map((entry) => ({ ...entry, version: revision }));
    this.entries.clear();
    for (const entry of put) this.entries.set(entry.key, entry);
    this.restore = { restore: { revision, at: 0, backupAt: 0 } };
    this.changes.push({ kind: "changed", revision, put, deleted });
    for (const wake of this.waiting) wake();
  }

  async get(key: string): Promise<StoreEntry | undefined> {
    return this.entries.get(key);
  }

  async list(prefix = ""): Promise<StoreListing> {
    return this.listing(prefix);
  }

  async change(change: StoreChange): Promise<Result<StoreChanged, StoreRejection>> {
    const expected = Object.entries(change.expect ?? {});
    const keys = expected.filter(([key, version]) => (this.entries.get(key)?.version ?? 0) !== version);
    if (keys.length > 0) return err({ kind: "conflict", keys: keys.map(([key]) => key) });
    const revision = ++this.revision;
    const deleted = (change.delete ?? []).filter((key) => this.entries.delete(key));
    const put = Object.entries(change.put ?? {}).map(([key, value]) => entryOf(key, value, revision));
    for (const entry of put) this.entries.set(entry.key, entry);
    this.changes.push({ kind: "changed", revision, put, deleted });
    for (const wake of this.waiting) wake();
    return ok({ revision });
  }

  async *watch(
    prefix = "",
    afterRevision?: number,
    signal?: AbortSignal,
  ): AsyncGenerator<StoreWatchEvent, void> {
    const listing = this.listing(prefix);
    if (afterRevision === undefined) yield { kind: "listing", ...listing };
    const after = afterRevision ?? listing.revision;
    let next = this.changes.findIndex(({ revision }) => revision > after);
    if (next < 0) next = this.changes.length;
    while (signal?.aborted !== true) {
      const change = this.changes[next];
      if (change === undefined) await this.nextChange(signal);
      else {
        next++;
        const put = change.put.filter(({ key }) => key.startsWith(prefix));
        const deleted = change.deleted.filter((key) => key.startsWith(prefix));
        if (put.length + deleted.length > 0) yield { ...change, put, deleted };
      }
    }
  }

  private listing(prefix: string): StoreListing {
    const entries = [...this.entries.values()].filter(({ key }) => key.startsWith(prefix));
    return {
      revision: this.revision,
      ...this.restore,
      entries: entries.sort((a, b) => compareText(a.key, b.key)),
    };
  }

  private nextChange(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.waiting.delete(wake);
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      this.waiting.add(wake);
      signal?.addEventListener("abort", wake);
    });
  }
}

function entryOf(key: string, value: StoreValue, version: number): StoreEntry {
  return typeof value === "string" ? { key, value, version } : { key, ...value, version };
}
