// Identifies revocable containers, and words the statuses of evicted tasks. As in Mesos, an executor or a pod that holds
// any revocable resource is revocable as a whole.
import type { TaskStatus } from "../../contract/types.ts";
import { withEnd } from "../../kernel/declarations/launch-failure.ts";
import { type ContainerRecord, isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import { type Core, containerOf, hasCapability } from "../supervisor/core.ts";

export function topLevelOf(core: Core, container: ContainerRecord): ContainerRecord {
  const parent = container.parent === undefined ? undefined : core.containers.get(container.parent);
  return parent === undefined ? container : topLevelOf(core, parent);
}

export function holdsRevocable({ limits, spec, phase }: ContainerRecord): boolean {
  return phase !== "ended" && (limits ?? spec.limits).revocable === true;
}

/** The state and the reason are those of a QoS correction in Mesos. */
export function withRevocation(core: Core, task: TaskRecord, status: TaskStatus): TaskStatus {
  if (!isTerminal(status.state) || status.state === "TASK_FINISHED") return status;
  const container = containerOf(core, task);
  const shortage = container && topLevelOf(core, container).revokedFor;
  if (shortage === undefined) return status;
  const { limitation: _, ...rest } = withEnd(status, { cause: "revoked" });
  return {
    ...rest,
    state: hasCapability(core, task.frameworkId, "PARTITION_AWARE") ? "TASK_GONE" : "TASK_LOST",
    source: "SOURCE_AGENT",
    reason: "REASON_CONTAINER_PREEMPTED",
    message: `Evicted: the task used revocable resources, and its agent ran short of ${shortage === "cpu" ? "CPU time" : "memory"}`,
  };
}
