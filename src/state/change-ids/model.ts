// The ids of recent store changes. Each store has its own lists, which outlive it, so that no other store's traffic
// discards them. Every list records up to which revision it has discarded ids.
import type { Millis } from "../../kernel/ids.ts";

export interface ChangeIds {
  /** Any list may have discarded its ids up to this revision. */
  forgotten: number;
  /** The time of the next expiry, and the revision up to which it discards ids. */
  expiresAt: Millis;
  expiresUpTo: number;
  owners: Map<string, OwnerChangeIds>;
}

export interface OwnerChangeIds {
  /** The number of ids in `lists`. */
  count: number;
  /** By `listKeyOf`. */
  lists: Map<string, ChangeIdList>;
}

export interface ChangeIdList {
  forgotten: number;
  /** The revision of each change, oldest first. It is negated if the change was canceled. */
  ids: Map<string, number>;
}

/**
 * The ids of retried changes are in a list of their own, because only those can have a first attempt that is still in
 * transit. Retries are rare, so a busy store does not have to refuse first attempts.
 */
export type ListKind = "first" | "retried";

/** @param namespace divides the store of secrets, which all namespaces share */
export function listKeyOf(kind: ListKind, storeName: string, namespace = ""): string {
  return `${kind}/${storeName}/${namespace}`;
}

/** The list that stands in for those beyond OWNER_CHANGE_ID_LISTS_MAX. It retains no ids. No store has an empty name. */
export function overflowKeyOf(kind: ListKind): string {
  return listKeyOf(kind, "");
}
