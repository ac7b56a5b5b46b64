// The invariants of the Kubernetes core. They relate its indexes to its records, so a recovery always restores them.
import { assert } from "../../../kernel/assert.ts";
import type { State } from "./model.ts";

/** @returns the number of records */
export function checkInvariants({ pods, pending, podTasks, latestTasks, offers }: State): number {
  for (const [uid, { pod }] of pending) assert(pods.get(uid) === pod, "a pending pod is outdated", { uid });
  for (const [id, { endMessage }] of podTasks)
    assert(endMessage === undefined, "an ended task is tracked", { id });
  for (const [uid, task] of latestTasks)
    assert(task.uid === uid && podTasks.get(task.id) === task, "a pod's latest task is unknown", { uid });
  for (const [agentId, { heldIds, launches }] of offers)
    assert(launches.length === 0 || heldIds.length > 0, "a launch has no offer", { agentId });
  return pending.size + podTasks.size + offers.size;
}
