// Brings the log up to date with an agent's frameworks, executors and tasks.

import { availableOn, containsWhole, type Resources, withoutExclusive } from "../../allocator/index.ts";
import { asId, type StreamId } from "../../kernel/ids.ts";
import { withoutRevocable } from "../../placement/resources/revocable.ts";
import type { Event, ExecutorRef, TaskRef } from "../events.ts";
import { FRAMEWORKS_MAX, TASKS_AT_ONCE_MAX, TASKS_PER_FRAMEWORK_MAX } from "../limits.ts";
import { after, findExecutor, findTask, frameworkOf } from "../lookups.ts";
import type { Task, TaskStateName, TaskStatus } from "../model.ts";
import { rbdVolumesOn } from "../named-volumes/rbd/model.ts";
import { pairsOf } from "../pairs.ts";
import { adoptedTerms } from "../scheduling/demand/terms.ts";
import { isTerminal, masterStatus, orLost, sentState, statusOfTask } from "../statuses.ts";
import { withKnownVolumes } from "../volumes.ts";
import { adoptNetworks } from "./adopt-network.ts";
import type { Adoption } from "./adoption.ts";
import { type Inventory, type ReportedExecutor, type ReportedTask, taskKeyOf } from "./inventory.ts";
import { RESTORED_FRAMEWORK_TIMEOUT_MS } from "./limits.ts";

const REASON = "AGENT_REREGISTERED";

/**
 * Ends the tasks and executors that have ended since the backup, which frees their resources for the newer ones. A
 * staging task is not sent again, because it may have run already.
 * @returns the next batch, or null if none is left
 */
export function endedEvents(adoption: Adoption): readonly Event[] | null {
  const { state, agent, command } = adoption;
  if (agent.inventory?.isAwaited !== true) return null;
  const reported = new Set(command.tasks.map(taskKeyOf));
  const events: Event[] = [];
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    const task = frameworkOf(state, frameworkId).tasks.get(taskId);
    if (task === undefined || reported.has(taskKeyOf({ frameworkId, taskId }))) continue;
    if (!isTerminal(sentState(task)) && events.push(endTask(adoption, task)) === TASKS_AT_ONCE_MAX) break;
  }
  if (events.length > 0) return events;
  const running = new Set(command.executors.map((each) => `${each.frameworkId}/${each.executorId}`));
  const lostExecutors = [...pairsOf(agent.executors)]
    .filter(([frameworkId, executorId]) => !running.has(`${frameworkId}/${executorId}`))
    .map(([frameworkId, executorId]): ExecutorRef => ({ frameworkId, executorId }))
    .slice(0, TASKS_AT_ONCE_MAX);
  const corrections = { run: [], kill: [], shutdownExecutors: [], shutdownFrameworks: [] };
  return lostExecutors.length === 0
    ? null
    : [{ kind: "AgentCorrected", agentId: agent.id, lostExecutors, corrections }];
}

function endTask({ state, agent, inventory, context }: Adoption, task: Task): Event {
  const { frameworkId, id: taskId, agentId } = task;
  const gone = orLost(frameworkOf(state, frameworkId), "TASK_GONE");
  const message = "Task ended between the backup and the restore";
  const status =
    (agentId === agent.id ? inventory.ended.get(taskKeyOf({ frameworkId, taskId })) : undefined) ??
    statusOfTask(task, { state: gone, reason: REASON, message }, context.wall);
  return { kind: "TaskStatusUpdated", frameworkId, taskId, agentId, status, latestState: status.state };
}

/** The agent does not repeat the updates that were acknowledged after the backup. */
export function updateKnownTask(adoption: Adoption, reported: ReportedTask): readonly Event[] {
  const { state, agent } = adoption;
  const task = state.frameworks.get(reported.frameworkId)?.tasks.get(reported.taskId);
  if (task?.agentId !== agent.id || isTerminal(task.state) || agent.inventory?.isAwaited !== true) return [];
  const isNewer = (reported.status?.at ?? 0) > (task.statuses.at(-1)?.at ?? 0);
  const isChanged = isNewer || reported.state !== task.state;
  return isChanged ? statusEvents(adoption, reported, task.isUnhealthy === true) : [];
}

function statusEvents({ agent, context }: Adoption, task: ReportedTask, wasUnhealthy: boolean): Event[] {
  const { frameworkId, taskId, executorId, isUnhealthy, state: latestState } = task;
  const ref = { frameworkId, taskId, agentId: agent.id };
  const staging: TaskStateName = "TASK_STAGING";
  const message = "Task was reported by its agent after a restore";
  const status: TaskStatus =
    task.status ??
    masterStatus({ ...ref, executorId, state: staging, reason: REASON, message }, context.wall);
  return [
    ...(isUnhealthy === wasUnhealthy
      ? []
      : [{ kind: "TaskHealthChanged", frameworkId, taskId, isUnhealthy } as const]),
    { kind: "TaskStatusUpdated", ...ref, status, latestState },
  ];
}

/** The framework stays disconnected until it subscribes with its id. */
export function adoptFramework(
  { state, context }: Adoption,
  { id, spec }: Inventory["frameworks"][number],
): Event[] {
  if (state.frameworks.has(id) || state.completedFrameworks.has(id)) return [];
  if (state.frameworks.size >= FRAMEWORKS_MAX) return [];
  const stream = { frameworkId: id, streamId: asId<StreamId>("") };
  const deadline = after(context.now, Math.max(spec.failoverTimeoutMs, RESTORED_FRAMEWORK_TIMEOUT_MS));
  return [
    {
      kind: "FrameworkSubscribed",
      ...stream,
      minted: false,
      spec,
      suppressedRoles: [],
      replacedStreamId: null,
    },
    { kind: "FrameworkDisconnected", ...stream, deadline },
  ];
}

export function adoptExecutor(adoption: Adoption, executor: ReportedExecutor): readonly Event[] {
  const { state, agent } = adoption;
  const framework = state.frameworks.get(executor.frameworkId);
  if (framework === undefined || findExecutor(framework, agent.id, executor.executorId) !== undefined)
    return [];
  const [resources] = findFree(adoption, [executor.resources]) ?? [];
  return resources === undefined
    ? []
    : [{ kind: "ExecutorAdopted", ...executor, agentId: agent.id, resources }];
}

/** Returns the parts as the agent's total spells them, or null unless all of their regular resources are free. */
function findFree({ state, agent }: Adoption, parts: readonly Resources[]): readonly Resources[] | null {
  const available = availableOn(state.allocator, agent.id);
  const known = parts.map((part) => withKnownVolumes(part, available));
  let free = available;
  for (const part of known.map(withoutRevocable)) {
    if (!containsWhole(free, part)) return null;
    free = withoutExclusive(free, part);
  }
  return known;
}

/** @param reported one task, or the tasks of a group */
export function adoptLaunch(adoption: Adoption, reported: readonly ReportedTask[]): readonly Event[] {
  const { state, agent } = adoption;
  const tasks = reported.filter(
    ({ frameworkId, taskId }) => agent.tasks.get(frameworkId)?.has(taskId) !== true,
  );
  const framework = tasks[0] && state.frameworks.get(tasks[0].frameworkId);
  if (framework === undefined || framework.tasks.size + tasks.length > TASKS_PER_FRAMEWORK_MAX) return [];
  // A task id is reused only after its task has ended, so the backup's task on an agent that has yet to report is gone.
  const namesakes = tasks.flatMap(({ taskId }) => findTask(state, framework.id, taskId) ?? []);
  if (namesakes.some(({ agentId }) => state.agents.get(agentId)?.inventory?.isAwaited !== true)) return [];
  const live = tasks.filter((task) => !isTerminal(task.state));
  const launched = launchEvents(adoption, tasks);
  const attached = adoptNetworks(adoption, live);
  if (launched.length === 0 || attached === null) return [];
  return [
    ...namesakes.map((task) => endTask(adoption, task)),
    ...launched,
    ...attached,
    ...live.flatMap((task) => mountEvents(adoption, task)),
    ...tasks.flatMap((task) => statusEvents(adoption, task, false)),
  ];
}

/** Returns no events if the tasks do not fit, or if their executor was not adopted. */
function launchEvents(adoption: Adoption, tasks: readonly ReportedTask[]): readonly Event[] {
  const { state, agent } = adoption;
  const [first] = tasks;
  const resources = findFree(
    adoption,
    tasks.map((task) => task.resources),
  );
  if (first === undefined || resources === null) return [];
  const { frameworkId, role, executorId } = first;
  const executor =
    executorId === null ? null : findExecutor(frameworkOf(state, frameworkId), agent.id, executorId);
  if (executor === undefined && tasks.some((task) => !isTerminal(task.state))) return [];
  const common = { frameworkId, agentId: agent.id, role };
  const launches = tasks.map(({ taskId, priority, terms, wire }, at) => ({
    taskId,
    resources: resources[at] ?? [],
    wire,
    ...(priority === undefined ? {} : { priority }),
    ...adoptedTerms(state, frameworkId, terms, executorId !== null),
  }));
  const members = launches.flatMap((launch, at) => {
    const wire = tasks[at]?.groupWire;
    return wire === undefined ? [] : [{ ...launch, wire }];
  });
  if (executor != null && members.length > 0) {
    const group = {
      executor: { executorId: executor.id, wire: executor.wire, starts: null },
      tasks: members,
    };
    return [{ kind: "TaskGroupLaunched", ...common, ...group }];
  }
  const joined = executorId === null ? null : { executorId, starts: null };
  return launches.map((launch) => ({ kind: "TaskLaunched", ...common, ...launch, executor: joined }));
}

/** A volume with users cannot be removed. */
function mountEvents(
  { state, agent }: Adoption,
  { frameworkId, taskId, volumeIds }: ReportedTask,
): readonly Event[] {
  const users: readonly TaskRef[] = [{ frameworkId, taskId }];
  const onCeph = rbdVolumesOn(state, agent.id).map((named) => ({ id: named.persistenceId, named }));
  return [...(agent.volumes ?? []), ...onCeph].flatMap(({ id, named }): Event[] =>
    named !== undefined && volumeIds.includes(id)
      ? [{ kind: "VolumeMounted", owner: named.owner, name: named.name, users }]
      : [],
  );
}
