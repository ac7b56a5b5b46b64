// Operator calls that deactivate, reactivate or drain an agent, or mark it gone. Error messages follow Mesos.

import { isPreparing } from "../../../kernel/agents/drain-run.ts";
import type { AgentId, WallMillis } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { drainVerdict } from "../../budgets/drains.ts";
import { shortfallText } from "../../budgets/planned-stops.ts";
import type { CommandOf, Context, MarkAgentGone } from "../../commands.ts";
import type { Event } from "../../events.ts";
import { TASKS_AT_ONCE_MAX } from "../../limits.ts";
import { agentOf } from "../../lookups.ts";
import { findMaintenance, machineText } from "../../machines.ts";
import type { Agent, ClusterState, DrainConfig } from "../../model.ts";
import { findNamedVolume } from "../../named-volumes/model.ts";
import { decideCancel } from "../../named-volumes/moves/decide.ts";
import { accepted, type Decision, dropped, partiallyAccepted, rejected } from "../decision.ts";
import { disconnectionEvents, planAgentRemoval, type RemovalNotice, rescissionEvents } from "./removal.ts";

const GONE: RemovalNotice = { cause: "gone", message: "Agent has been marked gone" };

/** Also succeeds for an agent that is disconnected or already deactivated. An agent that has left then stays deactivated. */
export function decideDeactivate(state: ClusterState, agentId: AgentId): Decision {
  const agent = state.agents.get(agentId);
  if (agent === undefined) return rejected("agent-unknown", "Unknown agent");
  if (agent.deactivation !== undefined && agent.deactivation.isByAgent !== true) return dropped();
  return accepted([
    ...rescissionEvents(state, agent, "agent-deactivated"),
    { kind: "AgentDeactivated", agentId },
  ]);
}

export function decideReactivate(
  state: ClusterState,
  { agentId, cancelsDrain }: CommandOf<"reactivate-agent">,
): Decision {
  const { deactivation, drainRun } = state.agents.get(agentId) ?? {};
  if (deactivation === undefined) return rejected("agent-state-conflict", "Agent is not deactivated");
  const isDraining = deactivation.drain?.state === "draining";
  if (isDraining && cancelsDrain !== true) {
    return rejected("agent-state-conflict", "Agent is still in the DRAINING state");
  }
  const run = drainRun !== undefined && isPreparing(drainRun) ? drainRun : undefined;
  const isRecorded = isDraining || run !== undefined;
  return accepted([
    ...cancelMoveEvents(state, run),
    { kind: "AgentReactivated", agentId, ...(isRecorded && { cancelsDrain: true }) },
  ]);
}

/** The drain's own move would still stop its tasks. One that has switched continues. */
export function cancelMoveEvents(state: ClusterState, run: Agent["drainRun"]): readonly Event[] {
  if (run?.moveId === undefined) return [];
  const volume = run.moves
    .at(-1)
    ?.volumes.find((each) => findNamedVolume(state, each)?.move?.id === run.moveId);
  if (volume === undefined) return [];
  const decision = decideCancel(state, volume);
  return decision.kind === "rejected" ? [] : decision.events;
}

/**
 * A repeated call replaces the previous drain, even a finished one. An unreachable agent's capabilities are not
 * checked; it receives the drain when it reregisters.
 */
export function decideDrain(
  state: ClusterState,
  { agentId, config, ignoresSchedule }: CommandOf<"drain-agent">,
  { wall }: Context,
): Decision {
  const agent = state.agents.get(agentId);
  if (agent === undefined) return rejected("agent-unknown", "Unknown agent");
  const error = validateDrain(state, agent, ignoresSchedule === true);
  if (error !== null) return rejected("agent-state-conflict", error);
  const verdict = drainVerdict(state, agent, config);
  if (verdict.kind !== "stop-all")
    return rejected(
      "operation-conflict",
      `The drain would disrupt ${shortfallText(verdict.shortfall)}. Use tepui agents drain, which waits, or set max_grace_period`,
    );
  return accepted([
    ...rescissionEvents(state, agent, "agent-deactivated"),
    { kind: "AgentDrainStarted", agentId, config },
    ...(!awaitsCopies(state, agent) && isDrained(state, agent)
      ? finishDrain(state, agent, config, wall)
      : []),
  ]);
}

function validateDrain(
  state: ClusterState,
  { id, spec, connection }: Agent,
  ignoresSchedule: boolean,
): string | null {
  if (connection.kind === "unreachable") return null;
  const machine = findMaintenance(state, spec);
  if (machine !== undefined && !ignoresSchedule) {
    return `Agent ${id} is part of a maintenance schedule under Machine ${machineText(machine.id)}`;
  }
  return null;
}

/**
 * Returns the events for drains that have finished. An unreachable agent never counts as drained, because it may have
 * unknown tasks.
 */
export function drainedEvents(state: ClusterState, wall: WallMillis, maxEvents: number): readonly Event[] {
  const events: Event[] = [];
  for (const agentId of state.draining.keys())
    if (events.length < maxEvents && !awaitsCopies(state, agentOf(state, agentId)))
      pushAll(events, drainEnd(state, agentId, wall));
  return events;
}

export function drainEnd(state: ClusterState, agentId: AgentId, wall: WallMillis): readonly Event[] {
  const agent = state.agents.get(agentId);
  const drain = agent?.deactivation?.drain;
  if (agent === undefined || drain?.state !== "draining" || !isDrained(state, agent)) return [];
  return finishDrain(state, agent, drain, wall);
}

/**
 * Only `finish-drain` ends the drain of an agent that may have a last copy: of an image or upload, whose holders the log does
 * not have, or of the cached writes to a Ceph volume.
 */
function awaitsCopies({ images }: ClusterState, { rbdVolumes }: Agent): boolean {
  return images.size > 0 || rbdVolumes !== undefined;
}

export function agentsAwaitingCopies(state: ClusterState): readonly Agent[] {
  return [...state.draining.keys()]
    .map((id) => agentOf(state, id))
    .filter((agent) => awaitsCopies(state, agent));
}

/** The agent's offers have already been rescinded. */
function finishDrain(
  state: ClusterState,
  agent: Agent,
  { markGone }: DrainConfig,
  wall: WallMillis,
): readonly Event[] {
  if (!markGone) return [{ kind: "AgentDrained", agentId: agent.id }];
  const { events } = planAgentRemoval(state, agent, GONE, connectionIdOf(agent), 0, wall);
  return events.filter(({ kind }) => kind !== "OffersRescinded" && kind !== "InverseOffersRescinded");
}

export function hasDrained(state: ClusterState): boolean {
  for (const agentId of state.draining.keys()) {
    const agent = state.agents.get(agentId);
    if (agent !== undefined && !awaitsCopies(state, agent) && isDrained(state, agent)) return true;
  }
  return false;
}

/** An agent is drained when it has no tasks and no unacknowledged operations. */
export function isDrained({ operations }: ClusterState, { id, tasks, connection }: Agent): boolean {
  if (tasks.size > 0 || connection.kind === "unreachable") return false;
  for (const { agentId } of operations.values()) if (agentId === id) return false;
  return true;
}

/** Sends status updates for all of the agent's tasks, including unreachable ones, and shuts it down for good. */
export function decideMarkGone(state: ClusterState, command: MarkAgentGone, context: Context): Decision {
  const { agentId, begun } = command;
  if (state.goneAgents.get(agentId)?.cause === "gone") return dropped();
  const agent = state.agents.get(agentId);
  if (agent === undefined) return rejected("agent-not-found", `Agent '${agentId}' not found`);
  const connectionId = begun === undefined ? connectionIdOf(agent) : begun.connectionId;
  const { events, isComplete } = planAgentRemoval(
    state,
    agent,
    GONE,
    connectionId,
    TASKS_AT_ONCE_MAX,
    context.wall,
  );
  if (isComplete) return accepted(events);
  const disconnection = disconnectionEvents(state, agent, connectionId ?? "", "agent-removed", context);
  return partiallyAccepted([...disconnection, ...events], { ...command, begun: { connectionId } });
}

/** Returns null if the agent is not connected. */
export function connectionIdOf(agent: Agent): string | null {
  return agent.connection.kind === "connected" ? agent.connection.connectionId : null;
}
