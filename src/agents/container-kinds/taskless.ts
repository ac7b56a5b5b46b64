// Lifecycle hooks for containers without a task, launched by an executor, an operator, a session or a check. The
// launching client waits for the exit.

import type { ContainerRecord } from "../checkpoints/records.ts";
import { respondToLaunch, respondToWaits } from "../supervisor/waiting-clients.ts";
import type { ContainerOutcome, LifecycleHooks } from "./hooks.ts";

export const tasklessHooks: LifecycleHooks = {
  onStarted(core, { containerId, pid }) {
    respondToLaunch(core, containerId, { status: 200, text: "", pid });
  },
  onRecovered() {
    // Waiting clients were disconnected by the restart and must call again.
  },
  onTerminated(core, container, outcome) {
    container.exit = toExitRecord(container, outcome);
    respondToLaunch(core, container.containerId, {
      status: 400,
      text: container.exit.message ?? "",
      ...(outcome.kind === "not-launched" && { errorCode: outcome.code }),
    });
    respondToWaits(core, container);
    if (container.isForgotten === true) delete container.exit;
  },
};

function toExitRecord(
  container: ContainerRecord,
  outcome: ContainerOutcome,
): NonNullable<ContainerRecord["exit"]> {
  switch (outcome.kind) {
    case "exited":
      return {
        waitStatus: outcome.exit.waitStatus,
        ...(outcome.exit.outOfMemory ? memoryExceeded(container) : {}),
      };
    case "not-launched":
      return {
        waitStatus: null,
        reason: "REASON_CONTAINER_LAUNCH_FAILED",
        message: outcome.message,
        failure: outcome.code,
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
