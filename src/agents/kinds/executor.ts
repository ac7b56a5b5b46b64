// Lifecycle hooks for a custom executor's container. The executor must subscribe in time, and its exit terminates its
// tasks.
import type { TaskStatusReason } from "../../contract/types.ts";
import { type Core, perform, tasksIn } from "../core.ts";
import { diskGiven } from "../disk-watch.ts";
import { dropTask } from "../dropped.ts";
import { specNow } from "../gpus.ts";
import { type ContainerRecord, isTerminal, type TaskRecord } from "../records.ts";
import { resizeExecutor } from "../resizing.ts";
import type { ContainerExit } from "../runtime.ts";
import { enqueue } from "../status-streams.ts";
import { agentStatus, type StatusFacts } from "../statuses.ts";
import { killedDuringLaunch, notLaunched, outOfDisk, outOfMemory } from "./facts.ts";
import type { ContainerEnd, KindRules } from "./rules.ts";

/** Reported for a container that disappeared, as if SIGKILL had killed it. */
const WAIT_STATUS_UNKNOWN = 9;

export const executorRules: KindRules = {
  running(core, container) {
    awaitSubscription(core, container, core.settings.executorRegistrationMsMax);
    // Tasks may have been added since the launch started.
    resizeExecutor(core, container);
  },
  resumed(core, container) {
    const { executorRegistrationMsMax, executorReregistrationMsMax } = core.settings;
    const msMax = container.subscribed ? executorReregistrationMsMax : executorRegistrationMsMax;
    awaitSubscription(core, container, msMax);
    // A GPU change may have been checkpointed but not applied.
    if (container.gpus !== undefined) {
      perform(core, { do: "show-gpus", spec: specNow(core, container), pid: container.pid });
    }
  },
  ended(core, container, end) {
    const { containerId: id } = container;
    if (end.how === "exited") tellExited(core, container, end.exit.waitStatus);
    if (end.how === "vanished") tellExited(core, container, WAIT_STATUS_UNKNOWN);
    for (const task of tasksIn(core, id)) if (!isTerminal(task.state)) tell(core, container, task, end);
  },
};

function awaitSubscription(core: Core, container: ContainerRecord, msMax: number): void {
  core.deadlines.set(`register:${container.containerId}`, core.now.monotonicMs + msMax);
}

/** Sent before the tasks' status updates, as in Mesos. */
export function tellExited(core: Core, container: ContainerRecord, waitStatus: number): void {
  const { frameworkId, executorId, ending } = container;
  if (ending?.cause === "framework-gone") return;
  perform(core, { do: "send", frame: { kind: "executor-exited", frameworkId, executorId, waitStatus } });
}

function tell(core: Core, container: ContainerRecord, task: TaskRecord, end: ContainerEnd): void {
  if (end.how === "dropped") dropTask(core, task, "REASON_AGENT_RESTARTED");
  else enqueue(core, task, agentStatus(core, task, factsOf(core, container, end)));
}

function factsOf(core: Core, container: ContainerRecord, end: ContainerEnd): StatusFacts {
  if (end.how === "cancelled") return killedDuringLaunch;
  if (end.how === "not-launched") return notLaunched(end.message);
  return factsOfExit(core, container, end.how === "exited" ? end.exit : null);
}

function factsOfExit(core: Core, container: ContainerRecord, exit: ContainerExit | null): StatusFacts {
  if (exit?.outOfMemory) return outOfMemory(container);
  if (container.ending?.cause === "disk-limit") return outOfDisk(diskGiven(core, container));
  const [reason, message] = reasonOf(core, container);
  return { state: "TASK_FAILED", reason, message };
}

function reasonOf(core: Core, container: ContainerRecord): readonly [TaskStatusReason, string] {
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
      return ["REASON_EXECUTOR_TERMINATED", "Executor terminated"];
  }
}
