// Packs committed entries into one buffer that can be transferred to the main thread without another copy.
import { asIndex, type LogIndex, type Term } from "../../kernel/ids.ts";
import type { Entry } from "../../raft/index.ts";

export interface EntryBundle {
  /** The index of the first entry. The entries are consecutive. */
  readonly first: LogIndex;
  readonly terms: readonly Term[];
  /** Where each payload ends in `bytes`. */
  readonly ends: readonly number[];
  readonly bytes: Uint8Array<ArrayBuffer>;
}

export function bundleEntries(entries: readonly Entry[]): EntryBundle {
  let size = 0;
  const ends = entries.map(({ payload }) => {
    size += payload.length;
    return size;
  });
  const bytes = new Uint8Array(size);
  let offset = 0;
  for (const { payload } of entries) {
    bytes.set(payload, offset);
    offset += payload.length;
  }
  return { first: entries[0]?.index ?? asIndex(0), terms: entries.map(({ term }) => term), ends, bytes };
}

/** Payloads are views of the bundle's bytes. */
export function unbundleEntries({ first, terms, ends, bytes }: EntryBundle): readonly Entry[] {
  return terms.map((term, i) => ({
    index: asIndex(first + i),
    term,
    payload: bytes.subarray(ends[i - 1] ?? 0, ends[i]),
  }));
}
