// Lifecycle hooks for containers without a task, launched by an executor, an operator, a session or a check. The
// launching client waits for the exit.
import { answerLaunch, answerWaits } from "../callers.ts";
import type { ContainerRecord } from "../records.ts";
import type { ContainerEnd, KindRules } from "./rules.ts";

export const bareRules: KindRules = {
  running(core, { containerId }) {
    answerLaunch(core, containerId, { status: 200, text: "" });
  },
  resumed() {
    // Waiting clients were disconnected by the restart and must call again.
  },
  ended(core, container, end) {
    container.exit = exitOf(container, end);
    answerLaunch(core, container.containerId, { status: 400, text: container.exit.message ?? "" });
    answerWaits(core, container);
    if (container.isForgotten === true) delete container.exit;
  },
};

function exitOf(container: ContainerRecord, end: ContainerEnd): NonNullable<ContainerRecord["exit"]> {
  switch (end.how) {
    case "exited":
      return {
        waitStatus: end.exit.waitStatus,
        ...(end.exit.outOfMemory ? memoryExceeded(container) : {}),
      };
    case "not-launched":
      return {
        waitStatus: null,
        reason: "REASON_CONTAINER_LAUNCH_FAILED",
        message: end.message,
        ...(end.code === undefined ? {} : { failure: end.code }),
      };
    case "cancelled":
      return { waitStatus: null, message: "Killed during launch" };
    case "vanished":
      return { waitStatus: null, message: "The container terminated without an exit status" };
    case "dropped":
      return { waitStatus: null, message: "The container terminated while the agent was down" };
  }
}

function memoryExceeded({ spec }: ContainerRecord): {
  reason: "REASON_CONTAINER_LIMITATION_MEMORY";
  message: string;
} {
  const megabytes = spec.limits.memoryBytes / (1024 * 1024);
  return {
    reason: "REASON_CONTAINER_LIMITATION_MEMORY",
    message: `Memory limit exceeded: the container used more than its ${megabytes} MB`,
  };
}
