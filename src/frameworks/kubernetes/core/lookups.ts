// Questions about the core's state.
import { isInMaintenance } from "../../runtime/eligibility.ts";
import type { Pod } from "../client/types.ts";
import { nodeNameOf } from "../model.ts";
import type { ExecutorKind } from "../protocol.ts";
import { MAINTENANCE_LEAD_MS } from "./limits.ts";
import type { AgentOffers, Executor, PendingPod, State, Step } from "./model.ts";
import { allowsNode, type Labels } from "./selectors.ts";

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
  return isInMaintenance(state.maintenance.get(agentId)?.window, wallMs, MAINTENANCE_LEAD_MS);
}

export function podNameOf({ metadata }: Pod): string {
  return `${metadata.namespace}/${metadata.name}`;
}

export function hasEnded({ status }: Pod): boolean {
  return status?.phase === "Succeeded" || status?.phase === "Failed";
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

/** By priority, then by age. */
export function waitingPods(state: State): readonly PendingPod[] {
  return [...state.pending.values()]
    .filter((pending) => isWaiting(state, pending))
    .sort((a, b) => (b.pod.spec.priority ?? 0) - (a.pod.spec.priority ?? 0));
}

type Context = Pick<Step, "state" | "ports">;

export function suitsAgent(
  { ports }: Context,
  pod: Pod,
  {
    agentId,
    hostname,
    labels,
  }: { readonly agentId: string; readonly hostname: string; readonly labels: Labels },
): boolean {
  return (ports.volumesOf(pod).agentId ?? agentId) === agentId && allowsNode(pod, hostname, labels);
}

export function suitsNode(context: Context, pod: Pod, node: Executor): boolean {
  const labels = context.state.nodeObjects.get(nameOf(node))?.metadata.labels ?? node.record.labels;
  return suitsAgent(context, pod, { ...node.record, labels });
}
