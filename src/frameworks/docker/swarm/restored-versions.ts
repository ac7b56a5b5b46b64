// After a restore, `Version.Index` continues above any that a client has seen.

import { decodeRecord, encodeRecord, typeOfKey } from "../../runtime/records/codec.ts";
import type { Restore } from "../../runtime/survivors.ts";
import type { StoreEntry } from "../../sdk/index.ts";
import type { Entry } from "../core/store-entries.ts";
import { TABLE_RECORDS } from "../records/tables.ts";

const VERSIONED_KEY = /^(services|secrets|configs)\//;

export function withRestoredVersions(
  entries: readonly StoreEntry[],
  restore: Restore | undefined,
  write: (entry: Entry) => void,
): readonly StoreEntry[] {
  if (restore?.isNew !== true) return entries;
  return entries.map((entry) => {
    const type = VERSIONED_KEY.test(entry.key) && typeOfKey(TABLE_RECORDS, entry.key);
    if (!type) return entry;
    const record = Object.assign({}, decodeRecord(type, entry), { index: restore.counterBase });
    write([entry.key, record, entry.secret === true]);
    return { ...entry, value: encodeRecord(type, entry.key, record, type.since) };
  });
}
