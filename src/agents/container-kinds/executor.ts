// Lifecycle hooks for a custom executor's container. The executor must subscribe in time, and its exit terminates its
// tasks.

import type { TaskStatusReason } from "../../contract/types.ts";
import { toShellExitCode } from "../../kernel/wait-status.ts";
import { type ContainerRecord, isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import { currentSpec } from "../gpus/assignment.ts";
import type { ContainerExit } from "../runtime.ts";
import { allocatedDiskMb } from "../sandboxes/disk-consumers.ts";
import { type Core, emitEffect, tasksIn } from "../supervisor/core.ts";
import { dropForGpu, dropTask } from "../supervisor/drop-task.ts";
import { resizeExecutor } from "../supervisor/resizing.ts";
import { enqueueStatus } from "../supervisor/status-streams.ts";
import { agentStatus, type StatusFields } from "../supervisor/statuses.ts";
import type { ContainerOutcome, LifecycleHooks } from "./hooks.ts";
import { killedDuringLaunch, notLaunched, outOfDisk, outOfMemory } from "./terminal-statuses.ts";

/** Reported for a container that disappeared, as if SIGKILL had killed it. */
const WAIT_STATUS_UNKNOWN = 9;

/** What a shell means by these exit codes. */
const SHELL_FAILURES: Readonly<Record<number, string>> = {
  126: "its command is not executable, or is on a file system that is mounted noexec",
  127: "its command was not found",
};

export const executorHooks: LifecycleHooks = {
  onStarted(core, container) {
    awaitSubscription(core, container, core.settings.executorRegistrationMsMax);
    // Tasks may have been added since the launch started.
    resizeExecutor(core, container);
  },
  onRecovered(core, container) {
    const { executorRegistrationMsMax, executorReregistrationMsMax } = core.settings;
    const timeoutMs = container.subscribed ? executorReregistrationMsMax : executorRegistrationMsMax;
    awaitSubscription(core, container, timeoutMs);
    // The previous agent process may have been waiting to shrink the memory limit.
    const { containerId: id, pid, limits } = container;
    if (limits?.shrinks === true) emitEffect(core, { do: "resize", id, pid, limits });
    // A GPU change may have been checkpointed but not applied.
    if (container.gpus !== undefined && container.spec.gpus?.possible !== undefined) {
      emitEffect(core, { do: "update-gpus", spec: currentSpec(core, container), pid: container.pid });
    }
  },
  onTerminated(core, container, outcome) {
    const { containerId: id } = container;
    if (outcome.kind === "exited") sendExecutorExited(core, container, outcome.exit.waitStatus);
    if (outcome.kind === "vanished") sendExecutorExited(core, container, WAIT_STATUS_UNKNOWN);
    for (const task of tasksIn(core, id))
      if (!isTerminal(task.state)) sendTerminalUpdate(core, container, task, outcome);
  },
};

function awaitSubscription(core: Core, container: ContainerRecord, timeoutMs: number): void {
  core.deadlines.set(`register:${container.containerId}`, core.now.monotonicMs + timeoutMs);
}

/** Sent before the tasks' status updates, as in Mesos. */
export function sendExecutorExited(core: Core, container: ContainerRecord, waitStatus: number): void {
  const { frameworkId, executorId, ending } = container;
  if (ending?.cause === "framework-gone") return;
  emitEffect(core, { do: "send", frame: { kind: "executor-exited", frameworkId, executorId, waitStatus } });
}

function sendTerminalUpdate(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  outcome: ContainerOutcome,
): void {
  if (outcome.kind === "dropped") dropTask(core, task, "REASON_AGENT_RESTARTED");
  else if (outcome.kind === "not-launched" && outcome.code === "gpu-unavailable")
    dropForGpu(core, task, outcome.message);
  else enqueueStatus(core, task, agentStatus(core, task, terminalStatusFields(core, container, outcome)));
}

function terminalStatusFields(
  core: Core,
  container: ContainerRecord,
  outcome: ContainerOutcome,
): StatusFields {
  if (outcome.kind === "cancelled") return killedDuringLaunch;
  if (outcome.kind === "not-launched") return notLaunched(outcome);
  return exitStatusFields(core, container, outcome.kind === "exited" ? outcome.exit : null);
}

function exitStatusFields(core: Core, container: ContainerRecord, exit: ContainerExit | null): StatusFields {
  if (exit?.outOfMemory) return outOfMemory(core, container, exit);
  if (container.ending?.cause === "disk-limit")
    return outOfDisk(allocatedDiskMb(core, container), container.eviction);
  const [reason, message] = terminationReason(core, container, exit);
  return { state: "TASK_FAILED", reason, message };
}

function terminationReason(
  core: Core,
  container: ContainerRecord,
  exit: ContainerExit | null,
): readonly [TaskStatusReason, string] {
  const { executorRegistrationMsMax, executorReregistrationMsMax } = core.settings;
  switch (container.ending?.cause) {
    case "registration-timeout":
      return [
        "REASON_EXECUTOR_REGISTRATION_TIMEOUT",
        `Executor did not register within ${executorRegistrationMsMax} ms`,
      ];
    case "reregistration-timeout":
      return [
        "REASON_EXECUTOR_REREGISTRATION_TIMEOUT",
        `Executor did not reregister within ${executorReregistrationMsMax} ms`,
      ];
    default:
      return ["REASON_EXECUTOR_TERMINATED", `Executor terminated${describeFailedStart(container, exit)}`];
  }
}

/** An executor that never subscribed had no way to report its failure. */
function describeFailedStart({ subscribed, ending }: ContainerRecord, exit: ContainerExit | null): string {
  if (subscribed || ending != null || exit === null || exit.isUnseen) return "";
  const code = toShellExitCode(exit.waitStatus);
  return ` with exit code ${code} before it subscribed: ${SHELL_FAILURES[code] ?? "see stderr in its sandbox"}`;
}
