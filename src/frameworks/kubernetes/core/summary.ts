// What a Kubernetes cluster publishes in the list of clusters, for the web UI, `tepui kubernetes status`, `why` and `queue`.

import type { Skip } from "../../../kernel/declarations/skips.ts";
/** Followed by the cluster's name. */
export const SUMMARY_KEY_PREFIX = "summary/";

const NEARLY_FULL_RATIO = 0.8;
/** The space that remains is then too small for the largest objects. The alerts have the same two ratios. */
const FULL_RATIO = 0.97;

/** The size of a cluster's objects, in MiB. */
export interface StoreUsage {
  /** Rounded up. Kubernetes' own bookkeeping may exceed the quota. */
  readonly usedMb: number;
  readonly quotaMb: number;
}

export interface KubernetesSummary {
  readonly minNodes: number;
  readonly addOns: readonly string[];
  /** Null with an external etcd. */
  readonly store: StoreUsage | null;
  /** Omitted if there are none. */
  readonly pendingPods?: PendingPods;
  readonly skips?: readonly Skip[];
}

/** The pods without a node whose demand does not tell the whole reason, or that have none. */
export interface PendingPods {
  readonly listed: readonly PodReason[];
  /** How many more have no demand. */
  readonly unlisted: number;
}

export interface PodReason {
  /** `NAMESPACE/POD`. */
  readonly name: string;
  readonly cpus: number;
  readonly mem: number;
  readonly priority: number;
  /** In Unix milliseconds. */
  readonly createdAt: number | null;
  readonly reason: string;
  /** Its named volumes, whose state the masters know. */
  readonly volumes?: readonly string[];
}

export function isStoreFull({ usedMb, quotaMb }: StoreUsage): boolean {
  return usedMb >= FULL_RATIO * quotaMb;
}

/** The predicate for the subject "the store", or null if there is enough space. */
export function storeWarningOf(usage: StoreUsage): string | null {
  const size = `${usage.usedMb} of ${usage.quotaMb} MiB`;
  if (isStoreFull(usage)) return `is full (${size}): new objects are refused until some are deleted`;
  return usage.usedMb < NEARLY_FULL_RATIO * usage.quotaMb
    ? null
    : `is nearly full (${size}): delete unused objects, such as old Helm releases`;
}
