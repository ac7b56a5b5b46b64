// The list of preempted tasks that the masters retain. A user sees a preemption if either side is visible, and learns no
// name of the other side.

import { reportVictim } from "../../../explain/queue/report.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { agentName } from "../../../kernel/agents/name.ts";
import { amountText } from "../../../placement/refusal-text.ts";
import type { ClusterState } from "../../../state/model.ts";
import { namespaceOfTask } from "../../../state/network/task-namespace.ts";
import type { Reason } from "../../../state/scheduling/model.ts";
import { findAnyFramework, roleOfTask } from "../../../state/visibility/acl-objects.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";
import {
  allTasks,
  namespaceOf,
  type TaskContext,
  taskLink,
  workloadOfDemand,
  workloadOfTask,
} from "./workloads.ts";

export function* preemptionRows(state: ClusterState, inflate: Inflate) {
  for (const context of allTasks(unfilteredState(state), inflate)) {
    const row = context.task.preempted === undefined ? null : preemptionRow({ ...context, state });
    if (row !== null) yield row;
  }
}

function preemptionRow(context: TaskContext) {
  const { state, framework, task } = context;
  const report = reportVictim(state, task);
  if (report === null || task.preempted === undefined) return null;
  const { at, killAt, preemptedFor: demand } = report;
  const isVisible = roleOfTask(findAnyFramework(state, framework.id), task.id) !== undefined;
  if (!isVisible && demand === null) return null;
  const victim = isVisible ? { task: taskLink(context), workload: workloadOfTask(context) } : null;
  const scheduler = demand && findAnyFramework(unfilteredState(state), demand.frameworkId);
  const claimant = demand && scheduler ? workloadOfDemand(scheduler, demand.name) : null;
  return {
    at,
    killAt,
    victim,
    claimant,
    id: `${task.preempted.preemptionId} ${isVisible ? task.id : task.launchedAt}`,
    state: task.holdsResources ? (killAt === null ? "killing" : "notified") : "killed",
    /** The names as text, for sorting and searching. */
    name: victim?.workload.name ?? null,
    title: victim?.task.title ?? null,
    preemptedFor: claimant?.name ?? demand?.name ?? null,
    namespace: (isVisible && namespaceOfTask(state, framework.spec, task)) || null,
    claimantNamespace: demand && namespaceOf(state, demand.role),
    reason: reasonText(task.preempted.reason, demand !== null),
    agentId: task.agentId,
    agent: agentName(state.agents.get(task.agentId)?.spec) ?? null,
  };
}

function reasonText(reason: Reason, isRoleVisible: boolean): string {
  if (reason.kind === "backfill")
    return "The task was backfill in resources that were held for the waiting task";
  if (reason.kind === "time-limit") return "The task had exceeded its time limit";
  if (reason.kind === "priority") return `The waiting task has the higher priority ${reason.priority}`;
  const role = isRoleVisible ? `Role ${reason.role}` : "Another role";
  return reason.kind === "fair-share"
    ? `${role} was far below its fair share`
    : `${role} was ${amountText(reason.resource, reason.millis)} below its guarantee`;
}
