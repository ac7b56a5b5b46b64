// The HTTP ingress's records in the memory of one leader. Each write is conditional on the versions that it has read, so
// a former leader cannot overwrite its successor's records.
import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { encodeRecord, type RecordType, splitKey, tryDecode } from "../../../runtime/records/codec.ts";
import type { KeyStore } from "../../../sdk/index.ts";
import { RECONCILE_WRITES_MAX } from "./limits.ts";
import { ENCRYPTED_KINDS, INGRESS_RECORDS, type IngressRecords } from "./records.ts";

type Kind = keyof IngressRecords;
/** An undefined value deletes the record. */
export type Write = { [Each in Kind]: readonly [Each, string, IngressRecords[Each] | undefined] }[Kind];

export class RecordCache {
  /** Set after a write whose outcome is unknown or that met another writer. The owner must load the records again. */
  isOutdated = false;
  readonly #store: KeyStore;
  readonly #versions = new Map<string, number>();
  readonly #values = new Map<string, Map<string, unknown>>(
    Object.keys(INGRESS_RECORDS).map((kind) => [kind, new Map()]),
  );

  /** An unreadable record counts as missing, because each can be derived or ordered again. */
  static async load(store: KeyStore): Promise<RecordCache> {
    const cache = new RecordCache(store);
    for (const { key, value, version } of (await store.list()).entries) {
      const [kind, id] = splitKey(key);
      const values = cache.#values.get(kind);
      const decoded = values && tryDecode(typeOf(kind as Kind), value);
      cache.#versions.set(key, version);
      if (decoded !== undefined) values?.set(id, decoded);
    }
    return cache;
  }

  private constructor(store: KeyStore) {
    this.#store = store;
  }

  all<Each extends Kind>(kind: Each): ReadonlyMap<string, IngressRecords[Each]> {
    return this.#values.get(kind) as Map<string, IngressRecords[Each]>;
  }

  /** Skips the records that would not change, and leaves those beyond RECONCILE_WRITES_MAX to the next call. */
  async write(writes: readonly Write[]): Promise<void> {
    const changed = writes
      .filter(([kind, id, value]) => !isDeepEqual(this.all(kind).get(id), value))
      .slice(0, RECONCILE_WRITES_MAX);
    if (changed.length === 0) return;
    const put = changed.flatMap((write) => {
      const [kind, , record] = write;
      if (record === undefined) return [];
      const value = encodeRecord(typeOf(kind), keyOf(write), record);
      return [
        [keyOf(write), { value, ...(ENCRYPTED_KINDS.has(kind) && { secret: true as const }) }] as const,
      ];
    });
    const result = await this.#store
      .change({
        expect: Object.fromEntries(changed.map(keyOf).map((key) => [key, this.#versions.get(key) ?? 0])),
        put: Object.fromEntries(put),
        delete: changed.filter(([, , value]) => value === undefined).map(keyOf),
        // Write into the reserve, so that a full store does not let a certificate expire.
        useReserve: true,
      })
      .catch((error: unknown) => {
        this.isOutdated = true;
        throw error;
      });
    if (!result.ok && result.error.kind === "conflict") this.isOutdated = true;
    if (!result.ok) throw new Error(`the store refused the change: ${result.error.kind}`);
    for (const write of changed) this.#remember(write, result.value.revision);
  }

  async writeAll(writes: readonly Write[]): Promise<void> {
    for (let at = 0; at < writes.length; at += RECONCILE_WRITES_MAX)
      await this.write(writes.slice(at, at + RECONCILE_WRITES_MAX));
  }

  #remember(write: Write, version: number): void {
    const [kind, id, value] = write;
    if (value === undefined) {
      this.#versions.delete(keyOf(write));
      this.#values.get(kind)?.delete(id);
    } else {
      this.#versions.set(keyOf(write), version);
      this.#values.get(kind)?.set(id, value);
    }
  }
}

function typeOf(kind: Kind): RecordType<unknown> {
  return INGRESS_RECORDS[kind] as RecordType<unknown>;
}

function keyOf([kind, id]: Write): string {
  return id === "" ? kind : `${kind}/${id}`;
}
