// Lists the waiting work in order, with the reason and the estimated start of each. It is pure and its work is bounded. It
// is too slow for the leader's thread, so call it on a replica of the state.
import type { Resources } from "../../allocator/index.ts";
import type { FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { partition } from "../../kernel/lists.ts";
import type { WaitReason } from "../../placement/reason.ts";
import { usesRevocable } from "../../placement/resources/revocable.ts";
import type { ClusterState } from "../../state/model.ts";
import { countLimitOf } from "../../state/namespaces/launch-limits.ts";
import { waitOf } from "../../state/scheduling/demand/waits.ts";
import { canViewWork, unfilteredState } from "../../state/visibility/unfiltered.ts";
import { toWallTime } from "../../state/wall-time.ts";
import { Explainer } from "./explainer.ts";
import { forecastStarts } from "./forecast.ts";
import type { WaitReport } from "./queue-report-model.ts";

/** One demand: a run of a job, the missing instances of a service, a pod. Times are wall-clock times. */
export interface QueueEntry {
  /** From 1. Work that the user may not view counts too. */
  readonly position: number;
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly name: string;
  /** The demand's id, such as that of the run. */
  readonly id: string | null;
  readonly owner: string | null;
  /** The waiting tasks, and the resources of one. */
  readonly count: number;
  readonly resources: Resources;
  readonly priority: number;
  readonly isGang: boolean;
  readonly timeLimitMs: number | null;
  readonly waitingSince: Millis;
  readonly waitMs: number;
  readonly reason: WaitReport;
  /** Null if the listing has not looked further. */
  readonly cause: WaitReason | null;
  /** Of the next task, or of the gang, if no more work arrives and all tasks use their time limits. Null if unknown. */
  readonly expectedStart: Millis | null;
}

export const QUEUED: WaitReport = { kind: "queued", text: "other work is ahead of it" };

/**
 * @param state may be filtered for a user, who then gets only the entries and names that they may view
 * @param now in cluster time
 */
export function listQueue(state: ClusterState, now: Millis): readonly QueueEntry[] {
  const whole = unfilteredState(state);
  const explainer = new Explainer(state, now);
  const { view } = explainer;
  const all = [...whole.preemption.statements.values()].flatMap(({ frameworkId, demands }) =>
    demands.map((demand) => view.waitingOf(frameworkId, demand)),
  );
  const [revocable, regular] = partition(all, ({ demand }) => usesRevocable(demand));
  const queue = [
    ...partition(view.holds.order.sorted(regular), ({ heldOn }) => heldOn.length > 0),
    revocable,
  ].flat();
  const starts = forecastStarts(
    whole,
    now,
    queue.filter(({ demand }) => !usesRevocable(demand) && countLimitOf(whole, demand) === null),
  );
  return queue.flatMap((waiting, index) => {
    const { framework, demand, key } = waiting;
    const { role, name, id = null, count, resources, priority, gang, timeLimitMs = null } = demand;
    if (!canViewWork(state, { frameworkId: framework.id, role, name })) return [];
    const { since } = waitOf(demand, now);
    const start = starts.get(key);
    const explained = explainer.isExhausted ? undefined : explainer.explainDemand(framework.id, demand);
    return {
      position: index + 1,
      frameworkId: framework.id,
      role,
      name,
      id,
      owner: demand.owner ?? null,
      count,
      resources,
      priority,
      isGang: gang !== undefined,
      timeLimitMs,
      waitingSince: toWallTime(whole, since),
      waitMs: Math.max(0, now - since),
      reason: explained?.wait ?? QUEUED,
      cause: explained?.reasons[0] ?? null,
      expectedStart: start === undefined ? null : toWallTime(whole, start),
    };
  });
}
