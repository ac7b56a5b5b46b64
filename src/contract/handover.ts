// How long a task keeps running on a draining agent, and the status updates with which the agent tells its framework.

import { DEFAULT_HANDOVER, HANDOVER_LABEL } from "../kernel/declarations/handover-label.ts";
import { parseWorkload, WORKLOAD_LABEL } from "../kernel/declarations/workload.ts";
import type { DrainRequest } from "./agent-protocol.ts";
import { isBatchTask } from "./batch-tasks.ts";
import { labelTextsOf, readLabel } from "./labels.ts";
import type { TaskInfo, TaskStatus } from "./types.ts";

/** A status update with these fields withdraws the announcement of a drain. */
export const DRAIN_CANCELED = {
  state: "TASK_RUNNING",
  source: "SOURCE_AGENT",
  reason: "REASON_AGENT_REREGISTERED",
  message: "The drain was canceled",
} as const;

export function cancelsDrain({ source, reason }: TaskStatus): boolean {
  return source === DRAIN_CANCELED.source && reason === DRAIN_CANCELED.reason;
}

/** Returns Infinity if only its framework stops the task. The drain's maximum grace period is not applied. */
export function handoverMsOf(
  task: Pick<TaskInfo, "labels">,
  drain: Pick<DrainRequest, "waits" | "isForced">,
): number {
  if (drain.isForced) return 0;
  const labels = labelTextsOf(task);
  const isService = parseWorkload(labels[WORKLOAD_LABEL] ?? "")?.kind === "service" && !isBatchTask(task);
  if (drain.waits && isService && labels[HANDOVER_LABEL] === DEFAULT_HANDOVER)
    return Number.POSITIVE_INFINITY;
  return (readLabel(labels, HANDOVER_LABEL) ?? 0) * 1_000;
}
