// Words the place of a demand in the queue. The state may be filtered, and the report names only what its user may view.

import type { Millis } from "../../kernel/ids.ts";
import { timeText } from "../../placement/refusal-text.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import type { QueueHold } from "../../state/scheduling/queue-model.ts";
import type { Waiting } from "../../state/scheduling/shares/waiting.ts";
import { canViewWork, type NamedWork } from "../../state/visibility/unfiltered.ts";
import { toWallTime } from "../../state/wall-time.ts";
import type { WaitReport } from "./queue-report-model.ts";
import type { QueueStatus, QueueView } from "./queue-view.ts";

/** @param view of the unfiltered state */
export function reportWait(state: ClusterState, view: QueueView, waiting: Waiting): WaitReport {
  const { demand } = waiting;
  const report = describe(state, view.reasonOf(waiting));
  if (demand.gang === undefined || report.kind === "starting" || report.kind === "backs-off") return report;
  const gang = { size: demand.count, fitting: view.fittingTasks(waiting) };
  return { ...report, gang };
}

function describe(state: ClusterState, reason: QueueStatus): WaitReport {
  const { kind } = reason;
  switch (reason.kind) {
    case "starting":
      return { kind, text: "it is about to start" };
    case "backs-off":
      return { kind, text: "its framework did not use the resources that were last held for it" };
    case "holding": {
      const startAt = startOf(state, reason.hold);
      return {
        kind,
        startAt,
        text: `it is next in its role: ${placeText(state, reason.hold)} held for it, ${startText(startAt)}`,
      };
    }
    case "held": {
      const ahead = visibleWork(state, reason.hold);
      const startAt = startOf(state, reason.hold);
      return {
        kind,
        ahead,
        startAt,
        text: `the free resources are held for ${nameOf(ahead)}, ${startText(startAt)}${remedyOf(reason.hold)}`,
      };
    }
    case "behind": {
      const ahead = visibleWork(state, reason.work);
      return { kind, ahead, text: `it waits behind ${nameOf(ahead)}` };
    }
    case "lasting-tasks":
      return {
        kind,
        text: "nothing is held for it, because it needs resources that are held for other work, or those of tasks that may never end",
      };
    case "too-large":
      return { kind, text: "its framework accepts none of the agents that have room" };
    case "full":
      return { kind, text: "it waits for tasks to end" };
  }
}

function remedyOf({ startAt, isOpenEnded }: QueueHold): string {
  if (isOpenEnded) return "; a task with a short time limit may use them";
  return startAt === null ? "" : "; a task whose time limit ends earlier may use them";
}

function visibleWork(
  state: ClusterState,
  work: NamedWork & Pick<QueueHold, "role">,
): NonNullable<WaitReport["ahead"]> | null {
  const { frameworkId, role, name } = work;
  return canViewWork(state, work) ? { frameworkId, role, name } : null;
}

function nameOf(work: NamedWork | null): string {
  return work === null ? "other work" : work.name || `a task of role ${work.role}`;
}

function placeText({ agents }: ClusterState, { parts, awaitsQuota }: QueueHold): string {
  const [first] = parts;
  if (awaitsQuota || first === undefined) return "its role's quota is";
  const host = nameOfAgent({ agents }, first.agentId);
  return `resources on ${parts.length === 1 ? host : `${parts.length} agents`} are`;
}

function startOf(state: ClusterState, { startAt, isOpenEnded }: QueueHold): Millis | null {
  return startAt === null || isOpenEnded ? null : toWallTime(state, startAt);
}

function startText(startAt: Millis | null): string {
  return startAt === null ? "until the tasks in the way have ended" : `until ${timeText(startAt)}`;
}
