// Takes preempted instances out of load balancing during their notice. The master sends the kill. If it spares an
// instance after all, the instance serves again.
import type { PreemptionNotice } from "../../../sdk/pure.ts";
import type { Instance } from "../../model.ts";
import type { Core } from "../core.ts";
import { steadySince } from "../core.ts";
import { graceMsOf, isIdle, putInstance, withoutNotice } from "../instances/instances.ts";
import { KILL_RETRY_MS } from "../limits.ts";
import { findTask } from "../tasks/find-task.ts";
import { activeConditionOf } from "../tasks/status-updates.ts";

export function handlePreemptionNotice(core: Core, notice: PreemptionNotice): void {
  core.notices.set(notice.inverseOfferId, notice);
  for (const taskId of notice.taskIds) {
    const instance = findTask(core, taskId)?.instance;
    if (instance === undefined || isIdle(instance)) continue;
    if (instance.condition === "Killing" && noticeOf(instance) === undefined) continue;
    const since = core.wallMs;
    putInstance(core, {
      ...instance,
      condition: "Killing",
      since,
      notice: { since, killAtMs: notice.killAtMs },
    });
  }
}

export function handleRescindedNotice(core: Core, offerId: string): void {
  const { taskIds = [], killAtMs } = core.notices.get(offerId) ?? {};
  core.notices.delete(offerId);
  for (const taskId of taskIds) {
    const instance = findTask(core, taskId)?.instance;
    if (instance !== undefined && noticeOf(instance)?.killAtMs === killAtMs) spare(core, instance);
  }
}

/**
 * Spares an instance whose kill is overdue, because a failover can lose the rescinding of its notice.
 * @returns the time of the next check, or undefined if the instance has no notice
 */
export function checkNotice(core: Core, instance: Instance): number | undefined {
  const notice = noticeOf(instance);
  if (notice === undefined) return undefined;
  const killAt = steadySince(instance) + Math.max(0, notice.killAtMs - notice.since);
  const overdueAt = killAt + graceMsOf(core, instance) + KILL_RETRY_MS;
  if (core.nowMs < overdueAt) return overdueAt;
  spare(core, instance);
  return core.nowMs + KILL_RETRY_MS;
}

/** An older release keeps the field when it kills the instance itself, but changes `since`. */
export function noticeOf({ notice, since, condition }: Instance): Instance["notice"] {
  return condition === "Killing" && notice?.since === since ? notice : undefined;
}

function spare(core: Core, instance: Instance): void {
  const condition = instance.goal === "Running" ? activeConditionOf(instance) : undefined;
  putInstance(core, { ...withoutNotice(instance), condition: condition ?? "Killing", since: core.wallMs });
}
