// Restores a named volume. The agent fills a new persistent volume, and one event then gives it the volume's name. Until
// then the volume's former data is untouched, and no task launches with the volume.

import { agentName } from "../../kernel/agents/name.ts";
import type { AgentId, Millis, WallMillis } from "../../kernel/ids.ts";
import { namespacesOfOwner, prefixOf } from "../../kernel/namespaced-names.ts";
import { CEPH_NOT_CONFIGURED } from "../../kernel/volumes/rbd.ts";
import { Fit } from "../admission/fit.ts";
import { listRefusals, type Refusals, refusalMessage } from "../admission/refusals.ts";
import { tasksOfUsers } from "../admission/tasks.ts";
import { agentTotal } from "../agent-resources.ts";
import { accepted, type Decision, dropped, rejected } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import { agentOf, findTask, frameworkOf, nameOfAgent, tasksOn } from "../lookups.ts";
import type { Agent, ClusterState, Task } from "../model.ts";
import { checkAgentShare } from "../named-volumes/agent-share.ts";
import { checkVolumeLimits, destroyEvents, freeDiskMb, newPlace } from "../named-volumes/disk.ts";
import {
  beingRestoredText,
  findNamedVolume,
  isBeingRestored,
  isFree,
  isPlaceholder,
  liveUsers,
  persistentVolumeOf,
} from "../named-volumes/model.ts";
import { checkNamespaceVolumes, namespaceOfVolume } from "../named-volumes/namespaces.ts";
import { checkRbdCount, checkRbdSupport, discardEvents, newRbdPlace } from "../named-volumes/rbd/decide.ts";
import { checkCephLimit } from "../named-volumes/rbd/namespace-limit.ts";
import { reserveDisk } from "../named-volumes/reserve-disk.ts";
import type { NamedVolume, VolumeName, VolumePlace } from "../named-volumes/types.ts";
import { fenceTasks } from "../network/fences.ts";
import { AWAITS_AGENTS, isRestoring } from "../restore/model.ts";
import { isTerminal, masterUpdate, orLost, sentState, statusOfTask } from "../statuses.ts";
import { toWallTime } from "../wall-time.ts";
import { KEPT_VOLUME_NAME_CHARACTERS_MAX } from "./limits.ts";
import { isOnItsAgent } from "./model.ts";
import type { VolumeBackupCommand } from "./types.ts";

export type RestoreVolume = Extract<VolumeBackupCommand, { kind: "restore-volume" }>;
type FinishRestore = Extract<VolumeBackupCommand, { kind: "finish-volume-restore" }>;

/** Succeeds without a change while the same backup is being restored, so that a client can retry. */
export function decideRestore(state: ClusterState, command: RestoreVolume, now: Millis): Decision {
  const { owner, name, backupId, replaces } = command;
  const volume = findNamedVolume(state, command);
  if (volume !== undefined && isBeingRestored(volume) && volume.restore?.backupId === backupId)
    return dropped();
  const chosen = checkRestore(state, command) ?? selectRestoreAgent(state, toWallTime(state, now), command);
  if (typeof chosen === "string") return rejected("operation-conflict", chosen);
  const agent = chosen.target;
  const { sizeMb, isLimited } = restoredSize(command, volume);
  const place =
    command.driver === "rbd"
      ? newRbdPlace(state, agent, { owner, name, sizeMb }, 0)
      : newPlace(state, agent, { name, sizeMb, ...(isLimited && { isLimited }) }, 0);
  const decision = place.rbd === undefined ? reserveDisk(state, agent, place, now) : accepted([]);
  if (decision.kind === "rejected") return decision;
  // A record without data holds the name, so that no launch creates an empty volume, even if the restore fails.
  const placeholder: Event = { kind: "VolumeCreated", owner, name, ...place, persistenceId: "" };
  return accepted([
    ...decision.events,
    ...(volume === undefined ? [placeholder] : []),
    { kind: "VolumeRestoreStarted", owner, name, backupId, place, replaces },
  ]);
}

/** Returns why the volume cannot be restored on any agent, or null. */
export function checkRestore(state: ClusterState, command: RestoreVolume): string | null {
  const volume = findNamedVolume(state, command);
  if (command.driver === "rbd" && state.ceph?.config == null) return CEPH_NOT_CONFIGURED;
  return (
    (command.driver === "rbd" ? checkRbdCount(state, 1) : null) ??
    (volume === undefined ? null : checkExisting(state, volume, command.replaces)) ??
    checkRoom(state, command, sizeMbOf(command, volume), volume)
  );
}

export function restoredSize(command: RestoreVolume, volume: NamedVolume | undefined) {
  const isLimited = volume === undefined ? command.isLimited : volume.isLimited === true;
  return { sizeMb: sizeMbOf(command, volume), isLimited };
}

function sizeMbOf(command: RestoreVolume, volume: NamedVolume | undefined): number {
  return Math.max(volume?.sizeMb ?? 0, command.sizeMb);
}

export function checkExisting(state: ClusterState, volume: NamedVolume, replaces: boolean): string | null {
  const { name } = volume;
  if (isBeingRestored(volume)) return beingRestoredText(volume);
  if (volume.move !== undefined)
    return `Volume "${name}" is moving. Wait, or run \`tepui volume move ${name} --cancel\``;
  if (!isReachable(state, volume)) return null;
  if (!replaces)
    return `Volume "${name}" has data on ${volume.rbd ? "Ceph" : `agent ${nameOfAgent(state, volume)}`}. Add --replace to delete that data once the restore has succeeded, or restore into a new volume with --from`;
  return checkUnused(state, volume);
}

function checkUnused(state: ClusterState, volume: NamedVolume): string | null {
  const [user] = liveUsers(state, volume);
  return user === undefined || isFree(state, volume)
    ? null
    : `Volume "${volume.name}" is in use by ${user.taskId} on agent ${nameOfAgent(state, volume)}: stop its tasks first, for example with tepui service scale NAME 0`;
}

/** An image needs no particular agent. */
function isReachable(state: ClusterState, place: VolumePlace): boolean {
  if (place.rbd !== undefined) return !isPlaceholder(place);
  const isConnected = state.agents.get(place.agentId)?.connection.kind === "connected";
  return isConnected && persistentVolumeOf(state, place) !== undefined;
}

function checkRoom(
  state: ClusterState,
  command: RestoreVolume,
  sizeMb: number,
  volume: NamedVolume | undefined,
): string | null {
  const { owner, name } = command;
  if (isRestoring(state)) return `${AWAITS_AGENTS}: try again shortly`;
  const namespace = namespaceOfVolume(state, command);
  if (namespace === undefined && namespacesOfOwner(owner).length > 0)
    return `Volume "${name}" cannot belong to ${owner}: the namespace '${prefixOf(name)}' does not exist`;
  // A namespace that is over its limit, for example by the copy that an earlier restore kept, must still recover.
  const grows = volume === undefined || sizeMb > volume.sizeMb;
  const cephMb = command.driver === "rbd" ? sizeMb - (volume?.rbd ? volume.sizeMb : 0) : 0;
  return (
    (namespace !== undefined && grows ? checkNamespaceVolumes(state, namespace, [sizeMb], volume) : null) ??
    checkCephLimit(state, namespace, cephMb)
  );
}

/**
 * Among the agents that can run the volume's last tasks, prefers the volume's own, and then the one with the most free
 * disk space. On an agent that the user has named, only tasks that have not ended must be able to run.
 * @param refusals the agents that have failed their own check
 * @param freeBytes the free space that agents have measured, which counts before their unreserved disk
 */
export function selectRestoreAgent(
  state: ClusterState,
  wall: Millis,
  command: RestoreVolume,
  refusals: Refusals = new Map(),
  freeBytes?: ReadonlyMap<AgentId, number>,
): { readonly target: Agent; readonly tasks: readonly Task[] } | string {
  const { name, agentIds, isAgentNamed = false } = command;
  const volume = findNamedVolume(state, command);
  const sizeMb = sizeMbOf(command, volume);
  const tasks = tasksOfUsers(
    state,
    (volume && (isAgentNamed ? liveUsers(state, volume) : volume.users)) ?? [],
  );
  const volumesMb = command.driver === "rbd" ? 0 : sizeMb;
  const fit = new Fit(state, wall, { tasks: command.skipsCheck === true ? [] : tasks, volumesMb });
  const agents = agentIds
    .flatMap((id) => (refusals.has(id) ? [] : (state.agents.get(id) ?? [])))
    .filter(({ connection, deactivation }) => connection.kind === "connected" && deactivation === undefined)
    .map((agent) => ({ agent, freeMb: freeDiskMb(state, agent), bytes: freeBytes?.get(agent.id) ?? 0 }))
    .sort((a, b) => b.bytes - a.bytes || b.freeMb - a.freeMb)
    .map(({ agent }) => agent);
  // Prefer free disk space to the load, because a restore learns only by writing whether its data fits.
  const ranked = fit.rank(agents, ({ id }) => id === volume?.agentId, { scoreOf: () => 0 });
  const target = fit.findTarget(ranked, (agent) => {
    if (command.driver === "rbd")
      return checkRbdSupport(state, agent) ?? refusalMessage(agent, fit.checkRoom(agent));
    const freeMb = freeDiskMb(state, agent);
    return freeMb < sizeMb
      ? `Volume "${name}" needs ${sizeMb} MB of disk, but agent ${agentName(agent.spec)} has ${freeMb} MB free`
      : (checkAgentShare(state, agent, command.owner, replacesOn(state, agent, volume) ? 0 : 1) ??
          checkVolumeLimits(state, agentTotal(agent), 1) ??
          refusalMessage(agent, fit.checkRoom(agent)));
  });
  if (typeof target === "object") return { target, tasks };
  const obstacle = listRefusals(refusals, target);
  if (obstacle === undefined)
    return `No agent can restore volume "${name}": it must be active and support backups`;
  return tasks.length === 0 || isAgentNamed
    ? obstacle
    : `No agent can take volume "${name}" and run its tasks. ${obstacle}. To restore it without tasks that have ended, name an agent with --agent`;
}

/** A namespace that has used up its share of the agent must still recover its volumes there. */
function replacesOn(state: ClusterState, agent: Agent, volume: NamedVolume | undefined): boolean {
  return volume?.agentId === agent.id && volume.rbd === undefined && isReachable(state, volume);
}

export function decideFinishRestore(state: ClusterState, command: FinishRestore, wall: WallMillis): Decision {
  const { owner, name } = command;
  const volume = findNamedVolume(state, command);
  const restore = volume?.restore;
  if (volume === undefined || restore?.phase !== "running") return dropped();
  if (restore.place.persistenceId !== command.persistenceId) return dropped();
  const error =
    command.error ??
    (isOnItsAgent(state, restore.place) ? null : "its agent left the cluster") ??
    (isReachable(state, volume) ? checkUnused(state, volume) : null);
  // After a restore of the masters, the log may not know how this restore ended. Either copy may have newer data.
  const since = restore.place.rbd?.epoch ?? persistentVolumeOf(state, restore.place)?.since;
  const isInDoubt = since !== undefined && since < (state.restore?.revision ?? 0);
  if (error !== null) {
    const failed = { kind: "VolumeRestoreFailed", owner, name, error } as const;
    return accepted(
      isInDoubt
        ? keepTarget(state, volume, restore.place, failed)
        : withDeletion(state, restore.place, failed),
    );
  }
  const { differences } = command;
  const restored = {
    kind: "VolumeRestored",
    owner,
    name,
    ...(differences !== undefined && { differences }),
  } as const;
  const mayDelete = restore.replaces && !isInDoubt && differences === undefined && isReachable(state, volume);
  const hasData = isReachable(state, volume) || persistentVolumeOf(state, volume) !== undefined;
  const ended = isOnItsAgent(state, volume) ? endUsers(state, volume, wall) : [];
  if (mayDelete || !hasData)
    return accepted([...ended, ...withDeletion(state, volume, { ...restored, keptAs: null })]);
  // The absent agent's data is newer than the backup, and the agent may return.
  return accepted([...ended, { ...restored, keptAs: freeName(state, volume, "replaced") }]);
}

/** @param event after it, the volume no longer has the place */
function withDeletion(state: ClusterState, place: VolumePlace, event: Event & VolumeName): readonly Event[] {
  return [...destroyEvents(state, place), event, ...discardEvents(event, place)];
}

function keepTarget(
  state: ClusterState,
  volume: NamedVolume,
  place: VolumePlace,
  failed: Event,
): readonly Event[] {
  const kept = { owner: volume.owner, name: freeName(state, volume, "restored") };
  const created: Event = { kind: "VolumeCreated", ...kept, ...place };
  // An image belongs to one volume at a time. Its own marks say whether it has a file system.
  return place.rbd === undefined
    ? [created, { kind: "VolumeInitialized", ...kept }, failed]
    : [failed, created];
}

export function freeName(state: ClusterState, { owner, name }: NamedVolume, word: string): string {
  for (let number = state.eventCount; ; number++) {
    const candidate = `${name.slice(0, KEPT_VOLUME_NAME_CHARACTERS_MAX)}-${word}-${number}`;
    if (findNamedVolume(state, { owner, name: candidate }) === undefined) return candidate;
  }
}

/**
 * Frameworks wait for ever for an unreachable task that has a volume, so the tasks end here, with the rest of their
 * groups and the tasks that share their addresses. If their agent returns, it kills them as unknown.
 */
export function endUsers(
  state: ClusterState,
  volume: NamedVolume,
  wall: WallMillis,
  fate = "was restored on another",
): readonly Event[] {
  const users = new Set(
    liveUsers(state, volume).map(({ frameworkId, taskId }) => findTask(state, frameworkId, taskId)),
  );
  const onAgent = [...tasksOn(state, agentOf(state, volume.agentId))];
  const executorOf = (task: Task) => `${task.frameworkId} ${task.executorId}`;
  const bound = new Set(onAgent.filter(isBoundToExecutor).map(executorOf));
  const pods = new Set(
    onAgent.filter((task) => users.has(task) && bound.has(executorOf(task))).map(executorOf),
  );
  const ended = onAgent.filter(
    (task) => (users.has(task) || pods.has(executorOf(task))) && mayRun(state, task),
  );
  const message = `Its agent is absent, and volume "${volume.name}" ${fate}`;
  const updates = ended.map((task): Event => {
    const gone = orLost(frameworkOf(state, task.frameworkId), "TASK_GONE_BY_OPERATOR");
    return masterUpdate(
      task,
      statusOfTask(task, { state: gone, reason: "AGENT_REMOVED_BY_OPERATOR", message }, wall),
    );
  });
  return [...fenceTasks(state, ended), ...updates];
}

/** An unreachable task of a framework that is not partition-aware is TASK_LOST. */
function mayRun(state: ClusterState, task: Task): boolean {
  return !isTerminal(sentState(task)) || frameworkOf(state, task.frameworkId).unreachableTasks.has(task.id);
}

/** The masters do not know which of an executor's addresses a task has, so a fence covers all of them. */
function isBoundToExecutor({ group, network }: Task): boolean {
  return group !== undefined || network?.sharesExecutorNetwork === true || network?.isDelegated === true;
}
