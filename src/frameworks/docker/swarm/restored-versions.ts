// After a restore, `Version.Index` continues above any that a client has seen.
import type { Restore } from "../../runtime/survivors.ts";
import type { StoreEntry } from "../../sdk/index.ts";
import type { Entry } from "../core/store-entries.ts";

const VERSIONED_KEY = /^(services|secrets|configs)\//;

export function withRestoredVersions(
  entries: readonly StoreEntry[],
  restore: Restore | undefined,
  write: (entry: Entry) => void,
): readonly StoreEntry[] {
  if (restore?.isNew !== true) return entries;
  return entries.map((entry) => {
    if (!VERSIONED_KEY.test(entry.key)) return entry;
    const record = { ...JSON.parse(entry.value), index: restore.counterBase };
    write([entry.key, record, entry.secret === true]);
    return { ...entry, value: JSON.stringify(record) };
  });
}
