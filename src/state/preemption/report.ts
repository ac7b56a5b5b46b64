// Both sides of preemption as `tepui why` reports them: what the master does for a demand, and why a task is a victim.
// The functions take a state that may be filtered, and name only what its user may view.
import { type Resources, sum } from "../../allocator/index.ts";
import { groupBy } from "../../kernel/group-by.ts";
import type { AgentId, FrameworkId, Millis, RoleName, TaskId } from "../../kernel/ids.ts";
import { findTask } from "../lookups.ts";
import type { ClusterState, Task } from "../model.ts";
import { visibleRoleName } from "../visibility/hidden-roles.ts";
import { canViewWork, unfilteredState } from "../visibility/unfiltered.ts";
import { toWallTime } from "../wall-time.ts";
import { assignPreemptions } from "./demands.ts";
import { explainDemand } from "./explain.ts";
import type { Demand, DemandVerdict, Preemption, Reason, Victim } from "./model.ts";
import { demandText } from "./report-text.ts";
import { preemptionMessage } from "./status.ts";

/** The demands that one response explains. Each costs a search for victims. */
export const DEMANDS_EXPLAINED_MAX = 10;
/** The preemptions per demand, the victims per preemption and the victims per framework that a report lists. */
export const PREEMPTIONS_LISTED_MAX = 5;

export interface DemandReport extends Pick<Demand, "name" | "role" | "resources" | "count" | "priority"> {
  /** The first of the preemptions that are in progress for the demand, and their number. */
  readonly preemptions: readonly ProgressReport[];
  readonly preemptionCount: number;
  /** Applies to the next task that has no preemption. */
  readonly verdict: VerdictReport;
  readonly text: string;
}

/** Times are wall-clock times. */
export type VerdictReport =
  | Exclude<DemandVerdict, { readonly kind: "in-progress" | "fits" | "preempts" }>
  | { readonly kind: "in-progress" }
  | ({ readonly kind: "fits" | "preempts" } & VictimsReport);

export interface VictimsReport {
  readonly agentId: AgentId;
  readonly hostname: string;
  readonly taskIds: readonly TaskId[];
  /** The victims that are hidden from the user or not listed. */
  readonly otherTasks: number;
}

export interface ProgressReport extends VictimsReport, Pick<Preemption, "phase"> {
  /** The end of the phase. */
  readonly until: Millis;
}

export interface VictimReport {
  readonly taskId: TaskId;
  /** When the master chose the task. */
  readonly at: number;
  /** When the notice ends. Null once the task has been killed. */
  readonly killAt: Millis | null;
  readonly reason: Reason["kind"];
  /** Null if the user may not view the work. */
  readonly preemptedFor: {
    readonly frameworkId: FrameworkId;
    readonly role: RoleName;
    readonly name: string;
  } | null;
  /** For example, "preempted for /web/front, whose role was 1 CPU below its guarantee". */
  readonly text: string;
}

/** Resources of one agent that are offered only to the framework for which they were freed. */
export interface HoldReport {
  readonly role: string;
  readonly resources: Resources;
}

export function visibleDemands(state: ClusterState, frameworkId: FrameworkId): readonly Demand[] {
  const demands = unfilteredState(state).preemption.statements.get(frameworkId)?.demands ?? [];
  return demands.filter(({ role, name }) => canViewWork(state, { frameworkId, role, name }));
}

export function reportDemand(
  state: ClusterState,
  now: Millis,
  frameworkId: FrameworkId,
  demand: Demand,
): DemandReport {
  const verdict = reportVerdict(state, explainDemand(unfilteredState(state), frameworkId, demand, now));
  const { name, role, resources, count, priority } = demand;
  const active = assignPreemptions(unfilteredState(state).preemption).get(demand) ?? [];
  const preemptions = active.slice(0, PREEMPTIONS_LISTED_MAX).map((each) => ({
    ...reportVictims(state, each.agentId, each.victims),
    phase: each.phase,
    until: toWallTime(state, each.deadline),
  }));
  const report = {
    name,
    role,
    resources,
    count,
    priority,
    preemptions,
    preemptionCount: active.length,
    verdict,
  };
  return { ...report, text: demandText(report) };
}

function reportVerdict(state: ClusterState, verdict: DemandVerdict): VerdictReport {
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
  const hostname = state.agents.get(agentId)?.spec.hostname ?? agentId;
  return { agentId, hostname, taskIds, otherTasks: total - taskIds.length };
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
    [...groupBy(onAgent, ({ role }) => visibleRoleName(state, role))].map(([role, own]) => ({
      role,
      resources: sum(own.map(({ held }) => held)),
    }));
  return new Map(
    [...groupBy(holds, ({ agentId }) => agentId)].map(([agentId, own]) => [agentId, byRole(own)]),
  );
}
