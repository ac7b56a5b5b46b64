// Decides which volumes move together, and where to.

import { add, availableOn, contains, type Resources, sum } from "../../../allocator/index.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { agentTotal } from "../../agent-resources.ts";
import { agentOf, findTask } from "../../lookups.ts";
import { findMaintenance } from "../../machines.ts";
import type { Agent, ClusterState } from "../../model.ts";
import { isWhitelisted } from "../../preemption/placement.ts";
import { AWAITS_AGENTS, isRestoring } from "../../restore/model.ts";
import { checkVolumeLimits, freeDiskMb } from "../disk.ts";
import { OWNER_MOVES_PER_AGENT_MAX } from "../limits.ts";
import { beingRestoredText, findNamedVolume, isBeingRestored, liveUsers, volumeStatus } from "../model.ts";
import type { NamedVolume, VolumeUser } from "../types.ts";
import { UserPlacement } from "../user-placement.ts";
import { checkMoveSupport } from "./model.ts";

export interface MovePlan {
  readonly volumes: readonly NamedVolume[];
  readonly target: Agent;
}

/** @param agentId null selects an agent that has room for the volumes, and on which their tasks can run */
export function planMove(
  state: ClusterState,
  volume: NamedVolume,
  agentId: AgentId | null,
): MovePlan | string {
  if (isRestoring(state)) return `${AWAITS_AGENTS}: try again shortly`;
  const status = volumeStatus(state, volume);
  const source = state.agents.get(volume.agentId);
  if (status.status === "lost" || (status.status !== "available" && source?.connection.kind !== "connected"))
    return status.reason;
  const volumes = withCompanions(state, volume);
  const restored = volumes.find(isBeingRestored);
  if (restored !== undefined) return beingRestoredText(restored);
  const busy = volumes.find(({ move }) => move !== undefined);
  if (busy !== undefined)
    return `Volume "${busy.name}" is already moving. Wait for that, or run \`tepui volume move ${busy.name} --cancel\``;
  const error = checkAgent(agentOf(state, volume.agentId), volume.owner);
  if (error !== null) return error;
  if (agentId === null) return selectTarget(state, volume, volumes);
  const target = state.agents.get(agentId);
  if (target === undefined) return `Agent ${agentId} is not connected`;
  const unsuitable = new UserPlacement(state, allLiveUsers(state, volumes)).check(target);
  if (unsuitable !== null) return `${unsuitable}. To move the volume anyway, stop the task first`;
  return checkTarget(state, target, volume.owner, volumes) ?? { volumes, target };
}

/** A task runs only where all its volumes are, so those that it mounted last stay together. */
export function withCompanions(state: ClusterState, volume: NamedVolume): readonly NamedVolume[] {
  const keysOf = ({ frameworkId, taskId }: VolumeUser) => `${frameworkId} ${taskId}`;
  const neighbors = (state.agents.get(volume.agentId)?.volumes ?? []).flatMap(
    ({ named }) => (named && findNamedVolume(state, named)) ?? [],
  );
  const group = new Map([[volume.id, volume]]);
  for (const member of group.values()) {
    const users = new Set(member.users.map(keysOf));
    for (const other of neighbors)
      if (other.users.some((user) => users.has(keysOf(user)))) group.set(other.id, other);
  }
  return [...group.values()];
}

export function sizeMbOf(volumes: readonly NamedVolume[]): number {
  return volumes.reduce((all, { sizeMb }) => all + sizeMb, 0);
}

function checkAgent(agent: Agent, owner: string): string | null {
  const moves = new Set(agent.volumes?.flatMap(({ move }) => (move?.owner === owner ? move.id : [])));
  return moves.size < OWNER_MOVES_PER_AGENT_MAX
    ? checkMoveSupport(agent)
    : `Agent ${agent.spec.hostname} already takes part in ${moves.size} moves of this owner's volumes (OWNER_MOVES_PER_AGENT_MAX)`;
}

function checkTarget(
  state: ClusterState,
  agent: Agent,
  owner: string,
  volumes: readonly NamedVolume[],
): string | null {
  const { hostname } = agent.spec;
  if (agent.connection.kind !== "connected") return `Agent ${hostname} is not connected`;
  if (agent.deactivation !== undefined || !isWhitelisted(state, agent.id))
    return `Agent ${hostname} is deactivated, drained or not on the whitelist`;
  const [neededMb, freeMb] = [sizeMbOf(volumes), freeDiskMb(state, agent)];
  if (freeMb < neededMb)
    return `The move needs ${neededMb} MB of disk, but agent ${hostname} has ${freeMb} MB free`;
  return checkAgent(agent, owner) ?? checkVolumeLimits(state, agentTotal(agent), volumes.length);
}

/** Tasks that have ended may start again, so they count too, unless no agent suits both them and the running ones. */
function selectTarget(
  state: ClusterState,
  volume: NamedVolume,
  volumes: readonly NamedVolume[],
): MovePlan | string {
  const [all, live] = [volumes.flatMap(({ users }) => users), allLiveUsers(state, volumes)];
  const plan = selectTargetFor(state, volume, volumes, all);
  const mayRelax = typeof plan === "string" && live.length > 0 && live.length < all.length;
  return mayRelax ? selectTargetFor(state, volume, volumes, live) : plan;
}

function selectTargetFor(
  state: ClusterState,
  { name, owner, agentId }: NamedVolume,
  volumes: readonly NamedVolume[],
  users: readonly VolumeUser[],
): MovePlan | string {
  const needed = resourcesOfUsers(state, volumes);
  const placement = new UserPlacement(state, users);
  let best: { readonly target: Agent; readonly peers: number; readonly freeMb: number } | undefined;
  let [obstacle, unsuitable]: (string | null)[] = [null, null];
  for (const target of state.agents.values()) {
    if (target.id === agentId) continue;
    const [peers, freeMb] = [placement.peersOn(target), freeDiskMb(state, target)];
    if (best !== undefined && (peers - best.peers || best.freeMb - freeMb) >= 0) continue;
    const mismatch = placement.check(target);
    const error = mismatch ?? checkTarget(state, target, owner, volumes) ?? checkRoom(state, target, needed);
    if (error === null) best = { target, peers, freeMb };
    else if (mismatch === null) obstacle = error;
    else unsuitable ??= mismatch;
  }
  return best === undefined
    ? `No agent can take volume "${name}". ${obstacle ?? unsuitable ?? "The cluster has no other agent"}`
    : { volumes, target: best.target };
}

function allLiveUsers(state: ClusterState, volumes: readonly NamedVolume[]): readonly VolumeUser[] {
  return volumes.flatMap((volume) => liveUsers(state, volume));
}

/** Reserved resources and ports are left out, because a framework may choose others on the next agent. */
function resourcesOfUsers(state: ClusterState, volumes: readonly NamedVolume[]): Resources {
  const users = allLiveUsers(state, volumes);
  const tasks = new Set(users.flatMap((user) => findTask(state, user.frameworkId, user.taskId) ?? []));
  return sum([...tasks].map(({ resources }) => resources)).filter(
    ({ meta, value }) => meta === "" && value.kind === "scalar",
  );
}

function checkRoom(state: ClusterState, agent: Agent, needed: Resources): string | null {
  const { hostname } = agent.spec;
  if (findMaintenance(state, agent.spec) !== undefined)
    return `Agent ${hostname} is scheduled for maintenance`;
  const offers = [...agent.offers.keys()].flatMap((id) => state.offers.get(id) ?? []);
  const offered = sum(
    offers.filter(({ optimistic }) => optimistic !== true).map(({ resources }) => resources),
  );
  return contains(add(availableOn(state.allocator, agent.id), offered), needed)
    ? null
    : `Agent ${hostname} has no room for the tasks that use the volume`;
}
