// Writes what the core keeps into the cluster's store, as long as this process has the lease: each change says so, and so nothing
// of a former active process arrives once another has begun.
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { KeyStore } from "../../sdk/index.ts";
import { type Kept, keyOf } from "../core/kept.ts";
import { textOf } from "./entries.ts";
import { LEASE_KEY } from "./lease.ts";
import { CHANGE_CHARACTERS_MAX, CHANGE_KEYS_MAX } from "./limits.ts";

/** The lease has gone to another process, or was given out anew. */
export class LeaseLost extends Error {
  constructor() {
    super("another process has become the active one");
  }
}

/** @param leaseVersion of its key in the store */
export function newKeeper(
  store: KeyStore,
  leaseVersion: number,
): (entries: readonly Kept[], onBehalfOf?: readonly UserRequest[]) => Promise<void> {
  return async (entries, onBehalfOf = []) => {
    let audit = onBehalfOf.length === 0 ? {} : { onBehalfOf };
    for (const part of partsOf(entries)) {
      const changed = await store.change({ expect: { [LEASE_KEY]: leaseVersion }, ...part, ...audit });
      audit = {};
      if (changed.ok) continue;
      throw changed.error.kind === "conflict" ? new LeaseLost() : new Error(changed.error.message);
    }
  };
}

interface Part {
  readonly put: Record<string, string>;
  readonly delete: string[];
}

/** In their order, each small enough for one change. */
function* partsOf(entries: readonly Kept[]): Iterable<Part> {
  let part: Part = { put: {}, delete: [] };
  let [keys, characters] = [0, 0];
  for (const entry of entries) {
    const key = keyOf(entry);
    const text = textOf(entry);
    const length = key.length + (text?.length ?? 0);
    if (keys === CHANGE_KEYS_MAX || (keys > 0 && characters + length > CHANGE_CHARACTERS_MAX)) {
      yield part;
      part = { put: {}, delete: [] };
      [keys, characters] = [0, 0];
    }
    keys++;
    characters += length;
    if (text === undefined) part.delete.push(key);
    else part.put[key] = text;
  }
  if (keys > 0) yield part;
}
