// The limit share, which keeps a namespace without a quota limit from taking the whole cluster.
import { limitMessage } from "../../access/maxima.ts";
import { asId, type RoleName } from "../../kernel/ids.ts";
import type { ClusterState } from "../model.ts";
import { NOTHING_HELD } from "./held.ts";

export const SHARED_RESOURCES = ["cpus", "mem", "disk"] as const;
type SharedResource = (typeof SHARED_RESOURCES)[number];

/**
 * Returns why the namespace may not hold that much of the resource. A guarantee is always available, and a cluster's only
 * namespace has no other team to leave room for.
 */
export function checkShare(
  { namespaces, allocator }: ClusterState,
  namespace: string,
  resource: SharedResource,
  millis: number,
): string | null {
  const percent = namespaces.get(namespace)?.policy.max?.share;
  const quota = allocator.roles.get(asId<RoleName>(namespace))?.quota;
  if (percent === undefined || namespaces.size < 2 || quota?.limits.has(resource) === true) return null;
  const total = allocator.totals.get(resource) ?? 0;
  if (millis * 100 <= total * percent || millis <= (quota?.guarantees.get(resource) ?? 0)) return null;
  const remedy = `It would have ${millis / 1_000} of the cluster's ${total / 1_000} ${resource}. Request less`;
  return limitMessage(namespace, "share", percent, remedy);
}

/** The highest percentage that `checkShare` is asked about: of a resource that the tasks hold, or of disk in volumes. */
export function shareUsedBy({ held, allocator }: ClusterState, namespace: string, volumesMb: number): number {
  const own = held.get(namespace) ?? NOTHING_HELD;
  const used = { ...own, disk: Math.max(own.disk, volumesMb * 1_000) };
  const limits = allocator.roles.get(asId<RoleName>(namespace))?.quota?.limits;
  const part = (name: SharedResource) =>
    limits?.has(name) === true ? 0 : used[name] / (allocator.totals.get(name) || Infinity);
  return Math.round(100 * Math.max(part("cpus"), part("mem"), part("disk")));
}
