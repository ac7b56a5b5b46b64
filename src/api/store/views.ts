// Renders store entries as JSON. Secrets are decrypted only for their owner.

import { OUTCOME_UNKNOWN } from "../../contract/calls/election-errors.ts";
import type { Chunks } from "../../contract/codec/composer.ts";
import type { Clock } from "../../kernel/ports.ts";
import { isCrowded } from "../../kernel/retention/fill.ts";
import type { Outcome } from "../../master/types.ts";
import { STORE_OWNER_CHARACTERS_MAX } from "../../state/limits.ts";
import type { ClusterState } from "../../state/model.ts";
import { crowdedNamespaces, fullNamespaces } from "../../state/namespaces/store-usage.ts";
import { charactersOf, findStore, isFull, type StoredEntry, type StoreName } from "../../state/stores.ts";
import { PAGE_BYTES } from "../limits.ts";
import { createTimeSlicer } from "../metrics/time-slicer.ts";
import { type SecretBox, secretLocation } from "./secrets.ts";

/** The part of a store that one client reads. */
export interface StoreReader {
  readonly storeName: string;
  readonly prefix: string;
  /** Null if the client may not read secrets or the master has no key. */
  readonly secrets: SecretBox | null;
}

/** `hidden` marks a secret that this client may not read or this master cannot decrypt. */
export function entryJson(entry: StoredEntry, { storeName, secrets }: StoreReader): string {
  const { key, value, version, secret, secretVersion } = entry;
  if (secret !== true) return JSON.stringify({ key, value, version, secretVersion });
  const plaintext = secrets?.open(value, secretLocation(storeName, key)) ?? null;
  // Its writer did not ask for a secret, and reads it like any other value.
  if (plaintext !== null && entry.redacted !== undefined)
    return JSON.stringify({ key, value: plaintext, version });
  return JSON.stringify(
    plaintext === null
      ? { key, value: "", version, secretVersion, secret, hidden: true }
      : { key, value: plaintext, version, secretVersion, secret },
  );
}

/** Returns the current entries that match the prefix. Entries are immutable, so the list can be encoded later. */
export function matchingEntries(
  entries: ReadonlyMap<string, StoredEntry> | undefined,
  { prefix }: StoreReader,
): readonly StoredEntry[] {
  const matching: StoredEntry[] = [];
  for (const entry of entries?.values() ?? []) if (entry.key.startsWith(prefix)) matching.push(entry);
  return matching;
}

/** Encodes `head`, the comma-separated entries and `tail`, in time slices so that other work can run. */
export async function encodeEntries(
  head: string,
  entries: readonly StoredEntry[],
  tail: string,
  reader: StoreReader,
  clock: Clock,
): Promise<Chunks> {
  const pieces: Uint8Array[] = [];
  let text = head;
  let separator = "";
  const pause = createTimeSlicer(clock);
  for (const entry of entries) {
    text += separator + entryJson(entry, reader);
    separator = ",";
    if (text.length < PAGE_BYTES) continue;
    pieces.push(Buffer.from(text));
    text = "";
    await pause();
  }
  pieces.push(Buffer.from(text + tail));
  return pieces;
}

/** The fields of a listing as JSON, up to its first entry. @param more further fields, each with its comma */
export function listingHead({ eventCount, restore }: ClusterState, more = ""): string {
  const info = restore && { revision: restore.revision, at: restore.at, backupAt: restore.backupAt };
  return `"revision":${eventCount},${more}${info === undefined ? "" : `"restore":${JSON.stringify(info)},`}"entries":[`;
}

/** The status and the JSON body for an attempt that had no effect, if the store's API has its own for that outcome. */
export function refusalOf(outcome: Outcome): readonly [status: number, body: object] | undefined {
  if (outcome.kind === "done" && outcome.reply?.kind === "store-change-canceled")
    return [409, { kind: "canceled", message: "The change is canceled, and was not applied" }];
  if (outcome.kind !== "rejected") return undefined;
  const { code, message, keys, reason } = outcome.rejection;
  if (code === "store-conflict") return [409, { kind: "conflict", keys, message }];
  if (code === "store-outcome-unknown") return [410, { kind: OUTCOME_UNKNOWN, message }];
  if (code === "claim-refused") return [409, { kind: code, reason, message }];
  return code === "store-full" ? [413, { kind: "too-large", message }] : undefined;
}

/**
 * The response to a successful change.
 * @param outage why no store may grow, if there is a reason
 */
export function changedView(state: ClusterState, name: StoreName, revision: number, outage?: string): object {
  const { owner } = findStore(state.stores, name) ?? name;
  const crowded = crowdedNamespaces(state, owner);
  const full = crowded.length === 0 ? [] : fullNamespaces(state, owner);
  return {
    revision,
    ...((outage !== undefined || isFull(state.stores, owner)) && { isFull: true, reason: outage }),
    ...(full.length > 0 && { fullNamespaces: full }),
    ...(isCrowded(charactersOf(state.stores, owner), STORE_OWNER_CHARACTERS_MAX) && { isCrowded: true }),
    ...(crowded.length > 0 && { crowdedNamespaces: crowded }),
  };
}
