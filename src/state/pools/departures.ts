// Forgets the agents of pools that have vanished without data, and what the agents of any pool leave behind.

import { POOL_MACHINE_ATTRIBUTE } from "../../kernel/agents/pools.ts";
import type { AgentId, Millis, WallMillis } from "../../kernel/ids.ts";
import { agentsWithContainerFiles } from "../built-in/objects.ts";
import { planAgentRemoval } from "../decide/agents/removal.ts";
import { mayWriteData, retainsAgent } from "../decide/retention.ts";
import type { Event } from "../events.ts";
import { TASKS_AT_ONCE_MAX, UNREACHABLE_AGENT_MS_MAX } from "../limits.ts";
import { isConnected } from "../lookups.ts";
import type { Agent, ClusterState } from "../model.ts";
import { toWallTime } from "../wall-time.ts";
import { putPool } from "./events.ts";
import { CONNECTED_WITNESS_MS, GONE_MEMBER_MS, VANISHED_AFTER_RESTORE_MS, VANISHED_MS } from "./limits.ts";
import { isEphemeral, poolOf } from "./queries.ts";
import type { Pool } from "./types.ts";

/** Whether the agent's absence needs no operator. One that may still write data stays, and is a problem. */
export function mayVanish(state: ClusterState, agent: Agent): boolean {
  return isEphemeral(state, agent) && !mayWriteData(state, agent);
}

/** The cluster time from which an absent agent of an ephemeral pool may be forgotten, or infinity. */
export function vanishesAt(state: ClusterState, id: AgentId): number {
  const agent = state.agents.get(id);
  return agent !== undefined && mayVanish(state, agent) ? forgetsAt(state, agent) : Number.POSITIVE_INFINITY;
}

/** The same, also for the agent of an ordered machine of a permanent pool. */
export function forgetsAt(state: ClusterState, agent: Agent): number {
  const isReplaceable = POOL_MACHINE_ATTRIBUTE in agent.spec.attributes || isEphemeral(state, agent);
  if (agent.connection.kind !== "unreachable" || !isReplaceable || obstacleToForgetting(state, agent))
    return Number.POSITIVE_INFINITY;
  const unreachableAt = (state.absentAgents.get(agent.id) ?? 0) - UNREACHABLE_AGENT_MS_MAX;
  // After a restore, an operator may need hours to point the agents at the new masters.
  return unreachableAt + (agent.inventory === undefined ? VANISHED_MS : VANISHED_AFTER_RESTORE_MS);
}

/** What the machine of a pool's unreachable agent may hold, so that only an operator may give it up. */
export function obstacleToForgetting(state: ClusterState, agent: Agent): string | undefined {
  const pool = poolOf(state, agent.spec);
  if (pool === undefined || mayVanish(state, agent)) return undefined;
  const data = dataOn(state, agent) ?? lastingDataOn(state, pool, agent.id);
  if (data !== undefined) return data;
  if (retainsAgent(state, agent.id)) return "a task that writes data";
  return mayHoldLastCopy(state, agent) ? "the last copy of an image or upload" : undefined;
}

/** The data of which the agent's record knows. A Ceph volume may have cached writes, which an ephemeral pool may lose. */
export function dataOn(state: ClusterState, agent: Agent): string | undefined {
  const { volumes = [], rbdVolumes = [], inventory } = agent;
  if (volumes.length > 0) return "a volume";
  if (isEphemeral(state, agent)) return undefined;
  if (rbdVolumes.length > 0) return "writes to a Ceph volume";
  return inventory && "data that the restored log lacks";
}

/** The data whose records outlast that of its agent. */
export function lastingDataOn(state: ClusterState, { settings }: Pool, id: AgentId): string | undefined {
  if (state.namedVolumes.values().some(({ agentId, rbd }) => agentId === id && rbd === undefined))
    return "a volume";
  const hasFiles = settings.isEphemeral !== true && agentsWithContainerFiles(state).has(id);
  return hasFiles ? "the files of a container" : undefined;
}

/** The log does not have the holders of an image. Each has a second one, if another permanent agent was there to take a copy. */
function mayHoldLastCopy(state: ClusterState, agent: Agent): boolean {
  if (state.images.size === 0 || agent.connection.kind === "connected") return false;
  const { since } = agent.connection;
  const others = [...state.agents.values()].filter((each) => each !== agent && !isEphemeral(state, each));
  return !others.every(isConnected) || !others.some(({ registeredAt }) => registeredAt < since - VANISHED_MS);
}

/** Returns an agent that is to be forgotten now. */
export function findVanished(state: ClusterState, now: Millis): Agent | undefined {
  if (state.pools === undefined) return undefined;
  const id = state.absentAgents.keys().find((each) => now >= vanishesAt(state, each));
  return id !== undefined && hasWitness(state, now) ? state.agents.get(id) : undefined;
}

/** Unless some agent has been connected for a while, the masters may be the ones that are, or just were, cut off. */
export function hasWitness(state: ClusterState, now: Millis): boolean {
  const wall = toWallTime(state, now);
  for (const { connection, reregisteredAt, registeredAt } of state.agents.values()) {
    const connectedMs = Math.abs(wall - (reregisteredAt ?? registeredAt));
    if (connection.kind === "connected" && connectedMs >= CONNECTED_WITNESS_MS) return true;
  }
  return false;
}

/** Unlike an agent that is marked gone, it may register again. It may take several entries. */
export function forgetEvents(state: ClusterState, agent: Agent, wall: WallMillis): readonly Event[] {
  const message = `Agent ${agent.spec.hostname} of a pool has vanished`;
  return planAgentRemoval(state, agent, { cause: "expired", message }, null, TASKS_AT_ONCE_MAX, wall).events;
}

/**
 * A pool goes through thousands of machines, so none may leave a lasting record.
 * @param agent has just been removed
 */
export function memberRemoved(state: ClusterState, agent: Agent, wall: WallMillis): void {
  const pool = poolOf(state, agent.spec);
  if (pool === undefined) return;
  // The sizing counts the time of the machines that it has ordered.
  if (!(POOL_MACHINE_ATTRIBUTE in agent.spec.attributes))
    putPool(state, { ...pool, pastMachineMs: pool.pastMachineMs + Math.max(0, wall - agent.registeredAt) });
  const { goneAgents, certificates, agents } = state;
  if (!agents.values().some(({ holder }) => holder === agent.holder))
    for (const [id, { name }] of certificates) if (name === agent.holder) certificates.delete(id);
  // The record of an agent with volumes keeps their stale data out of the cluster.
  const gone = goneAgents.get(agent.id);
  if (gone !== undefined && (agent.volumes?.length ?? 0) === 0)
    goneAgents.set(agent.id, { ...gone, until: state.time + GONE_MEMBER_MS });
  for (const [id, { until = Number.POSITIVE_INFINITY }] of goneAgents)
    if (until <= state.time) goneAgents.delete(id);
}
