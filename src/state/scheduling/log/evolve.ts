// Applies preemption events, and the effects of launches and disconnections on stated demand.

import { NO_RESOURCES, sum } from "../../../allocator/index.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import type { AgentId, FrameworkId, Millis, RoleName, WallMillis } from "../../../kernel/ids.ts";
import { maxOf } from "../../../kernel/lists.ts";
import { GRANT_INTERRUPTIONS_SINCE, USED_HOLDS_SINCE } from "../../../migrations/state/old-formats.ts";
import type { EventOf, TaskLaunched } from "../../events.ts";
import { findTask, taskOf } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { demandKey, demandsMatching, isSameWork, type Launch } from "../demand/demands.ts";
import { wholeRequest } from "../demand/unchanged.ts";
import { afterLaunch, withUnusedGrant } from "../demand/unused-grants.ts";
import { DEMANDS_MAX, LAUNCHED_REPLICAS_MAX } from "../limits.ts";
import type { Demand, Preemption, Statement } from "../model.ts";

export function demandStated({ preemption }: ClusterState, event: EventOf<"DemandStated">): void {
  const { frameworkId } = event;
  const known = preemption.statements.get(frameworkId);
  const { demands, budgets, protectsOtherTasks, restarts } = wholeRequest(known, event);
  const { backoffs = [], droppedAt = null, isCurrent, dropped, unusedGrants } = known ?? {};
  const plannedBudgets = event.plannedBudgets ?? known?.plannedBudgets ?? [];
  const onEveryAgent = event.onEveryAgent ?? known?.onEveryAgent ?? [];
  const statement = {
    frameworkId,
    demands,
    budgets,
    ...(plannedBudgets.length > 0 && { plannedBudgets }),
    ...(onEveryAgent.length > 0 && { onEveryAgent }),
    protectsOtherTasks,
    ...(restarts !== undefined && { restarts }),
    ...(event.areRestartsPartial && { areRestartsPartial: event.areRestartsPartial }),
    isCurrent: true,
    droppedAt,
    backoffs,
    ...(unusedGrants && { unusedGrants }),
    // The first statement of a subscription may be incomplete.
    ...(isCurrent === false && dropped !== undefined && { dropped }),
  };
  preemption.statements.set(frameworkId, statement);
}

/** Holds are retained, so that a framework that resubscribes needs no second round of victims. */
export function dropDemand(state: ClusterState, frameworkId: FrameworkId): void {
  const { statements, active } = state.preemption;
  const statement = statements.get(frameworkId);
  if (statement?.isCurrent !== true) return;
  const remembering = withDropped(statement, statement.demands, state.time);
  statements.set(frameworkId, { ...remembering, demands: [], isCurrent: false, droppedAt: state.time });
  for (const { id, frameworkId: owner, offer, interruptions = 0 } of active.values()) {
    if (owner !== frameworkId || offer === null) continue;
    update(state, id, {
      offer: null,
      ...(state.format >= GRANT_INTERRUPTIONS_SINCE && { interruptions: interruptions + 1 }),
    });
  }
}

function withDropped(statement: Statement, demands: readonly Demand[], at: Millis): Statement {
  const added = demands.filter(({ wait }) => wait !== undefined).map((demand) => ({ demand, at }));
  if (added.length === 0) return statement;
  return { ...statement, dropped: [...(statement.dropped ?? []), ...added].slice(-DEMANDS_MAX) };
}

export function dropDemandOutside(
  state: ClusterState,
  frameworkId: FrameworkId,
  roles: readonly RoleName[],
): void {
  const statement = state.preemption.statements.get(frameworkId);
  if (statement === undefined) return;
  const retained = new Set(roles);
  const demands = statement.demands.filter(({ role }) => retained.has(role));
  state.preemption.statements.set(frameworkId, { ...statement, demands });
}

export function hasDemand(state: ClusterState, frameworkId: FrameworkId): boolean {
  return (state.preemption.statements.get(frameworkId)?.demands.length ?? 0) > 0;
}

/** Counts a task or a task group against a matching demand, preferably one for which the agent holds resources. */
export function reduceDemand(state: ClusterState, tasks: readonly TaskLaunched[]): void {
  const { statements, active } = state.preemption;
  const launch = launchOf(tasks);
  const statement = statements.get(launch.frameworkId);
  const [first] = statement === undefined ? [] : demandsMatching(statement, launch);
  if (statement === undefined || first === undefined) return;
  const holds = [...active.values()].filter(
    (each) =>
      each.agentId === launch.agentId && each.frameworkId === launch.frameworkId && each.outcome === null,
  );
  const holdsOf = (demand: Demand) => holds.filter((each) => each.demandKey === demandKey(demand));
  const candidates = holds.length === 0 ? [] : [...demandsMatching(statement, launch)];
  const demand = candidates.find((each) => holdsOf(each).length > 0) ?? first;
  const own = holdsOf(demand);
  // A task of the same size may belong to other work, on an agent that this demand's constraints exclude.
  const isCertain = demand.id !== undefined || demand.constraints === null || own.length > 0;
  const before = isCertain || demand.count > 1 ? statement : withDropped(statement, [demand], state.time);
  statements.set(launch.frameworkId, withoutOneTask(before, demand, launch, isCertain ? state.time : null));
  const used = own.find(({ phase }) => phase === "holding") ?? own.at(-1);
  if (used === undefined) return;
  update(state, used.id, { held: NO_RESOURCES, outcome: "launched" });
  for (const { taskId } of state.format >= USED_HOLDS_SINCE && used.grant?.hasVictims !== false ? tasks : [])
    taskOf(state, launch.frameworkId, taskId).usedHold = { name: demand.name, at: state.time };
  // The framework may launch one task per offer, so the other holds in this offer do not count as declined.
  for (const { id, offer } of holds) if (offer !== null) update(state, id, { offer: null });
}

function launchOf(tasks: readonly TaskLaunched[]): Launch {
  const { frameworkId, role, agentId, executor, terms } = assertDefined(tasks[0], "a launch has no tasks");
  const resources = sum([
    executor?.starts?.resources ?? NO_RESOURCES,
    ...tasks.map((task) => task.resources),
  ]);
  const priority = maxOf(tasks.map((task) => task.priority ?? 0));
  return { frameworkId, role, agentId, resources, priority, demandId: terms?.demandId };
}

/** @param launchedAt null leaves the demand its place in the queue */
function withoutOneTask(
  statement: Statement,
  demand: Demand,
  { agentId }: Launch,
  launchedAt: Millis | null,
): Statement {
  const excludedAgentIds = demand.onePerAgent
    ? [...demand.excludedAgentIds, agentId]
    : demand.excludedAgentIds;
  const demands = [...statement.demands];
  const at = demands.indexOf(demand);
  const wait = demand.wait !== undefined && launchedAt !== null && { wait: { ...demand.wait, launchedAt } };
  if (demand.count === 1) demands.splice(at, 1);
  else demands[at] = { ...demand, count: demand.count - 1, excludedAgentIds, ...wait };
  for (const [index, each] of demand.replicas === undefined ? [] : demands.entries())
    if (each.replicas?.group === demand.replicas?.group) demands[index] = withReplica(each, agentId);
  return {
    ...statement,
    demands,
    backoffs: statement.backoffs.filter((backoff) => !isSameWork(backoff, demand)),
    ...(statement.unusedGrants && { unusedGrants: afterLaunch(statement.unusedGrants, demand, agentId) }),
  };
}

/** The next grant may precede the statement that lists the replica. */
function withReplica(demand: Demand, agentId: AgentId): Demand {
  const { replicas } = demand;
  return replicas && replicas.agentIds.length < LAUNCHED_REPLICAS_MAX
    ? { ...demand, replicas: { ...replicas, agentIds: [...replicas.agentIds, agentId] } }
    : demand;
}

export function taskHealthChanged(state: ClusterState, event: EventOf<"TaskHealthChanged">): void {
  const task = taskOf(state, event.frameworkId, event.taskId);
  if (event.isUnhealthy) task.isUnhealthy = true;
  else delete task.isUnhealthy;
}

export function preemptionStarted(
  state: ClusterState,
  { preemption }: EventOf<"PreemptionStarted">,
  at: WallMillis,
): void {
  const { id: preemptionId, frameworkId, role, name } = preemption;
  state.preemption.active.set(preemptionId, preemption);
  state.minted.offers += preemption.notices.length;
  for (const { reason, taskIds, ...victim } of preemption.victims) {
    if (reason === null) continue;
    const isHidden = crossesNamespaces(state, role, victim.role);
    for (const taskId of taskIds) {
      const task = taskOf(state, victim.frameworkId, taskId);
      task.preempted = { preemptionId, frameworkId, role, name, reason, at, isHidden };
    }
  }
}

function crossesNamespaces({ namespaces }: ClusterState, a: RoleName, b: RoleName): boolean {
  const [[topA = ""], [topB = ""]] = [a.split("/"), b.split("/")];
  return topA !== topB && (namespaces.has(topA) || namespaces.has(topB));
}

export function preemptionAccepted(
  state: ClusterState,
  { id, frameworkId }: EventOf<"PreemptionAccepted">,
): void {
  const notices = preemptionOf(state, id).notices.map((notice) =>
    notice.frameworkId === frameworkId ? { ...notice, isAccepted: true } : notice,
  );
  update(state, id, { notices });
}

export function preemptionAdvanced(state: ClusterState, event: EventOf<"PreemptionAdvanced">): void {
  const { id, phase, deadline, offer } = event;
  update(state, id, { phase, deadline, offer });
}

export function preemptionReleased(
  state: ClusterState,
  { id, outcome }: EventOf<"PreemptionReleased">,
): void {
  update(state, id, { held: NO_RESOURCES, outcome });
}

export function preemptionEnded(
  state: ClusterState,
  { id, backoff, unused }: EventOf<"PreemptionEnded">,
): void {
  const { statements, active } = state.preemption;
  const { frameworkId, victims } = preemptionOf(state, id);
  active.delete(id);
  for (const victim of victims) {
    for (const taskId of victim.taskIds) {
      const task = findTask(state, victim.frameworkId, taskId);
      if (task?.preempted?.preemptionId === id && task.kill === null) delete task.preempted;
    }
  }
  const statement = statements.get(frameworkId);
  if (statement === undefined) return;
  const { backoffs, unusedGrants = [] } = statement;
  statements.set(frameworkId, {
    ...statement,
    ...(backoff && {
      backoffs: [...backoffs.filter((each) => !isSameWork(each, backoff)), backoff].slice(-DEMANDS_MAX),
    }),
    ...(unused && { unusedGrants: withUnusedGrant(unusedGrants, unused) }),
  });
}

function preemptionOf(state: ClusterState, id: number): Preemption {
  return assertDefined(state.preemption.active.get(id), "event for an unknown preemption", { id });
}

function update(state: ClusterState, id: number, changes: Partial<Preemption>): void {
  state.preemption.active.set(id, { ...preemptionOf(state, id), ...changes });
}
