// Tells the reconciler which tasks are active. The master responds with status updates.
import { isTerminal } from "../../../../kernel/task-states.ts";
import type { TaskRef } from "../../../runtime/core.ts";
import type { Instance } from "../../model.ts";
import { type Core, sendCall } from "../core.ts";
import { isIdle } from "../instances/instances.ts";

/** Sends the RECONCILE calls that are due at the end of a core step. */
export function flushReconciliation(core: Core): void {
  const { reconciler, state } = core;
  const allTasks = () =>
    [...state.instances.values(), ...core.expunged.values()]
      .filter((each) => !isIdle(each))
      .flatMap(activeTasks);
  for (const call of reconciler.flush(allTasks, core.nowMs)) sendCall(core, call);
  core.timers.add(reconciler.dueAt);
}

/** Returns the instance's non-terminal tasks. */
export function activeTasks(instance: Instance): readonly TaskRef[] {
  const agent = instance.place === undefined ? {} : { agentId: instance.place.agentId };
  return Object.values(instance.tasks).flatMap(({ id, state = "" }) =>
    isTerminal(state) ? [] : [{ taskId: id, ...agent }],
  );
}
