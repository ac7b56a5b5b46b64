// Renders store entries as JSON. Secrets are decrypted only for their owner.
import type { Pieces } from "../../contract/composed.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { StoredEntry } from "../../state/stores.ts";
import { PAGE_BYTES } from "../limits.ts";
import { restsOf } from "../metrics/rests.ts";
import { placeOf, type SecretBox } from "./secrets.ts";

/** The part of a store that one client reads. */
export interface Reader {
  readonly storeName: string;
  readonly prefix: string;
  /** Null if the client may not read secrets or the master has no key. */
  readonly secrets: SecretBox | null;
}

/** `hidden` marks a secret that this client may not read or this master cannot decrypt. */
export function entryJson(entry: StoredEntry, { storeName, secrets }: Reader): string {
  const { key, value, version, secret } = entry;
  if (secret !== true) return JSON.stringify({ key, value, version });
  const clear = secrets?.open(value, placeOf(storeName, key)) ?? null;
  return JSON.stringify(
    clear === null
      ? { key, value: "", version, secret, hidden: true }
      : { key, value: clear, version, secret },
  );
}

/** Returns the current entries that match the prefix. Entries are immutable, so the list can be encoded later. */
export function wantedOf(
  entries: ReadonlyMap<string, StoredEntry> | undefined,
  { prefix }: Reader,
): readonly StoredEntry[] {
  const wanted: StoredEntry[] = [];
  for (const entry of entries?.values() ?? []) if (entry.key.startsWith(prefix)) wanted.push(entry);
  return wanted;
}

/** Encodes `head`, the comma-separated entries and `tail`, in time slices so that other work can run. */
export async function listPieces(
  head: string,
  entries: readonly StoredEntry[],
  tail: string,
  reader: Reader,
  clock: Clock,
): Promise<Pieces> {
  const pieces: Uint8Array[] = [];
  let text = head;
  let separator = "";
  const rest = restsOf(clock);
  for (const entry of entries) {
    text += separator + entryJson(entry, reader);
    separator = ",";
    if (text.length < PAGE_BYTES) continue;
    pieces.push(Buffer.from(text));
    text = "";
    await rest();
  }
  pieces.push(Buffer.from(text + tail));
  return pieces;
}
