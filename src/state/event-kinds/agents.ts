// Agent and executor events: registration, removal, deactivation and draining.

import { formatResources } from "../../allocator/index.ts";
import { formatAddress } from "../../kernel/address.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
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
  agentResumed,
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
import type { AgentSpec, ClusterState, Drain, DrainConfig } from "../model.ts";
import { lostHolderEffects, rbdEffects } from "../named-volumes/rbd/lists.ts";
import { firstPairs, pairsOf } from "../pairs.ts";
import { groupsOn } from "../task-groups.ts";
import type { EventKinds } from "./event-kind.ts";
import { NO_EFFECTS, toAgent, toFramework } from "./receivers.ts";
import { extensionEffects, toRunGroupMessages, toRunMessage } from "./tasks.ts";
import { timeText } from "./texts.ts";

export const AGENT_EVENTS = {
  AgentRegistered: {
    since: 1,
    evolve: agentRegistered,
    preserve: (cow, { agentId, spec }) => {
      cow.agents();
      cow.allocator.agents();
      cow.allocator.reserved(spec.resources);
      cow.allocator.agent(agentId);
    },
    effects: registeredEffects,
    text: (e) => `${e.agentId} ${agentAddress(e.spec)} ${formatResources(e.spec.resources)}`,
  },
  AgentReregistered: {
    since: 1,
    evolve: agentReregistered,
    preserve: (cow, event) => {
      for (const { frameworkId, executorId } of event.lostExecutors) {
        preserveExecutorRemoved(cow, frameworkId, event.agentId, executorId);
      }
      preserveAgent(cow, event.agentId);
      preserveExecutors(cow, event.agentId);
      if (event.attributesChanged === true) cow.allocator.filtersOnAgent(event.agentId);
      cow.allocator.agents();
      cow.allocator.reserved(event.spec.resources);
    },
    effects: reregisteredEffects,
    text: (e) => `${e.agentId} ${agentAddress(e.spec)}${correctionsText(e)}`,
  },
  AgentResumed: {
    since: 11,
    evolve: agentResumed,
    preserve: (cow, { agentId }) => {
      preserveAgent(cow, agentId);
      preserveExecutors(cow, agentId);
    },
    effects: (event, state) => [
      registeredMessage(event, state),
      ...volumesEffects(state, event.agentId),
      ...rbdEffects(state, event.agentId),
    ],
    text: (e) => e.agentId,
  },
  AgentDisconnected: {
    since: 1,
    evolve: agentDisconnected,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: (e) => `${e.agentId}, reconnect deadline ${timeText(e.deadline)}`,
    onWallClock: (event, toWall) => ({ ...event, deadline: toWall(event.deadline) }),
  },
  AgentUnreachable: {
    since: 1,
    evolve: agentUnreachable,
    preserve: (cow, { agentId }) => {
      preserveExecutors(cow, agentId);
      preserveAgent(cow, agentId);
    },
    effects: unreachableEffects,
    text: (e) => (e.isRateLimited === true ? `${e.agentId}, under the removal rate limit` : e.agentId),
    onWallClock: (event, toWall) => ({ ...event, expiry: toWall(event.expiry) }),
  },
  AgentRemoved: {
    since: 1,
    evolve: agentRemoved,
    preserve: (cow, { agentId }) => preserveAgentRemoved(cow, agentId),
    effects: removedEffects,
    text: (e) => `${e.agentId}: ${e.cause}`,
    subjects: ({ agentId }) => [agentId],
  },
  AgentCorrected: {
    since: 3,
    evolve: agentCorrected,
    preserve: (cow, { agentId, lostExecutors }) => {
      for (const { frameworkId, executorId } of lostExecutors)
        preserveExecutorRemoved(cow, frameworkId, agentId, executorId);
    },
    effects: (event, state) => corrections(state, event.agentId, event.corrections),
    text: (e) => `${e.agentId}${correctionsText(e)}`,
  },
  AgentHistoryForgotten: {
    since: 3,
    evolve: agentHistoryForgotten,
    preserve: (cow, { agentId, tasks, executors }) => preserveHistory(cow, agentId, tasks, executors),
    text: (e) => `${e.agentId}: ${e.tasks} tasks, ${e.executors} executors`,
  },
  AgentDeactivated: {
    since: 3,
    evolve: agentDeactivated,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: (e) => `${e.agentId}${e.isByAgent ? ", because it leaves" : ""}`,
    subjects: ({ agentId }) => [agentId],
  },
  AgentReactivated: {
    since: 3,
    evolve: agentReactivated,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    effects: ({ agentId }, state) => drainEffects(state, agentId, null),
    text: (e) => `${e.agentId}${e.cancelsDrain ? ", drain canceled" : ""}`,
    subjects: ({ agentId }) => [agentId],
  },
  AgentDrainStarted: {
    since: 3,
    evolve: agentDrainStarted,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    effects: ({ agentId, config }, state) => drainEffects(state, agentId, config),
    text: (e) => `${e.agentId}${drainText(e.config)}`,
    subjects: ({ agentId }) => [agentId],
  },
  AgentDrained: {
    since: 3,
    evolve: agentDrained,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: (e) => e.agentId,
  },
  ExecutorExited: {
    since: 1,
    evolve: executorExited,
    preserve: (cow, { frameworkId, agentId, executorId }) =>
      preserveExecutorRemoved(cow, frameworkId, agentId, executorId),
    effects: executorExitedEffects,
    text: (e) => `${e.executorId} of ${e.frameworkId} on ${e.agentId}, wait status ${e.waitStatus}`,
  },
} satisfies Partial<EventKinds>;

function registeredEffects(event: EventOf<"AgentRegistered">, state: ClusterState): readonly Effect[] {
  const { agentId } = event;
  const added: Effect = { to: "operators", event: { kind: "agent-added", agentId } };
  return [
    registeredMessage(event, state),
    added,
    ...rbdEffects(state, agentId),
    ...corrections(state, agentId, event.corrections),
  ];
}

/** Includes the drain on every registration, because the agent may have missed it. */
function registeredMessage(
  { connectionId, agentId }: Omit<EventOf<"AgentResumed">, "kind">,
  state: ClusterState,
): Effect {
  const drain = agentOf(state, agentId).deactivation?.drain ?? null;
  const drainField = drain === null ? {} : { drain: configOf(drain) };
  return { to: "connection", connectionId, message: { kind: "registered", agentId, ...drainField } };
}

function configOf({ state: _state, since: _since, ...config }: Drain): DrainConfig {
  return config;
}

function reregisteredEffects(event: AgentReregistered, state: ClusterState): readonly Effect[] {
  const { agentId, replacedConnectionId } = event;
  const effects: Effect[] = [];
  if (replacedConnectionId !== null) {
    effects.push({ to: "connection", connectionId: replacedConnectionId, message: { kind: "replaced" } });
  }
  effects.push(registeredMessage(event, state));
  if (event.wasUnreachable) effects.push({ to: "operators", event: { kind: "agent-added", agentId } });
  // The agent retains the unlisted volumes that are newer than the backup.
  const volumes = volumesEffects(state, agentId, agentOf(state, agentId).inventory?.volumesAt);
  pushAll(effects, [
    ...volumes,
    ...rbdEffects(state, agentId),
    ...corrections(state, agentId, event.corrections),
  ]);
  for (const [frameworkId, taskId] of pairsOf(agentOf(state, agentId).tasks))
    pushAll(effects, extensionEffects(state, findTask(state, frameworkId, taskId)));
  return effects;
}

function corrections(state: ClusterState, agentId: AgentId, required: Corrections): readonly Effect[] {
  const messages: AgentMessage[] = [];
  for (const frameworkId of required.shutdownFrameworks)
    messages.push({ kind: "shutdown-framework", frameworkId });
  for (const executor of required.shutdownExecutors)
    messages.push({ kind: "shutdown-executor", ...executor });
  let groups: ReturnType<typeof groupsOn> | null = null;
  for (const { frameworkId, taskId } of required.run) {
    const task = findTask(state, frameworkId, taskId);
    if (task === undefined) continue;
    const framework = frameworkOf(state, frameworkId);
    if (task.group === undefined) messages.push(toRunMessage(framework, task));
    else {
      groups ??= groupsOn(state, agentOf(state, agentId));
      pushAll(messages, toRunGroupMessages(framework, groups.get(task.group.number) ?? []));
    }
  }
  for (const { frameworkId, taskId } of required.kill) {
    const task = findTask(state, frameworkId, taskId);
    const policy = task?.agentId === agentId ? (task.kill?.policy ?? null) : null;
    messages.push({ kind: "kill", frameworkId, taskId, policy });
  }
  return messages.map((message): Effect => ({ to: "agent", agentId, message }));
}

/** Sent even if the list is empty, because the agent may have volumes that the cluster no longer knows. */
export function volumesEffects(state: ClusterState, agentId: AgentId, asOf?: number): readonly Effect[] {
  const { registeredAt, volumes = [], volumesAt = 0, conversions } = agentOf(state, agentId);
  const list = { agentId, registeredAt, asOf: asOf ?? volumesAt, volumes };
  return toAgent(state, agentId, {
    kind: "volumes",
    ...list,
    ...(conversions && { converted: conversions.to }),
  });
}

function drainEffects(state: ClusterState, agentId: AgentId, config: DrainConfig | null): readonly Effect[] {
  return toAgent(state, agentId, { kind: "drain", config });
}

function unreachableEffects(
  { agentId }: EventOf<"AgentUnreachable">,
  state: ClusterState,
): readonly Effect[] {
  const removed: Effect = { to: "operators", event: { kind: "agent-removed", agentId } };
  return [...agentFailureEffects(agentId, state), removed, ...lostHolderEffects(state, agentId)];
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
  pushAll(effects, agentFailureEffects(agentId, state));
  if (cause !== "gone") effects.push({ to: "operators", event: { kind: "agent-removed", agentId } });
  return effects;
}

/** Notifies every connected framework, whether or not it has tasks on the agent. */
function agentFailureEffects(agentId: AgentId, state: ClusterState): readonly Effect[] {
  const failure = { kind: "failure", agentId, executorId: null, waitStatus: null } as const;
  return [...state.frameworks.keys()].flatMap((frameworkId) => toFramework(state, frameworkId, failure));
}

function executorExitedEffects(event: ExecutorExited, state: ClusterState): readonly Effect[] {
  const { agentId, executorId, waitStatus } = event;
  return toFramework(state, event.frameworkId, { kind: "failure", agentId, executorId, waitStatus });
}

export function preserveAgent(cow: CopyOnWrite, agentId: AgentId): void {
  const agent = cow.state.agents.get(agentId);
  if (agent !== undefined) cow.agent(agent);
  cow.absentAgents();
  cow.allocator.agent(agentId);
}

/** Call before the agent's executors release or reacquire their resources. */
function preserveExecutors(cow: CopyOnWrite, agentId: AgentId): void {
  const agent = cow.state.agents.get(agentId);
  if (agent === undefined) return;
  for (const [framework, executor] of executorsOn(cow.state, agent)) cow.executor(framework, executor);
}

function preserveAgentRemoved(cow: CopyOnWrite, agentId: AgentId): void {
  cow.agents();
  cow.network();
  if (cow.state.pools !== undefined) cow.certificates();
  preserveAgent(cow, agentId);
  if (!cow.state.agents.has(agentId)) return;
  preserveHistory(cow, agentId, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
  cow.operations();
  cow.allocator.agentRemoved(agentId);
}

function preserveHistory(cow: CopyOnWrite, agentId: AgentId, tasks: number, executors: number): void {
  const agent = cow.state.agents.get(agentId);
  if (agent === undefined) return;
  for (const [frameworkId, taskId] of firstPairs(agent.tasks, tasks)) {
    const framework = cow.state.frameworks.get(frameworkId);
    const task = findTask(cow.state, frameworkId, taskId);
    if (framework !== undefined && task !== undefined) cow.completed(framework, task);
  }
  for (const [frameworkId, executorId] of firstPairs(agent.executors, executors))
    preserveExecutorRemoved(cow, frameworkId, agentId, executorId);
}

function preserveExecutorRemoved(
  cow: CopyOnWrite,
  frameworkId: FrameworkId,
  agentId: AgentId,
  executorId: EventOf<"ExecutorExited">["executorId"],
): void {
  const framework = cow.state.frameworks.get(frameworkId);
  if (framework === undefined) return;
  const executor = findExecutor(framework, agentId, executorId);
  if (executor !== undefined) cow.executor(framework, executor);
  cow.executors(framework, cow.state.agents.get(agentId));
}

function correctionsText({ corrections }: AgentCorrections): string {
  const { run, kill, shutdownExecutors, shutdownFrameworks } = corrections;
  const counts: readonly (readonly [string, number])[] = [
    ["to run", run.length],
    ["to kill", kill.length],
    ["executors to shut down", shutdownExecutors.length],
    ["frameworks to shut down", shutdownFrameworks.length],
  ];
  const parts = counts.filter(([, count]) => count > 0).map(([label, count]) => `${count} ${label}`);
  return parts.length === 0 ? "" : `: ${parts.join(", ")}`;
}

export function drainText({ maxGraceNanos, markGone, waits, isForced, isLeave }: DrainConfig): string {
  const grace = maxGraceNanos === null ? "" : `, max grace period ${Number(maxGraceNanos) / 1e9} s`;
  const mode = waits ? ", waiting for replacements" : isForced ? ", forced" : "";
  return `${isLeave ? ", at its own request" : ""}${mode}${grace}${markGone ? ", then mark gone" : ""}`;
}

function agentAddress({ hostname: host, port }: AgentSpec): string {
  return formatAddress({ host, port });
}
