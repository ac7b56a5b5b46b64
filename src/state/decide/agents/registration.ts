// Agent registration, disconnection, unregistration and timeouts.

import { canAddToTotals, equal, formatResources } from "../../../allocator/index.ts";
import { agentName } from "../../../kernel/agents/name.ts";
import type { AgentId, FrameworkId, TaskId } from "../../../kernel/ids.ts";
import { agentTotalWith } from "../../agent-resources.ts";
import type { CommandOf, Context, RegisterAgent } from "../../commands.ts";
import { returnEvents } from "../../drains/leave.ts";
import type { Event } from "../../events.ts";
import { AGENTS_MAX, ID_CHARACTERS_MAX, TASKS_AT_ONCE_MAX, UNREACHABLE_AGENT_MS_MAX } from "../../limits.ts";
import { after, frameworkOf, taskOf } from "../../lookups.ts";
import { isDown } from "../../machines.ts";
import type { Agent, AgentSpec, ClusterState } from "../../model.ts";
import { fenceAgent } from "../../network/fences.ts";
import { pairsOf, setPair } from "../../pairs.ts";
import { hasSameEmulators } from "../../placement/architectures.ts";
import { validateBinding } from "../../pools/credentials.ts";
import { checkPoolAdmission } from "../../pools/decide.ts";
import { decideAdoption } from "../../restore/adopt.ts";
import { needsInventory } from "../../restore/model.ts";
import { isTerminal, orLost, sentState, statusOfTask, taskRef } from "../../statuses.ts";
import { subtractUses, usesOf } from "../../usage.ts";
import { claimEvents, validateHolder } from "../certificates.ts";
import { accepted, type Decision, dropped, partiallyAccepted, rejected } from "../decision.ts";
import { connectionIdOf } from "./availability.ts";
import { acceptWithCorrections, splitCorrections } from "./corrections.ts";
import { checkDisk } from "./disk-copies.ts";
import { reconcileAgent } from "./reconcile.ts";
import {
  countTasksAndExecutors,
  disconnectionEvents,
  planAgentRemoval,
  pruneHistoryEvent,
  rescissionEvents,
} from "./removal.ts";

/** As in Mesos, an unknown agent id is accepted unless the agent was removed. */
export function decideRegister(state: ClusterState, command: RegisterAgent, context: Context): Decision {
  const { agentId } = command;
  const copy = checkDisk(state, command);
  if (copy !== null) return copy;
  if (agentId !== null && state.goneAgents.has(agentId)) {
    return rejected("agent-gone", `Agent ${agentId} has been removed and cannot register again`);
  }
  const isAdopting = command.adoption !== "done" && needsInventory(state, agentId);
  if (isDown(state, command.spec)) {
    // The maintenance may have ended since the backup, and "machine-down" would kill the agent's tasks.
    return rejected(isAdopting ? "agent-not-admitted" : "machine-down", "Machine is `DOWN`");
  }
  const error = validateDomain(state, command, context);
  if (error !== null) return rejected("agent-not-admitted", error);
  const known = agentId === null ? undefined : state.agents.get(agentId);
  const holderError = (known && validateHolder(known, command)) ?? validateBinding(state, command, known);
  if (holderError !== null) return rejected("agent-not-admitted", holderError);
  // The backup of a restored cluster may lack the pool, and the agent's tasks must be adopted anyway.
  const poolError =
    isAdopting || command.adoption === "done" ? null : checkPoolAdmission(state, command.spec, known);
  if (poolError !== null) return rejected("agent-not-admitted", poolError);
  const mayRunElsewhere =
    command.moved === true && command.begun === undefined && known?.diskChoice?.isUsed !== true;
  if (known !== undefined && mayRunElsewhere && known.connection.kind !== "unreachable") {
    const where = `Agent ${known.id} was registered on another machine (${known.spec.hostname}) and may still be running there`;
    return rejected(
      "agent-not-admitted",
      `${where}: it can register from this machine once it is marked unreachable`,
    );
  }
  if (known !== undefined && isAdopting)
    return decideAdoption(state, { ...command, agentId: known.id }, known, context);
  if (known !== undefined) return reregister(state, command, known, context);
  const foreignError = checkForeignTasks(state, command);
  if (foreignError !== null) return rejected("agent-not-admitted", foreignError);
  const id = agentId ?? (`${state.clusterId}-S${state.minted.agents}` as AgentId);
  const rejection = validateAdmission(state, id, command);
  if (rejection !== null) return rejected("agent-refused", rejection);
  if (isAdopting) return decideAdoption(state, { ...command, agentId: id }, undefined, context);
  const { first, rest } = splitCorrections(reconcileAgent(state, null, command, context.wall));
  const { spec, connectionId } = command;
  const { corrections } = first;
  const minted = agentId === null;
  const event: Event = { kind: "AgentRegistered", agentId: id, minted, spec, connectionId, corrections };
  return acceptWithCorrections([event, ...claimEvents(id, undefined, command)], id, connectionId, rest);
}

/** A leader without a fault domain cannot tell whether an agent with one is in a remote region. */
export function validateDomain(
  { leader }: ClusterState,
  { spec: { hostname, facts: properties } }: Pick<Agent, "spec">,
  { settings }: Context,
): string | null {
  const region = properties?.region ?? null;
  if (region !== null && leader?.domain === undefined)
    return `Agent at ${hostname} has a domain (region ${region}), but the leading master has none: start every master with --domain`;
  if (region === null && settings.requireAgentDomain === true)
    return `Agent at ${hostname} has no domain, but the masters require one (--require-agent-domain): start it with --domain`;
  return null;
}

/** Guards against a wrong master address: this cluster knows none of the agent's tasks and would kill them. */
function checkForeignTasks({ clusterId, frameworks }: ClusterState, command: RegisterAgent): string | null {
  const { agentId, tasks, executors } = command;
  const originCluster = /^(.+)-S\d+$/.exec(agentId ?? "")?.[1];
  if (originCluster === undefined || originCluster === clusterId) return null;
  const live = [...tasks.filter(({ state: taskState }) => !isTerminal(taskState)), ...executors];
  if (!live.some(({ frameworkId }) => !frameworks.has(frameworkId))) return null;
  return (
    `Agent ${agentId} runs tasks of another cluster, ${originCluster}, which this cluster (${clusterId}) would kill. To move the agent ` +
    "to this cluster, stop its tasks first by sending it SIGUSR1"
  );
}

/** Agents match on the first words of these messages, and of those in `validateResourceChange`. Keep them. */
function validateAdmission(state: ClusterState, id: AgentId, { spec }: RegisterAgent): string | null {
  if (id.length === 0 || id.length > ID_CHARACTERS_MAX)
    return `An agent id must have 1 to ${ID_CHARACTERS_MAX} characters`;
  if (state.agents.size >= AGENTS_MAX)
    return `The cluster has ${AGENTS_MAX} agents, which is the limit (AGENTS_MAX)`;
  return canAddToTotals(state.allocator, spec.resources)
    ? null
    : "The cluster cannot count that many resources: the total would exceed the supported maximum";
}

/**
 * An agent with very many tasks is reregistered over several entries. It counts as disconnected until the last one, so
 * if leadership is lost midway, its reconnect deadline cleans up.
 */
function reregister(state: ClusterState, command: RegisterAgent, agent: Agent, context: Context): Decision {
  const { spec, connectionId } = command;
  if (!equal(spec.resources, agent.spec.resources)) {
    const error = validateResourceChange(state, agent, command);
    if (error !== null) return rejected("agent-refused", error);
  }
  const { events, ...allCorrections } = reconcileAgent(state, agent, command, context.wall);
  const { connection } = agent;
  const { wasUnreachable, replacedConnectionId } = command.begun ?? {
    wasUnreachable: connection.kind === "unreachable",
    replacedConnectionId: connection.kind === "connected" ? connection.connectionId : null,
  };
  if (events.length > TASKS_AT_ONCE_MAX) {
    return partiallyAccepted(
      [
        ...disconnectionEvents(state, agent, connectionId, "agent-changed", context),
        ...events.slice(0, TASKS_AT_ONCE_MAX),
      ],
      { ...command, begun: { wasUnreachable, replacedConnectionId } },
    );
  }
  const { first, rest } = splitCorrections(allCorrections);
  const reregistered: Event = {
    kind: "AgentReregistered",
    agentId: agent.id,
    spec,
    connectionId,
    replacedConnectionId: replacedConnectionId === connectionId ? null : replacedConnectionId,
    wasUnreachable,
    ...(hasSameAttributes(agent.spec, spec) &&
    hasSameEmulators(agent.spec, spec) &&
    agent.spec.runsNoImages === spec.runsNoImages
      ? {}
      : { attributesChanged: true }),
    ...first,
  };
  return acceptWithCorrections(
    [
      ...rescissionEvents(state, agent, "agent-changed"),
      ...returnEvents(agent, command),
      reregistered,
      ...claimEvents(agent.id, agent, command),
      ...events,
    ],
    agent.id,
    connectionId,
    rest,
  );
}

function hasSameAttributes(before: AgentSpec, after: AgentSpec): boolean {
  const names = Object.keys(before.attributes);
  if (names.length !== Object.keys(after.attributes).length) return false;
  return names.every((name) => before.attributes[name] === after.attributes[name]);
}

/** An agent may reregister with different resources if they still cover its tasks and reservations. */
function validateResourceChange(
  state: ClusterState,
  agent: Agent,
  { spec: { resources }, tasks }: RegisterAgent,
): string | null {
  const total = agentTotalWith(agent, resources);
  if (total === null) {
    return `Agent ${agent.id} came back with ${formatResources(resources)}, which is less than its reserved resources`;
  }
  const running = new Map<FrameworkId, Map<TaskId, true>>();
  for (const { frameworkId, taskId, state: taskState } of tasks) {
    if (!isTerminal(taskState)) setPair(running, frameworkId, taskId, true);
  }
  const isRunning = (frameworkId: FrameworkId, taskId: TaskId) =>
    running.get(frameworkId)?.has(taskId) === true;
  if (subtractUses(total, usesOf(state, agent, isRunning)) === null) {
    return `Agent ${agent.id} came back with ${formatResources(resources)}, which is less than its tasks use`;
  }
  return canAddToTotals(state.allocator, total)
    ? null
    : "The cluster cannot count that many resources: the total would exceed the supported maximum";
}

export function decideDisconnectAgent(
  state: ClusterState,
  { agentId, connectionId, diskGeneration = 0 }: CommandOf<"disconnect-agent">,
  { now, settings }: Context,
): Decision {
  const agent = state.agents.get(agentId);
  if (agent?.connection.kind !== "connected" || agent.connection.connectionId !== connectionId)
    return dropped();
  const deadline = after(now, settings.agentReconnectMs);
  const isNewer = diskGeneration > (agent.diskGeneration ?? 0);
  return accepted([
    ...rescissionEvents(state, agent, "agent-disconnected"),
    { kind: "AgentDisconnected", agentId, connectionId, deadline, ...(isNewer && { diskGeneration }) },
  ]);
}

/** Offers are rescinded after the task updates, unless the removal takes several entries. */
export function decideUnregister(
  state: ClusterState,
  command: CommandOf<"unregister-agent">,
  context: Context,
): Decision {
  const agent = state.agents.get(command.agentId);
  if (agent === undefined) return dropped();
  const message = `Agent ${agentName(agent.spec)} removed: the agent unregistered`;
  const notice = { cause: "unregistered", message } as const;
  const { events, isComplete } = planAgentRemoval(
    state,
    agent,
    notice,
    null,
    TASKS_AT_ONCE_MAX,
    context.wall,
  );
  if (isComplete) return accepted(events);
  const connectionId = connectionIdOf(agent) ?? "";
  return partiallyAccepted(
    [...disconnectionEvents(state, agent, connectionId, "agent-removed", context), ...events],
    command,
  );
}

/**
 * Handles an expired agent deadline: a disconnected agent becomes unreachable, and an unreachable one is removed. If
 * its tasks do not fit in one entry, the agent keeps its status and the next `expire` continues, even under a new
 * leader.
 * @param maxEvents the limit on events, and on the tasks and executors that one event removes
 */
export function agentExpiryEvents(
  state: ClusterState,
  agent: Agent,
  removedFrameworks: ReadonlySet<FrameworkId>,
  { now, wall }: Context,
  maxEvents: number,
): readonly Event[] {
  if (agent.connection.kind === "unreachable") {
    const removal: Event =
      countTasksAndExecutors(agent) <= maxEvents
        ? { kind: "AgentRemoved", agentId: agent.id, cause: "expired" }
        : pruneHistoryEvent(agent, maxEvents);
    return [...fenceAgent(state, agent), removal];
  }
  const events: Event[] = [];
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    if (removedFrameworks.has(frameworkId)) continue;
    const framework = frameworkOf(state, frameworkId);
    const task = taskOf(state, frameworkId, taskId);
    if (framework.unreachableTasks.has(taskId) || isTerminal(sentState(task))) continue;
    if (events.length >= maxEvents) return events;
    const parts = {
      state: orLost(framework, "TASK_UNREACHABLE"),
      reason: "AGENT_REMOVED",
      message: `Agent ${agentName(agent.spec)} is unreachable: health check timed out`,
      unreachableSince: wall,
    } as const;
    events.push({
      kind: "TaskUnreachable",
      ...taskRef(framework, task),
      status: statusOfTask(task, parts, wall),
    });
  }
  events.push({ kind: "AgentUnreachable", agentId: agent.id, expiry: after(now, UNREACHABLE_AGENT_MS_MAX) });
  return events;
}
