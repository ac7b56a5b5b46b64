// Stops the tasks of a volume that leaves the agent. Their frameworks launch them again, and count no failure.

import { type ContainerRecord, isTerminal } from "../checkpoints/records.ts";
import { type Core, saveTask, tasksIn } from "../supervisor/core.ts";
import { killTask, terminateContainer } from "../supervisor/termination.ts";

interface Departure {
  readonly path: string;
  readonly name: string;
  /** Nothing gets a grace period. */
  readonly isUrgent?: boolean;
}

const NO_GRACE = { grace_period: { nanoseconds: 0n } };

export function stopUsers(core: Core, containers: readonly ContainerRecord[], departure: Departure): void {
  for (const container of containers) if (container.phase !== "ended") stopIn(core, container, departure);
}

/** An executor that has the volume in its own container is shut down after its tasks. */
function stopIn(core: Core, container: ContainerRecord, { path, name, isUrgent }: Departure): void {
  const isOwn = container.volumes?.includes(path) === true;
  const live = tasksIn(core, container.containerId).filter(({ state }) => !isTerminal(state));
  // A task that its framework is already killing ends for that reason.
  const isEnding = container.ending !== null;
  for (const task of live) {
    if (isEnding || task.movedVolume !== undefined || !(isOwn || task.volumes?.includes(path))) continue;
    task.movedVolume = name;
    saveTask(core, task);
    killTask(core, task.frameworkId, task.taskId, isUrgent ? NO_GRACE : null);
  }
  if (!isOwn) return;
  if (isUrgent) terminateContainer(core, container, "executor-shutdown", 0);
  else if (live.length === 0 && !isEnding)
    terminateContainer(core, container, "executor-shutdown", container.graceMs);
}
