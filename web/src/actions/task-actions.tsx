// Operator actions on a task.
import { operatorCall } from "../api/proxy.ts";
import { toContainerId } from "../task/task-location.ts";
import { Action } from "./action.tsx";

interface StopTaskProps {
  readonly id: string;
  readonly framework: string;
  readonly agentId: string;
  /** The IDs of the task's container and its parents, outermost first. */
  readonly containers: readonly string[];
  readonly isRunning: boolean;
}

const SIGTERM = 15;

export function StopTask({ id, framework, agentId, containers, isRunning }: StopTaskProps) {
  const stop = async (): Promise<string> => {
    await operatorCall(`agents/${agentId}`, "KILL_CONTAINER", {
      container_id: toContainerId(containers),
      signal: SIGTERM,
    });
    return `Sent SIGTERM to ${id}. Its state changes when it exits.`;
  };
  return (
    <Action
      title="Stop"
      heading={`Stop ${id}?`}
      permissions={[["kill", "task", id]]}
      isDangerous
      isAvailable={isRunning && containers.length > 0}
      run={stop}
    >
      <p>The task receives SIGTERM, and SIGKILL if it is still running after its grace period.</p>
      <p>The framework {framework} is notified and may launch a replacement.</p>
    </Action>
  );
}
