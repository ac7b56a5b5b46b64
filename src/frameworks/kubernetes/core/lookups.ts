// Questions about the core's state.

import { parseTimestamp } from "../../../kernel/timestamps.ts";
import { isInWindow } from "../../../placement/feasible.ts";
import type { Resources } from "../../../placement/resources/resources.ts";
import { type NodeTerms, UNRESTRICTED } from "../client/node-terms.ts";
import type { Node, Pod } from "../client/types.ts";
import { nodeNameOf } from "../model.ts";
import type { ExecutorKind } from "../protocol.ts";
import { MAINTENANCE_LEAD_MS } from "./limits.ts";
import type { AgentOffers, Executor, PendingPod, State, Step } from "./model.ts";
import { isCordoned, isCustomized, toleratesStop } from "./node-objects.ts";
import { take } from "./resources.ts";

export function executorsOf(state: State, kind: ExecutorKind): readonly Executor[] {
  return [...state.executors.values()].filter(({ record }) => record.kind === kind);
}

export function nameOf({ record }: Executor): string {
  return nodeNameOf(record.hostname);
}

export function nameOfPod({ metadata }: Pod): string {
  return `pod ${metadata.namespace}/${metadata.name}`;
}

export function nodesByName(state: State): ReadonlyMap<string, Executor> {
  return new Map(executorsOf(state, "node").map((node) => [nameOf(node), node]));
}

/** Whether the executor is meant to keep running, and its agent is reachable. */
export function isActive({ record, unreachableSince }: Executor): boolean {
  return record.goal === "running" && unreachableSince === undefined;
}

export function heldOffers(state: State): readonly AgentOffers[] {
  return [...state.offers.values()].filter(({ heldIds }) => heldIds.length > 0);
}

/** The core needs fresh offers, including those that it has declined. */
export function requestOffers({ offerControl, spec }: State): void {
  offerControl.requestAgain(spec.role);
}

export function isMaintenanceNear({ state, wallMs }: Step, agentId: string): boolean {
  const window = state.maintenance.get(agentId)?.window;
  return window !== undefined && isInWindow(window, wallMs, MAINTENANCE_LEAD_MS);
}

export function podNameOf({ metadata }: Pod): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** In wall-clock time. */
export function createdAtOf({ metadata }: Pod): number | undefined {
  return parseTimestamp(metadata.creationTimestamp?.replace(/Z$/, ".000Z") ?? "") || undefined;
}

/** The node affinities of a pending pod's PersistentVolumes. */
export function volumeTermsOf({ pending }: State, pod: Pod): NodeTerms {
  return pending.get(pod.metadata.uid)?.claims.terms ?? UNRESTRICTED;
}

export function hasEnded({ status }: Pod): boolean {
  return status?.phase === "Succeeded" || status?.phase === "Failed";
}

/** Includes the pods that kube-scheduler does not look at, such as gated ones. */
export function isUnbound(pod: Pod): boolean {
  return !pod.spec.nodeName && !hasEnded(pod) && pod.metadata.deletionTimestamp === undefined;
}

export function isDaemon({ metadata }: Pod): boolean {
  return metadata.ownerReferences?.some(({ kind }) => kind === "DaemonSet") === true;
}

export function isUnschedulable({ status }: Pod): boolean {
  return (
    status?.conditions?.some(({ type, reason }) => type === "PodScheduled" && reason === "Unschedulable") ===
    true
  );
}

/** Whether kube-scheduler has found no node for the pod. */
export function isWaiting(state: State, { pod, refusedOn }: PendingPod): boolean {
  return !state.latestTasks.has(pod.metadata.uid) && (refusedOn !== undefined || isUnschedulable(pod));
}

/** By priority, then DaemonSets' pods, then by age. */
export function waitingPods(state: State): readonly PendingPod[] {
  return [...state.pending.values()]
    .filter((pending) => isWaiting(state, pending))
    .sort(
      (a, b) =>
        (b.pod.spec.priority ?? 0) - (a.pod.spec.priority ?? 0) ||
        Number(isDaemon(b.pod)) - Number(isDaemon(a.pod)),
    );
}

/** The Node for which a DaemonSet has created the pod. */
export function daemonNodeOf(state: State, pod: Pod): Node | undefined {
  if (!isDaemon(pod)) return undefined;
  const required = pod.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const [name = pod.spec.nodeName] = required?.nodeSelectorTerms[0]?.matchFields?.[0]?.values ?? [];
  return state.nodeObjects.get(name ?? "");
}

/** Whether the pod starts and keeps a node. A DaemonSet's does only if it would otherwise wait for a Node that stays. */
export function needsNode(state: State, pod: Pod): boolean {
  if (!isDaemon(pod)) return true;
  const node = daemonNodeOf(state, pod);
  return node !== undefined && toleratesStop(pod) && isCustomized(node);
}

/** Negative if more nodes run than the cluster's minimum. Cordoned ones do not count. */
export function missingNodes(state: State): number {
  const isUsable = (node: Executor) => isActive(node) && !isCordoned(state.nodeObjects.get(nameOf(node)));
  return (state.spec.minNodes ?? 0) - executorsOf(state, "node").filter(isUsable).length;
}

export function failureKey(kind: ExecutorKind, agentId: string): string {
  return `${kind}/${agentId}`;
}

export function hasFailedOn(state: State, kind: ExecutorKind, agentId: string): boolean {
  return state.failures.has(failureKey(kind, agentId));
}

/** What the node's agent offered within `maxAgeMs`, less what waiting binds will take. */
export function freeOn({ state, now }: Step, node: Executor, maxAgeMs: number): Resources {
  const offers = state.offers.get(node.record.agentId);
  if (offers === undefined || now > offers.offeredAt + maxAgeMs) return [];
  let { free } = offers;
  const name = nameOf(node);
  for (const { nodeName, task, uid } of state.binds) {
    const size = nodeName === name && task === undefined ? state.pending.get(uid)?.size : undefined;
    if (size !== undefined) free = take(state, free, size)?.remaining ?? free;
  }
  return free;
}
