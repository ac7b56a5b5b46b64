// Decides which volumes move together, and where to.

import { agentName } from "../../../kernel/agents/name.ts";
import type { AgentId, Millis } from "../../../kernel/ids.ts";
import { isMaintenanceNear } from "../../../placement/feasible.ts";
import { Fit } from "../../admission/fit.ts";
import { listRefusals, quotaMessage, type Refusals, refusalMessage } from "../../admission/refusals.ts";
import { VolumeSpread } from "../../admission/spread.ts";
import { tasksOfUsers } from "../../admission/tasks.ts";
import { agentOf, nameOfAgent } from "../../lookups.ts";
import type { Agent, ClusterState, Task } from "../../model.ts";
import { closureOf, maintenanceOf } from "../../placement/sites.ts";
import { AWAITS_AGENTS, isRestoring } from "../../restore/model.ts";
import { checkVolumeCount } from "../agent-share.ts";
import { freeDiskMb } from "../disk.ts";
import { OWNER_MOVES_PER_AGENT_MAX } from "../limits.ts";
import {
  beingRestoredText,
  findNamedVolume,
  isBeingRestored,
  isLeaving,
  liveUsers,
  volumeStatus,
} from "../model.ts";
import { checkRbdSupport } from "../rbd/decide.ts";
import { isRbd, rbdVolumesOn } from "../rbd/model.ts";
import type { NamedVolume, VolumeUser } from "../types.ts";
import { checkMoveSupport } from "./model.ts";

const STOP_FIRST = "To move the volume anyway, stop the task first";

export interface MovePlan {
  readonly volumes: readonly NamedVolume[];
  readonly target: Agent;
  /** The tasks that the move stops. */
  readonly tasks: readonly Task[];
}

/**
 * @param agentId null selects an agent that has room for the volumes, and on which their tasks can run
 * @param refusals the agents that have failed their own check
 */
export function planMove(
  state: ClusterState,
  wall: Millis,
  volume: NamedVolume,
  agentId: AgentId | null,
  refusals: Refusals = new Map(),
): MovePlan | string {
  if (isRestoring(state)) return `${AWAITS_AGENTS}: try again shortly`;
  const status = volumeStatus(state, volume);
  const source = state.agents.get(volume.agentId);
  if (status.status === "lost" || (status.status !== "available" && source?.connection.kind !== "connected"))
    return status.reason;
  const volumes = withCompanions(state, volume);
  if (source?.connection.kind !== "connected" && !volumes.every(isRbd))
    return `Volume "${volume.name}" is used together with a local volume on agent ${nameOfAgent(state, volume)}, which is not connected`;
  const restored = volumes.find(isBeingRestored);
  if (restored !== undefined) return beingRestoredText(restored);
  const busy = volumes.find(({ move }) => move !== undefined);
  if (busy !== undefined)
    return `Volume "${busy.name}" is already moving. Wait for that, or run \`tepui volume move ${busy.name} --cancel\``;
  if (isLeaving(state, volume)) return `Volume "${volume.name}" is already moving. Wait for that`;
  const error = volumes.every(isRbd) ? null : checkAgent(agentOf(state, volume.agentId), volume.owner);
  if (error !== null) return error;
  const tasks = liveTasksOf(state, volumes);
  const fit = new Fit(state, wall, { tasks, replaced: tasks, volumesMb: sizeMbOf(volumes) });
  const overQuota = fit.checkQuota();
  if (overQuota !== null) return `${quotaMessage(overQuota)}. ${STOP_FIRST}`;
  if (agentId === null) return selectTarget(state, wall, volume, volumes, refusals);
  const target = state.agents.get(agentId);
  if (target === undefined) return `Agent ${agentId} is not connected`;
  const refusal = checkTarget(state, target, volume.owner, volumes) ?? refusals.get(agentId);
  if (refusal !== undefined) return refusal;
  const unsuitable = refusalMessage(target, fit.check(target));
  return unsuitable === null ? { volumes, target, tasks } : `${unsuitable}. ${STOP_FIRST}`;
}

/** Whether tasks wait for a stalled Ceph volume, and no local volume keeps them on its agent. */
export function needsFailover(state: ClusterState, volume: NamedVolume): boolean {
  return (
    volume.rbd?.isStalled === true &&
    state.agents.get(volume.agentId)?.connection.kind === "connected" &&
    liveUsers(state, volume).length > 0 &&
    withCompanions(state, volume).every(isRbd)
  );
}

/** Whether the tasks can start on the target only after the source has been drained. */
export function needsDrain(
  state: ClusterState,
  { agentId }: NamedVolume,
  { tasks, target }: MovePlan,
): boolean {
  const source = state.agents.get(agentId);
  return source !== undefined && new VolumeSpread(state, tasks).isSkewedBy(source, target);
}

/** A task runs only where all its volumes are, so those that it mounted last stay together. Local ones come first. */
export function withCompanions(state: ClusterState, volume: NamedVolume): readonly NamedVolume[] {
  // A drain asks this for each of an agent's volumes, which can be a thousand.
  if (volume.users.length === 0) return [volume];
  const keysOf = ({ frameworkId, taskId }: VolumeUser) => `${frameworkId} ${taskId}`;
  const neighbors = (state.agents.get(volume.agentId)?.volumes ?? [])
    .flatMap(({ named }) => (named && findNamedVolume(state, named)) ?? [])
    .concat(rbdVolumesOn(state, volume.agentId));
  const group = new Map([[volume.id, volume]]);
  for (const member of group.values()) {
    const users = new Set(member.users.map(keysOf));
    for (const other of neighbors)
      if (other.users.some((user) => users.has(keysOf(user)))) group.set(other.id, other);
  }
  return [...group.values()].sort((a, b) => Number(isRbd(a)) - Number(isRbd(b)));
}

/** On the agent's disk. */
export function sizeMbOf(volumes: readonly NamedVolume[]): number {
  return volumes.reduce((all, { sizeMb, rbd }) => all + (rbd ? 0 : sizeMb), 0);
}

function checkAgent(agent: Agent, owner: string): string | null {
  const moves = new Set(agent.volumes?.flatMap(({ move }) => (move?.owner === owner ? move.id : [])));
  return moves.size < OWNER_MOVES_PER_AGENT_MAX
    ? checkMoveSupport(agent)
    : `Agent ${agentName(agent.spec)} already takes part in ${moves.size} moves of this owner's volumes (OWNER_MOVES_PER_AGENT_MAX)`;
}

function checkTarget(
  state: ClusterState,
  agent: Agent,
  owner: string,
  volumes: readonly NamedVolume[],
): string | null {
  const name = agentName(agent.spec);
  const inactive = refusalMessage(agent, closureOf(state, agent));
  if (inactive !== null) return inactive;
  const local = volumes.filter(({ rbd }) => rbd === undefined);
  const unsupported = local.length < volumes.length ? checkRbdSupport(state, agent) : null;
  if (unsupported !== null || local.length === 0) return unsupported;
  const neededMb = sizeMbOf(volumes);
  const freeMb = freeDiskMb(state, agent);
  if (freeMb < neededMb)
    return `The move needs ${neededMb} MB of disk, but agent ${name} has ${freeMb} MB free`;
  return checkAgent(agent, owner) ?? checkVolumeCount(state, agent, owner, local.length);
}

/** Tasks that have ended may start again, so their constraints count too, unless no agent suits all tasks. */
function selectTarget(
  state: ClusterState,
  wall: Millis,
  volume: NamedVolume,
  volumes: readonly NamedVolume[],
  refusals: Refusals,
): MovePlan | string {
  const all = tasksOfUsers(
    state,
    volumes.flatMap(({ users }) => users),
  );
  const live = liveTasksOf(state, volumes);
  const plan = selectTargetFor(state, wall, volume, volumes, all, refusals);
  const mayRelax = typeof plan === "string" && live.length > 0 && live.length < all.length;
  return mayRelax ? selectTargetFor(state, wall, volume, volumes, live, refusals) : plan;
}

function selectTargetFor(
  state: ClusterState,
  wall: Millis,
  { name, owner, agentId }: NamedVolume,
  volumes: readonly NamedVolume[],
  constraining: readonly Task[],
  refusals: Refusals,
): MovePlan | string {
  const tasks = liveTasksOf(state, volumes);
  const fit = new Fit(state, wall, { tasks, replaced: tasks, volumesMb: sizeMbOf(volumes) });
  const placement = new Fit(state, wall, { tasks: constraining });
  const others = [...state.agents.values()].filter(({ id }) => id !== agentId && !refusals.has(id));
  // The spread of volumes comes first, because a skew can keep the tasks from starting.
  const agents = placement
    .rank(others.toSorted((a, b) => freeDiskMb(state, b) - freeDiskMb(state, a)))
    .map((agent) => ({ agent, peers: placement.spread.peersOn(agent) }))
    .sort((a, b) => a.peers - b.peers);
  const target = placement.findTarget(
    agents.map(({ agent }) => agent),
    (agent) =>
      checkTarget(state, agent, owner, volumes) ??
      checkMaintenance(state, agent, wall) ??
      refusalMessage(agent, fit.checkRoom(agent)),
  );
  if (typeof target === "object") return { volumes, target, tasks };
  return `No agent can take volume "${name}". ${listRefusals(refusals, target) ?? "The cluster has no other agent"}`;
}

export function liveTasksOf(state: ClusterState, volumes: readonly NamedVolume[]): readonly Task[] {
  return tasksOfUsers(
    state,
    volumes.flatMap((volume) => liveUsers(state, volume)),
  );
}

function checkMaintenance(state: ClusterState, agent: Agent, wall: Millis): string | null {
  return isMaintenanceNear(maintenanceOf(state, agent), wall)
    ? `Agent ${agentName(agent.spec)} is scheduled for maintenance`
    : null;
}
