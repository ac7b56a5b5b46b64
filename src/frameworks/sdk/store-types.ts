// Types of the key-value store that the masters provide to frameworks.

import type { Declaration } from "../../kernel/declarations/entry.ts";
import type { Result } from "../../kernel/result.ts";
import type { UserRequest } from "../../kernel/user-request.ts";

/**
 * A versioned key-value store for a framework's state. `Store` implements it on the masters' replicated log. Code that
 * depends on this interface can be tested with an in-memory implementation.
 */
export interface KeyStore {
  /** Returns the key's entry, or undefined if the key does not exist. */
  get(key: string): Promise<StoreEntry | undefined>;
  /** Returns a consistent snapshot of all entries whose keys start with `prefix`, sorted by UTF-16 code units. */
  list(prefix?: string): Promise<StoreListing>;
  /** Returns the masters' cluster clock in milliseconds, if it is available. */
  clusterTimeMs?(): Promise<number | undefined>;
  /** Returns the cluster's active log format, if it is available. */
  logFormat?(): Promise<number | undefined>;
  /**
   * Applies a transaction atomically and at most once, even across a master failover. If it throws a FrameworkError with
   * the reason "outcome-unknown", the change may have been applied.
   */
  change(change: StoreChange): Promise<Result<StoreChanged, StoreRejection>>;
  /**
   * Yields every change after `afterRevision` to keys that start with `prefix`, in order and exactly once, even across
   * a master failover. Starts with a full listing if no revision is given. A listing is also sent if the changes since
   * the revision are no longer available; it replaces all earlier state. The watch ends when the loop exits or the
   * signal is aborted.
   */
  watch(prefix?: string, afterRevision?: number, signal?: AbortSignal): AsyncIterable<StoreWatchEvent>;
}

/** A key with its value and version. */
export interface StoreEntry {
  /** The key. */
  readonly key: string;
  /** The value: any text, by convention JSON. */
  readonly value: string;
  /** The revision of the key's last change. Never 0. */
  readonly version: number;
  /** Set if the value is encrypted in the masters' log. */
  readonly secret?: true;
  /** The version of one of the cluster's secrets, if a restore has changed `version` since the value was set. */
  readonly secretVersion?: number;
}

/**
 * A value to write. With `secret`, it is encrypted before it enters the masters' log. With `redacted`, it is encrypted if
 * the masters have a store key, and their views show that text instead. `declares` is never encrypted.
 */
export type StoreValue =
  | string
  | {
      readonly value: string;
      readonly secret?: true;
      readonly redacted?: string;
      readonly declares?: Declaration;
    };

/** A consistent snapshot of a range of keys. */
export interface StoreListing {
  /** The cluster's revision at the time of the snapshot. Pass it to `watch` to continue from there. */
  readonly revision: number;
  /**
   * The latest `tepui restore` or `tepui recover`, if any. The keys from the backup have `revision` as their version, which
   * exceeds every earlier revision. `at` and `backupAt` are milliseconds since the epoch.
   */
  readonly restore?: { readonly revision: number; readonly at: number; readonly backupAt: number };
  /** The entries, sorted by key. */
  readonly entries: readonly StoreEntry[];
}

/** A transaction: preconditions, writes and deletions. */
export interface StoreChange {
  /**
   * Preconditions: the version that each key must have, or 0 if it must not exist. The keys need not be among those
   * changed.
   */
  readonly expect?: Readonly<Record<string, number>>;
  /** The values to write, by key. */
  readonly put?: Readonly<Record<string, StoreValue>>;
  /** Keys to delete. Missing keys are ignored. */
  readonly delete?: readonly string[];
  /** The requests of the framework's own users that caused this change, for the audit log. */
  readonly onBehalfOf?: readonly UserRequest[];
  /**
   * Lets the change use the reserve beyond the owner's size limit. Set it to record work that is already accepted, and
   * refuse new work while changes report `isFull`.
   */
  readonly useReserve?: boolean;
  /** Only checks the ports and host names that `put` declares, and changes nothing. */
  readonly dryRun?: boolean;
  /** Records the ports and host names of work that already runs, even if they conflict. Ignored for members of namespaces. */
  readonly forceClaims?: boolean;
}

/** The result of a successful change. */
export interface StoreChanged {
  /** The revision of the change, which is the new version of every key that it wrote. */
  readonly revision: number;
  /** Set if the owner's stores have reached their size limit. A change without writes reports it too. */
  readonly isFull?: true;
  /** Why `isFull` is set, if the cause is not the size limit. */
  readonly reason?: string;
  /** The namespaces that have reached their limit in the owner's stores. */
  readonly fullNamespaces?: readonly string[];
  /** Set if the owner's stores use over 80% of their size limit. A framework should then delete its oldest history. */
  readonly isCrowded?: true;
  /** The namespaces that use over 80% of their limit in the owner's stores. */
  readonly crowdedNamespaces?: readonly string[];
}

/** Why a change was rejected. A rejected change has no effect. */
export type StoreRejection =
  /** A precondition failed: `keys` do not have the expected versions. */
  | { readonly kind: "conflict"; readonly keys: readonly string[] }
  /** A port or host name that one of `keys` declares belongs to another namespace, or exceeds the limit `published-ports`. */
  | {
      readonly kind: "claim-refused";
      readonly reason: "in-use" | "not-allowed";
      readonly keys: readonly string[];
      readonly message: string;
    }
  /** A value, the change or the owner's total exceeds a size limit. `message` names the limit. */
  | { readonly kind: "too-large"; readonly message: string };

/**
 * An event of `watch`: either the keys that one change wrote and deleted, or a full listing that replaces all earlier
 * state.
 */
export type StoreWatchEvent =
  | {
      readonly kind: "changed";
      readonly revision: number;
      readonly put: readonly StoreEntry[];
      readonly deleted: readonly string[];
    }
  | ({ readonly kind: "listing" } & StoreListing);
