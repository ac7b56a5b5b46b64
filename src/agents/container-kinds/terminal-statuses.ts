// The status fields that report why a task's container terminated, with Mesos' states and reasons.

import { LAUNCH_FAILURE_LABEL } from "../../kernel/declarations/launch-failure.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { burstMessage } from "../policy/namespace-groups.ts";
import type { ContainerExit } from "../runtime.ts";
import type { StatusFields } from "../supervisor/statuses.ts";
import type { AgentState } from "../views/agent-state.ts";
import type { ContainerOutcome } from "./hooks.ts";

export const killedDuringLaunch: StatusFields = {
  state: "TASK_KILLED",
  reason: "REASON_TASK_KILLED_DURING_LAUNCH",
  message: "Killed during launch",
};

export const vanished: StatusFields = {
  state: "TASK_FAILED",
  reason: "REASON_EXECUTOR_TERMINATED",
  message: "The container terminated without an exit status",
};

export function notLaunched({
  message,
  code,
}: Extract<ContainerOutcome, { kind: "not-launched" }>): StatusFields {
  const labels = { labels: [{ key: LAUNCH_FAILURE_LABEL, value: code }] };
  return { state: "TASK_FAILED", reason: "REASON_CONTAINER_LAUNCH_FAILED", message, labels };
}

/** @param megabytes the container's disk allocation */
export function outOfDisk(megabytes: number, eviction?: string): StatusFields {
  const resource = { name: "disk", type: "SCALAR", scalar: { value: megabytes } } as const;
  return {
    state: "TASK_FAILED",
    reason: "REASON_CONTAINER_LIMITATION_DISK",
    message: eviction ?? `Disk usage exceeds quota: the container used more than its ${megabytes} MB`,
    limitation: { resources: [resource] },
  };
}

export function outOfMemory(
  state: AgentState,
  container: ContainerRecord,
  exit: Pick<ContainerExit, "outOfMemory">,
): StatusFields {
  const message = exit.outOfMemory === "namespace" ? burstMessage(state, container) : null;
  if (message !== null)
    return { state: "TASK_FAILED", reason: "REASON_CONTAINER_LIMITATION_MEMORY", message };
  const { memoryBytes } = container.limits ?? container.spec.limits;
  if (exit.outOfMemory === "machine" || memoryBytes === 0) {
    return {
      state: "TASK_FAILED",
      reason: "REASON_CONTAINER_LIMITATION_MEMORY",
      message: "The kernel killed a process of the container: the machine ran out of memory",
    };
  }
  const megabytes = memoryBytes / (1024 * 1024);
  const resource = { name: "mem", type: "SCALAR", scalar: { value: megabytes } } as const;
  return {
    state: "TASK_FAILED",
    reason: "REASON_CONTAINER_LIMITATION_MEMORY",
    message: `Memory limit exceeded: the container used more than its ${megabytes} MB`,
    limitation: { resources: [resource] },
  };
}
