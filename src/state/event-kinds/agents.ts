// Agent and executor events: registration, removal, deactivation and draining.
import { format } from "../../allocator/index.ts";
import { addressText } from "../../kernel/address.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Keeper } from "../checkpoint/keeper.ts";
import type { AgentMessage, Effect } from "../effects.ts";
import type {
  AgentCorrections,
  AgentRemoved,
  AgentReregistered,
  Corrections,
  EventOf,
  ExecutorExited,
} from "../events.ts";
import {
  agentCorrected,
  agentDisconnected,
  agentHistoryForgotten,
  agentRegistered,
  agentRemoved,
  agentReregistered,
  agentUnreachable,
} from "../evolve/agents.ts";
import {
  agentDeactivated,
  agentDrained,
  agentDrainStarted,
  agentReactivated,
} from "../evolve/availability.ts";
import { executorExited, executorsOn } from "../evolve/executors.ts";
import { agentOf, findExecutor, findTask, frameworkOf } from "../lookups.ts";
import type { AgentSpec, ClusterState, DrainConfig } from "../model.ts";
import { firstPairs } from "../pairs.ts";
import { groupsOn } from "../task-groups.ts";
import type { EventKinds } from "./event-kind.ts";
import { NO_EFFECTS, noEffects, toAgent, toFramework } from "./receivers.ts";
import { runGroupOf, runOf } from "./tasks.ts";
import { timeText } from "./texts.ts";

export const AGENT_EVENTS = {
  AgentRegistered: {
    since: 1,
    evolve: agentRegistered,
    keep: (keep, { agentId, spec }) => {
      keep.agents();
      keep.allocator.agents();
      keep.allocator.reserved(spec.resources);
      keep.allocator.agent(agentId);
    },
    effects: registeredEffects,
    text: (e) => `${e.agentId} ${placeOf(e.spec)} ${format(e.spec.resources)}`,
  },
  AgentReregistered: {
    since: 1,
    evolve: agentReregistered,
    keep: (keep, event) => {
      for (const { frameworkId, executorId } of event.lostExecutors) {
        keepExecutorRemoved(keep, frameworkId, event.agentId, executorId);
      }
      keepAgent(keep, event.agentId);
      keepExecutors(keep, event.agentId);
      if (event.attributesChanged === true) keep.allocator.filtersOnAgent(event.agentId);
      keep.allocator.agents();
      keep.allocator.reserved(event.spec.resources);
    },
    effects: reregisteredEffects,
    text: (e) => `${e.agentId} ${placeOf(e.spec)}${correctionsText(e)}`,
  },
  AgentDisconnected: {
    since: 1,
    evolve: agentDisconnected,
    keep: (keep, { agentId }) => keepAgent(keep, agentId),
    effects: noEffects,
    text: (e) => `${e.agentId}, reconnect deadline ${timeText(e.deadline)}`,
    onWallClock: (event, shown) => ({ ...event, deadline: shown(event.deadline) }),
  },
  AgentUnreachable: {
    since: 1,
    evolve: agentUnreachable,
    keep: (keep, { agentId }) => {
      keepExecutors(keep, agentId);
      keepAgent(keep, agentId);
    },
    effects: unreachableEffects,
    text: (e) => e.agentId,
    onWallClock: (event, shown) => ({ ...event, expiry: shown(event.expiry) }),
  },
  AgentRemoved: {
    since: 1,
    evolve: agentRemoved,
    keep: (keep, { agentId }) => keepAgentRemoved(keep, agentId),
    effects: removedEffects,
    text: (e) => `${e.agentId}: ${e.cause}`,
    subjects: ({ agentId }) => [agentId],
  },
  AgentCorrected: {
    since: 3,
    evolve: agentCorrected,
    keep: (keep, { agentId, lostExecutors }) => {
      for (const { frameworkId, executorId } of lostExecutors)
        keepExecutorRemoved(keep, frameworkId, agentId, executorId);
    },
    effects: (event, state) => corrections(state, event.agentId, event.corrections),
    text: (e) => `${e.agentId}${correctionsText(e)}`,
  },
  AgentHistoryForgotten: {
    since: 3,
    evolve: agentHistoryForgotten,
    keep: (keep, { agentId, tasks, executors }) => keepHistory(keep, agentId, tasks, executors),
    effects: noEffects,
    text: (e) => `${e.agentId}: ${e.tasks} tasks, ${e.executors} executors`,
  },
  AgentDeactivated: {
    since: 3,
    evolve: agentDeactivated,
    keep: (keep, { agentId }) => keepAgent(keep, agentId),
    effects: noEffects,
    text: (e) => e.agentId,
    subjects: ({ agentId }) => [agentId],
  },
  AgentReactivated: {
    since: 3,
    evolve: agentReactivated,
    keep: (keep, { agentId }) => keepAgent(keep, agentId),
    effects: ({ agentId }, state) => drainOrder(state, agentId, null),
    text: (e) => e.agentId,
    subjects: ({ agentId }) => [agentId],
  },
  AgentDrainStarted: {
    since: 3,
    evolve: agentDrainStarted,
    keep: (keep, { agentId }) => keepAgent(keep, agentId),
    effects: ({ agentId, config }, state) => drainOrder(state, agentId, config),
    text: (e) => `${e.agentId}${drainText(e.config)}`,
    subjects: ({ agentId }) => [agentId],
  },
  AgentDrained: {
    since: 3,
    evolve: agentDrained,
    keep: (keep, { agentId }) => keepAgent(keep, agentId),
    effects: noEffects,
    text: (e) => e.agentId,
  },
  ExecutorExited: {
    since: 1,
    evolve: executorExited,
    keep: (keep, { frameworkId, agentId, executorId }) =>
      keepExecutorRemoved(keep, frameworkId, agentId, executorId),
    effects: executorExitedEffects,
    text: (e) => `${e.executorId} of ${e.frameworkId} on ${e.agentId}, wait status ${e.waitStatus}`,
  },
} satisfies Partial<EventKinds>;

function registeredEffects(event: EventOf<"AgentRegistered">, state: ClusterState): readonly Effect[] {
  const { agentId } = event;
  const added: Effect = { to: "operators", event: { kind: "agent-added", agentId } };
  return [registeredMessage(event, state), added, ...corrections(state, agentId, event.corrections)];
}

/** Includes the drain on every registration, because the agent may have missed it. */
function registeredMessage(
  { connectionId, agentId }: EventOf<"AgentRegistered"> | AgentReregistered,
  state: ClusterState,
): Effect {
  const drain = agentOf(state, agentId).deactivation?.drain ?? null;
  const { maxGraceNanos = null, markGone = false } = drain ?? {};
  const order = drain === null ? {} : { drain: { maxGraceNanos, markGone } };
  return { to: "connection", connectionId, message: { kind: "registered", agentId, ...order } };
}

function reregisteredEffects(event: AgentReregistered, state: ClusterState): readonly Effect[] {
  const { agentId, replacedConnectionId } = event;
  const effects: Effect[] = [];
  if (replacedConnectionId !== null) {
    effects.push({ to: "connection", connectionId: replacedConnectionId, message: { kind: "replaced" } });
  }
  effects.push(registeredMessage(event, state));
  if (event.wasUnreachable) effects.push({ to: "operators", event: { kind: "agent-added", agentId } });
  pushAll(effects, [...volumesOn(state, agentId), ...corrections(state, agentId, event.corrections)]);
  return effects;
}

function corrections(state: ClusterState, agentId: AgentId, told: Corrections): readonly Effect[] {
  const messages: AgentMessage[] = [];
  for (const frameworkId of told.shutdownFrameworks)
    messages.push({ kind: "shutdown-framework", frameworkId });
  for (const executor of told.shutdownExecutors) messages.push({ kind: "shutdown-executor", ...executor });
  let groups: ReturnType<typeof groupsOn> | null = null;
  for (const { frameworkId, taskId } of told.run) {
    const task = findTask(state, frameworkId, taskId);
    if (task === undefined) continue;
    const framework = frameworkOf(state, frameworkId);
    if (task.group === undefined) messages.push(runOf(framework, task));
    else {
      groups ??= groupsOn(state, agentOf(state, agentId));
      pushAll(messages, runGroupOf(framework, groups.get(task.group.number) ?? []));
    }
  }
  for (const { frameworkId, taskId } of told.kill) {
    const task = findTask(state, frameworkId, taskId);
    const policy = task?.agentId === agentId ? (task.kill?.policy ?? null) : null;
    messages.push({ kind: "kill", frameworkId, taskId, policy });
  }
  return messages.map((message): Effect => ({ to: "agent", agentId, message }));
}

/** Sent even if the list is empty, because the agent may have volumes that the cluster no longer knows. */
export function volumesOn(state: ClusterState, agentId: AgentId): readonly Effect[] {
  const { registeredAt, volumes = [], volumesAt: asOf = 0 } = agentOf(state, agentId);
  return toAgent(state, agentId, { kind: "volumes", agentId, registeredAt, asOf, volumes });
}

/** An agent without drain support would close the connection on this message. */
function drainOrder(state: ClusterState, agentId: AgentId, config: DrainConfig | null): readonly Effect[] {
  const { spec } = agentOf(state, agentId);
  return spec.drains === true ? toAgent(state, agentId, { kind: "drain", config }) : NO_EFFECTS;
}

function unreachableEffects(
  { agentId }: EventOf<"AgentUnreachable">,
  state: ClusterState,
): readonly Effect[] {
  const removed: Effect = { to: "operators", event: { kind: "agent-removed", agentId } };
  return [...failures(agentId, state), removed];
}

/** As recorded from Mesos, operators get no AGENT_REMOVED event for an agent that is marked gone. */
function removedEffects(event: AgentRemoved, state: ClusterState): readonly Effect[] {
  const { agentId, cause, connectionId } = event;
  if (cause === "expired") return NO_EFFECTS;
  const effects: Effect[] = [];
  if (connectionId !== undefined) {
    const message =
      cause === "maintenance" ? "Operator initiated 'Machine DOWN'" : "Agent has been marked gone";
    effects.push({ to: "connection", connectionId, message: { kind: "shutdown", message } });
  }
  pushAll(effects, failures(agentId, state));
  if (cause !== "gone") effects.push({ to: "operators", event: { kind: "agent-removed", agentId } });
  return effects;
}

/** Notifies every connected framework, whether or not it has tasks on the agent. */
function failures(agentId: AgentId, state: ClusterState): readonly Effect[] {
  const failure = { kind: "failure", agentId, executorId: null, waitStatus: null } as const;
  return [...state.frameworks.keys()].flatMap((frameworkId) => toFramework(state, frameworkId, failure));
}

function executorExitedEffects(event: ExecutorExited, state: ClusterState): readonly Effect[] {
  const { agentId, executorId, waitStatus } = event;
  return toFramework(state, event.frameworkId, { kind: "failure", agentId, executorId, waitStatus });
}

export function keepAgent(keep: Keeper, agentId: AgentId): void {
  const agent = keep.state.agents.get(agentId);
  if (agent !== undefined) keep.agent(agent);
  keep.absentAgents();
  keep.allocator.agent(agentId);
}

/** Call before the agent's executors release or reacquire their resources. */
function keepExecutors(keep: Keeper, agentId: AgentId): void {
  const agent = keep.state.agents.get(agentId);
  if (agent === undefined) return;
  for (const [framework, executor] of executorsOn(keep.state, agent)) keep.executor(framework, executor);
}

function keepAgentRemoved(keep: Keeper, agentId: AgentId): void {
  keep.agents();
  keepAgent(keep, agentId);
  if (!keep.state.agents.has(agentId)) return;
  keepHistory(keep, agentId, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
  keep.operations();
  keep.allocator.agentRemoved(agentId);
}

function keepHistory(keep: Keeper, agentId: AgentId, tasks: number, executors: number): void {
  const agent = keep.state.agents.get(agentId);
  if (agent === undefined) return;
  for (const [frameworkId, taskId] of firstPairs(agent.tasks, tasks)) {
    const framework = keep.state.frameworks.get(frameworkId);
    const task = findTask(keep.state, frameworkId, taskId);
    if (framework !== undefined && task !== undefined) keep.completed(framework, task);
  }
  for (const [frameworkId, executorId] of firstPairs(agent.executors, executors))
    keepExecutorRemoved(keep, frameworkId, agentId, executorId);
}

function keepExecutorRemoved(
  keep: Keeper,
  frameworkId: FrameworkId,
  agentId: AgentId,
  executorId: EventOf<"ExecutorExited">["executorId"],
): void {
  const framework = keep.state.frameworks.get(frameworkId);
  if (framework === undefined) return;
  const executor = findExecutor(framework, agentId, executorId);
  if (executor !== undefined) keep.executor(framework, executor);
  keep.executors(framework, keep.state.agents.get(agentId));
}

function correctionsText({ corrections }: AgentCorrections): string {
  const { run, kill, shutdownExecutors, shutdownFrameworks } = corrections;
  const counts: readonly (readonly [string, number])[] = [
    ["to run", run.length],
    ["to kill", kill.length],
    ["executors to shut down", shutdownExecutors.length],
    ["frameworks to shut down", shutdownFrameworks.length],
  ];
  const said = counts.filter(([, count]) => count > 0).map(([what, count]) => `${count} ${what}`);
  return said.length === 0 ? "" : `: ${said.join(", ")}`;
}

function drainText({ maxGraceNanos, markGone }: DrainConfig): string {
  const grace = maxGraceNanos === null ? "" : `, max grace period ${Number(maxGraceNanos) / 1e9} s`;
  return `${grace}${markGone ? ", then mark gone" : ""}`;
}

function placeOf({ hostname: host, port }: AgentSpec): string {
  return addressText({ host, port });
}
