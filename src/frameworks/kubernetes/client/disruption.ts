// The condition `DisruptionTarget`, which tells controllers that a pod ends through no fault of its own.
import type { Condition, Pod } from "./types.ts";

export interface DisruptionCause {
  readonly reason: "TaskKilled" | "NodeStopped" | "NoTask" | "NodeLost" | "TimeLimit";
  readonly message: string;
}

const TYPE = "DisruptionTarget";

/**
 * kube-controller-manager resets the condition two minutes after its transition time, and at once if it has none, unless
 * the pod is terminating or has ended. The kubelet retains it.
 */
export function disruptionCondition(cause: DisruptionCause, wallMs: number): object {
  return { type: TYPE, status: "True", ...cause, lastTransitionTime: new Date(wallMs).toISOString() };
}

/** Whether the pod is terminating and has the condition, whose cause a later step of the removal must not replace. */
export function isDisrupted({ metadata, status }: Pod): boolean {
  const isTarget = (condition: Condition) => condition.type === TYPE && condition.status === "True";
  return metadata.deletionTimestamp !== undefined && status?.conditions?.some(isTarget) === true;
}
