// Both sides of preemption as `tepui why` reports them: what the master does for a demand, and why a task is a victim.
// The functions take a state that may be filtered, and name only what its user may view.

import { sum } from "../../allocator/index.ts";
import { agentNames } from "../../kernel/agents/name.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import { findTask } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { assignPreemptions } from "../../state/scheduling/demand/demands.ts";
import { preemptionMessage } from "../../state/scheduling/grants/status.ts";
import type { Demand, DemandVerdict, Preemption, Victim } from "../../state/scheduling/model.ts";
import { visibleRoleName } from "../../state/visibility/hidden-roles.ts";
import { canViewWork, unfilteredState } from "../../state/visibility/unfiltered.ts";
import { toWallTime } from "../../state/wall-time.ts";
import type { DemandReport, HoldReport, VerdictReport, VictimReport, VictimsReport } from "./report-model.ts";

/** The demands that one response explains. Each costs a search for victims. */
export const DEMANDS_EXPLAINED_MAX = 10;
/** The preemptions per demand, the victims per preemption and the victims per framework that a report lists. */
export const PREEMPTIONS_LISTED_MAX = 5;

export function visibleDemands(state: ClusterState, frameworkId: FrameworkId): readonly Demand[] {
  const demands = unfilteredState(state).preemption.statements.get(frameworkId)?.demands ?? [];
  return demands.filter(({ role, name }) => canViewWork(state, { frameworkId, role, name }));
}

export function reportProgress(
  state: ClusterState,
  demand: Demand,
): Pick<DemandReport, "preemptions" | "preemptionCount"> {
  const active = assignPreemptions(unfilteredState(state).preemption).get(demand) ?? [];
  const preemptions = active.slice(0, PREEMPTIONS_LISTED_MAX).map((each) => ({
    ...reportVictims(state, each.agentId, each.victims),
    phase: each.phase,
    until: toWallTime(state, each.deadline),
  }));
  return { preemptions, preemptionCount: active.length };
}

export function reportVerdict(state: ClusterState, verdict: DemandVerdict): VerdictReport {
  switch (verdict.kind) {
    case "in-progress":
      return { kind: verdict.kind };
    case "fits":
      return { kind: verdict.kind, ...reportVictims(state, verdict.agentId, []) };
    case "preempts":
      return { kind: verdict.kind, ...reportVictims(state, verdict.agentId, verdict.victims) };
    case "backs-off":
      return { ...verdict, until: toWallTime(state, verdict.until) };
    default:
      return verdict;
  }
}

function reportVictims(state: ClusterState, agentId: AgentId, victims: readonly Victim[]): VictimsReport {
  const taskIds = victims
    .flatMap(({ frameworkId, taskIds: ids }) =>
      ids.filter((id) => findTask(state, frameworkId, id) !== undefined),
    )
    .slice(0, PREEMPTIONS_LISTED_MAX);
  const total = victims.reduce((count, victim) => count + victim.taskIds.length, 0);
  const names = agentNames(state.agents.get(agentId)?.spec, agentId);
  return { agentId, ...names, taskIds, otherTasks: total - taskIds.length };
}

/** Returns null unless the task is a victim. A task that ended on its own during the notice is none. */
export function reportVictim(state: ClusterState, task: Task): VictimReport | null {
  const { id: taskId, preempted } = task;
  if (preempted === undefined || (!task.holdsResources && task.state !== "TASK_KILLED")) return null;
  const { frameworkId, role, name, reason, at, preemptionId } = preempted;
  const isHidden = !canViewWork(state, preempted);
  const active = unfilteredState(state).preemption.active.get(preemptionId);
  const isNotified = active?.phase === "notice" && task.holdsResources && task.kill === null;
  return {
    taskId,
    at,
    killAt: isNotified ? toWallTime(state, active.deadline) : null,
    reason: reason.kind,
    preemptedFor: isHidden ? null : { frameworkId, role, name },
    text: preemptionMessage({ ...preempted, isHidden }).replace(/^P/, "p"),
  };
}

/** Newest first. */
export function reportVictimsAmong(state: ClusterState, tasks: readonly Task[]): readonly VictimReport[] {
  return tasks.flatMap((task) => reportVictim(state, task) ?? []).sort((a, b) => b.at - a.at);
}

/** Returns the holds by agent, with one entry per role. */
export function reportHolds(
  state: ClusterState,
  isIncluded: (preemption: Preemption) => boolean,
): ReadonlyMap<AgentId, readonly HoldReport[]> {
  const holds = [...unfilteredState(state).preemption.active.values()].filter(
    (each) => each.held.length > 0 && isIncluded(each),
  );
  const byRole = (onAgent: readonly Preemption[]): readonly HoldReport[] =>
    [...Map.groupBy(onAgent, ({ role }) => visibleRoleName(state, role))].map(([role, own]) => ({
      role,
      resources: sum(own.map(({ held }) => held)),
    }));
  return new Map(
    [...Map.groupBy(holds, ({ agentId }) => agentId)].map(([agentId, own]) => [agentId, byRole(own)]),
  );
}
