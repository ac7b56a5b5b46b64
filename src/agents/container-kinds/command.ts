// Lifecycle hooks for the container of a command task or of a task in a pod. The agent does the work of Mesos' built-in
// executors.

import { durationMs, durationOfMs } from "../../contract/durations.ts";
import { withKillLabels } from "../../kernel/declarations/kill-cause.ts";
import {
  type EndCause,
  exitFields,
  isWrongArchitecture,
  withEnd,
} from "../../kernel/declarations/launch-failure.ts";
import { describeWaitStatus, isSignaled, toShellExitCode } from "../../kernel/wait-status.ts";
import { type ContainerRecord, isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import { resumeChecks, startChecks } from "../checks/checks.ts";
import { forkMessage } from "../policy/namespace-groups.ts";
import type { ContainerExit } from "../runtime.ts";
import { allocatedDiskMb } from "../sandboxes/disk-consumers.ts";
import { volumeMessage } from "../sandboxes/disk-rules.ts";
import {
  type Core,
  containerOf,
  findTask,
  hasCapability,
  saveContainer,
  saveTask,
  setSteadyDeadline,
  tasksIn,
} from "../supervisor/core.ts";
import { dropForGpu, dropTask } from "../supervisor/drop-task.ts";
import { resizeExecutor } from "../supervisor/resizing.ts";
import { enqueueStatus } from "../supervisor/status-streams.ts";
import { agentStatus, commandStatus, droppedState, type StatusFields } from "../supervisor/statuses.ts";
import type { ContainerOutcome, LifecycleHooks } from "./hooks.ts";
import { killedDuringLaunch, notLaunched, outOfDisk, outOfMemory, vanished } from "./terminal-statuses.ts";

const SIGKILL_EXIT_CODE = 137;

export const commandHooks: LifecycleHooks = {
  onStarted(core, container) {
    if (container.ending !== null || container.spec.layer?.isLayerOnly === true) return;
    // The pod may have gained tasks since this launch started.
    resizeExecutor(core, container);
    for (const task of tasksIn(core, container.containerId)) {
      enqueueStatus(core, task, commandStatus(core, task, container, { state: "TASK_STARTING" }));
      enqueueStatus(core, task, commandStatus(core, task, container, { state: "TASK_RUNNING" }));
      setCompletionDeadline(core, container, task);
      startChecks(core, container, task);
    }
  },
  onRecovered(core, container) {
    resumeChecks(core, container);
    if (container.completeByMs === null || container.ending !== null) return;
    setSteadyDeadline(core, `complete:${container.containerId}`, container.completeByMs);
  },
  onTerminated(core, container, outcome) {
    for (const task of tasksIn(core, container.containerId)) {
      if (!isTerminal(task.state)) sendTerminalUpdate(core, container, task, outcome);
    }
  },
};

function setCompletionDeadline(core: Core, container: ContainerRecord, task: TaskRecord): void {
  const limit = task.info.max_completion_time;
  if (limit === undefined) return;
  container.completeByMs = core.now.steadyMs + durationMs(limit, 0);
  setSteadyDeadline(core, `complete:${container.containerId}`, container.completeByMs);
}

/** Idempotent. The new limit is stored in the TaskInfo, from which restored masters learn it. */
export function extendTask(core: Core, frameworkId: string, taskId: string, timeLimitMs: number): void {
  const task = findTask(core, frameworkId, taskId);
  const addedMs = timeLimitMs - durationMs(task?.info.max_completion_time, timeLimitMs);
  if (task === undefined || isTerminal(task.state) || addedMs <= 0) return;
  task.info = { ...task.info, max_completion_time: durationOfMs(timeLimitMs) };
  saveTask(core, task);
  const container = containerOf(core, task);
  if (container?.completeByMs == null || container.ending !== null) return;
  container.completeByMs += addedMs;
  saveContainer(core, container);
  setSteadyDeadline(core, `complete:${container.containerId}`, container.completeByMs);
}

/** Frameworks launch such a task again at once, as they do after any offer that turns out to be unusable. */
function asMisplaced(core: Core, { frameworkId }: TaskRecord, fields: StatusFields): StatusFields {
  if (!isWrongArchitecture(fields)) return fields;
  const state = droppedState(hasCapability(core, frameworkId, "PARTITION_AWARE"));
  return { ...fields, state, reason: "REASON_INVALID_OFFERS" };
}

function sendTerminalUpdate(
  core: Core,
  container: ContainerRecord,
  task: TaskRecord,
  outcome: ContainerOutcome,
): void {
  switch (outcome.kind) {
    case "exited":
      enqueueStatus(core, task, exitStatus(core, container, task, outcome.exit));
      return;
    case "vanished":
      enqueueStatus(core, task, agentStatus(core, task, vanished));
      return;
    case "not-launched":
      if (outcome.code === "gpu-unavailable") dropForGpu(core, task, outcome.message);
      else enqueueStatus(core, task, agentStatus(core, task, asMisplaced(core, task, notLaunched(outcome))));
      return;
    case "cancelled":
      enqueueStatus(core, task, agentStatus(core, task, killedDuringLaunch));
      return;
    case "dropped":
      dropTask(core, task, "REASON_AGENT_RESTARTED");
  }
}

function exitStatus(core: Core, container: ContainerRecord, task: TaskRecord, exit: ContainerExit) {
  const { waitStatus } = exit;
  const measured = { ...exitFields(exit), exitCode: toShellExitCode(waitStatus) };
  const overLimit = (limitation: StatusFields) =>
    agentStatus(
      core,
      task,
      exit.isUnseen ? limitation : withEnd(limitation, { cause: "killed", ...measured }),
    );
  if (exit.outOfMemory && !wasStoppedAfterOomKill(container, measured.exitCode))
    return overLimit(outOfMemory(core, container, exit));
  if (container.ending?.duringLaunch) return agentStatus(core, task, killedDuringLaunch);
  if (container.ending?.cause === "disk-limit") {
    return overLimit(outOfDisk(allocatedDiskMb(core, container), container.eviction));
  }
  const cause = container.ending !== null ? "killed" : isSignaled(waitStatus) ? "signaled" : "exited";
  const fields = withEnd(exitStatusFields(container, waitStatus), { cause, ...measured });
  // A process may survive a signal, so only the exit code shows that the signal ended it.
  const { ending, userSignal } = container;
  if (ending === null && userSignal !== undefined && measured.exitCode === toShellExitCode(userSignal))
    return commandStatus(core, task, container, withKillLabels(fields, { cause: "user" }));
  const explained =
    exit.failedToFork === true ? withCause(fields, "process-limit", forkMessage(core, container)) : fields;
  return commandStatus(core, task, container, withFullVolume(core, container, explained));
}

/** An earlier OOM kill explains a failed health check or the command's own exit, but no requested stop. */
function wasStoppedAfterOomKill(
  { ending, userSignal, oomKills = 0 }: ContainerRecord,
  exitCode: number,
): boolean {
  const hasSurvived = oomKills > 0 || exitCode !== SIGKILL_EXIT_CODE;
  if (ending !== null) return hasSurvived && ending.cause !== "unhealthy";
  return hasSurvived && userSignal !== undefined && exitCode === toShellExitCode(userSignal);
}

/** If the file system enforces a volume's size, the task sees only a failed write. */
function withFullVolume(core: Core, { volumes = [] }: ContainerRecord, fields: StatusFields): StatusFields {
  const full = volumes
    .flatMap((path) => core.volumes.get(path) ?? [])
    .find((each) => core.fullVolumes.has(each));
  return full === undefined ? fields : withCause(fields, "volume-full", volumeMessage(full, "has reached"));
}

function withCause(fields: StatusFields, cause: EndCause, explanation: string): StatusFields {
  if (fields.state !== "TASK_FAILED") return fields;
  return { ...withEnd(fields, { cause }), message: `${fields.message}. ${explanation}` };
}

/** A requested kill takes precedence over the exit code (MESOS-7975). */
function exitStatusFields(container: ContainerRecord, waitStatus: number): StatusFields {
  const message = `Command ${describeWaitStatus(waitStatus)}`;
  if (container.ending?.cause === "completion-time") {
    return { state: "TASK_FAILED", reason: "REASON_MAX_COMPLETION_TIME_REACHED", message };
  }
  if (container.ending?.cause === "unhealthy") return { state: "TASK_KILLED", message, healthy: false };
  if (container.ending !== null) {
    const { by } = container.ending;
    return {
      state: "TASK_KILLED",
      message: by === undefined ? message : `${message}, as requested by '${by}'`,
    };
  }
  return { state: waitStatus === 0 ? "TASK_FINISHED" : "TASK_FAILED", message };
}
