// The words of the store that masters keep for frameworks: what it holds, what can be asked of it, and how it refuses.

import type { Result } from "../../kernel/result.ts";
import type { UserRequest } from "../../kernel/user-request.ts";

/**
 * Keys with versions in the masters' replicated log: for what a framework must remember. `Store` speaks with a cluster; write
 * against this interface, and a test can have one in memory.
 */
export interface KeyStore {
  get(key: string): Promise<StoreEntry | undefined>;
  /** All whose keys begin so, as they are at one moment, in the order of the keys' code units. */
  list(prefix?: string): Promise<StoreListing>;
  /** All or nothing, and once: also where the leader changes meanwhile. */
  change(change: StoreChange): Promise<Result<StoreChanged, StoreRefusal>>;
  /**
   * Every change after that revision to keys that begin so, in order, each once; goes on over a change of leader. It begins with
   * a listing if no revision is given. One comes as well where the changes since are no longer known: what it does not hold is
   * gone. Ends with the loop over it, or with the signal.
   */
  watch(prefix?: string, afterRevision?: number, signal?: AbortSignal): AsyncIterable<StoreNews>;
}

export interface StoreEntry {
  readonly key: string;
  /** Text; JSON by custom. */
  readonly value: string;
  /** Revision of its last change: never 0. */
  readonly version: number;
  /** Encrypted before it reached the masters' log. */
  readonly secret?: true;
}

export type StoreValue = string | { readonly value: string; readonly secret: true };

export interface StoreListing {
  /** Of the cluster when this was so: where a watch goes on. */
  readonly revision: number;
  readonly entries: readonly StoreEntry[];
}

export interface StoreChange {
  /** The versions that keys must have; 0: there is none. These keys need not be among those that change. */
  readonly expect?: Readonly<Record<string, number>>;
  readonly put?: Readonly<Record<string, StoreValue>>;
  /** Those that there are none of are left out. */
  readonly delete?: readonly string[];
  /** Requests of the framework's own users that led to this change, for the audit log. */
  readonly onBehalfOf?: readonly UserRequest[];
}

/** `revision` is the version of all keys that were put. */
export interface StoreChanged {
  readonly revision: number;
}

export type StoreRefusal =
  /** These keys do not have the version that was expected. */
  | { readonly kind: "conflict"; readonly keys: readonly string[] }
  /** A limit of a value, of one change or of the owner; `message` names it. */
  | { readonly kind: "too-large"; readonly message: string };

export type StoreNews =
  | {
      readonly kind: "changed";
      readonly revision: number;
      readonly put: readonly StoreEntry[];
      readonly deleted: readonly string[];
    }
  | ({ readonly kind: "listing" } & StoreListing);
