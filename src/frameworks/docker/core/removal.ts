// Removes containers. The record goes at once; the task and the layer go as soon as their agent can be reached.

import type { Tracked } from "./model.ts";
import { removeLayerOn } from "./moved-volumes.ts";
import { call, drop, emit, type Step, saveLeftover } from "./step.ts";
import { leftoverEntry } from "./store-entries.ts";

export function removeContainer(step: Step, container: Tracked): void {
  const { id, home, task } = container;
  drop(step, container);
  emit(step, container, "destroy");
  step.outcomes.push([id, { kind: "removed" }]);
  if (container.formerHome !== undefined) removeLayerOn(step, container, container.formerHome);
  if (home === undefined) return;
  const { agentId } = home;
  saveLeftover(step, { id, agentId, ...(task === undefined ? {} : { taskId: task.id }) });
  if (task !== undefined)
    call(step, { kind: "kill", taskId: task.id, agentId, graceSeconds: 0, reason: { cause: "deleted" } });
}

/** The layer has been removed, or its agent has left the cluster. */
export function forgetLeftover({ state, writes }: Step, id: string): void {
  if (state.leftovers.delete(id)) writes.push(leftoverEntry(id, undefined));
}
