// Lifecycle hooks for containers without a task, launched by an executor, an operator, a session or a check. The
// launching client waits for the exit.

import type { ContainerRecord } from "../checkpoints/records.ts";
import type { ContainerExit } from "../runtime.ts";
import { respondToLaunch, respondToWaits } from "../supervisor/waiting-clients.ts";
import type { AgentState } from "../views/agent-state.ts";
import type { ContainerOutcome, LifecycleHooks } from "./hooks.ts";
import { outOfMemory } from "./terminal-statuses.ts";

export const tasklessHooks: LifecycleHooks = {
  onStarted(core, { containerId, pid }) {
    respondToLaunch(core, containerId, { status: 200, text: "", pid });
  },
  onRecovered() {
    // Waiting clients were disconnected by the restart and must call again.
  },
  onTerminated(core, container, outcome) {
    container.exit = toExitRecord(core, container, outcome);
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
  state: AgentState,
  container: ContainerRecord,
  outcome: ContainerOutcome,
): NonNullable<ContainerRecord["exit"]> {
  switch (outcome.kind) {
    case "exited":
      return {
        waitStatus: outcome.exit.waitStatus,
        ...(outcome.exit.outOfMemory ? memoryExceeded(state, container, outcome.exit) : {}),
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

function memoryExceeded(state: AgentState, container: ContainerRecord, exit: ContainerExit) {
  const { message = "" } = outOfMemory(state, container, exit);
  return { reason: "REASON_CONTAINER_LIMITATION_MEMORY", message } as const;
}
