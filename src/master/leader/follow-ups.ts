// The steps of a grant that the leader decides in the same entry as their cause. At its next tick, each would need an entry of
// its own. A step reads the whole queue, so it is taken early at most once per tick. Further causes share the next tick's entry.
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { isContested } from "../../state/scheduling/shares/queue-order.ts";
import { endsTask } from "./allocation-triggers.ts";

export type FollowUp = "pass" | "offer-grant" | "end-grant";

export function followUpOf(event: Event): FollowUp | null {
  if (event.kind === "PreemptionStarted") return event.preemption.victims.length === 0 ? "offer-grant" : null;
  if (event.kind === "TaskLaunched") return "end-grant";
  return endsTask(event) ? "pass" : null;
}

export function isNeeded(state: ClusterState, step: FollowUp): boolean {
  // Otherwise an ordinary offer delivers the freed resources.
  if (step === "pass") return isContested(state);
  return (
    step === "offer-grant" || state.preemption.active.values().some(({ outcome }) => outcome === "launched")
  );
}
