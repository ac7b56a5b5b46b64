// Counts preemptions by outcome, and their victims by reason, since the process started.
import type { CountedEvent } from "../../state/event-kinds/readers.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Outcome, Reason } from "../../state/scheduling/model.ts";

export class PreemptionCounts {
  readonly ended: Record<Outcome, number> = {
    launched: 0,
    reclaimed: 0,
    withdrawn: 0,
    unneeded: 0,
    obsolete: 0,
    declined: 0,
    stuck: 0,
  };
  /** Tasks whose notice ended with a kill. */
  readonly victims: Record<Reason["kind"], number> = {
    guarantee: 0,
    "fair-share": 0,
    priority: 0,
    backfill: 0,
    "time-limit": 0,
  };

  after({ preemption }: ClusterState, event: CountedEvent): void {
    if (event.kind === "PreemptionEnded") this.ended[event.outcome] += 1;
    if (event.kind !== "PreemptionAdvanced" || event.phase !== "stopping") return;
    for (const { reason, taskIds } of preemption.active.get(event.id)?.victims ?? [])
      if (reason !== null) this.victims[reason.kind] += taskIds.length;
  }
}
