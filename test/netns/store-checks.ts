// Checks the clients' use of the store against their watches: each write is applied once, as its client was told, and every
// watch delivers the same changes.
import assert from "node:assert/strict";
import type { StoreEntry } from "../../src/frameworks/sdk/index.ts";
import type { StoreReport } from "./client-report.ts";

/** @returns the number of changes */
export function checkStore(reports: readonly StoreReport[]): number {
  const watches = reports.map(changesOf);
  const longest = watches.reduce((a, b) => (b.length > a.length ? b : a), []);
  for (const changes of watches)
    assert.deepEqual(changes, longest.slice(0, changes.length), "two watches differ");
  const applied = indexByValue(longest);
  for (const report of reports) {
    checkListing(report);
    for (const { value, outcome, expected } of report.writes) {
      const { version = "rejected", replaced = expected } = applied.get(value) ?? {};
      if (outcome !== "unknown") assert.equal(version, outcome, `${value} was reported wrongly`);
      if (expected !== undefined) assert.equal(replaced, expected, `${value} replaced another version`);
    }
  }
  return longest.length;
}

/** A lab makes fewer changes than the masters retain, so no watch may need a listing. */
function changesOf({ events }: StoreReport): readonly StoreEntry[] {
  return events.flatMap((event, at) => {
    assert(event.kind === "changed", `a watch started again at revision ${event.revision}`);
    assert(event.revision > (events[at - 1]?.revision ?? 0), `revision ${event.revision} is out of order`);
    return event.put;
  });
}

function indexByValue(changes: readonly StoreEntry[]) {
  const versions = new Map<string, number>();
  const applied = new Map<string, { readonly version: number; readonly replaced: number }>();
  for (const { key, value, version } of changes) {
    assert(!applied.has(value), `${value} was applied twice`);
    applied.set(value, { version, replaced: versions.get(key) ?? 0 });
    versions.set(key, version);
  }
  return applied;
}

function checkListing(report: StoreReport): void {
  const { revision, entries } = report.listing;
  const byKey = (list: readonly StoreEntry[]) => new Map(list.map((entry) => [entry.key, entry]));
  const watched = changesOf(report).filter(({ version }) => version <= revision);
  assert.deepEqual(byKey(watched), byKey(entries), "a watch does not add up to the last listing");
}
