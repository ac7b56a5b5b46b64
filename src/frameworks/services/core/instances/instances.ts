// State transitions of a single instance. Each one updates the store entry and the indexes, and emits the event.

import { assertDefined } from "../../../../kernel/assert.ts";
import type { KillReason } from "../../../../kernel/declarations/kill-cause.ts";
import { minOf } from "../../../../kernel/lists.ts";
import { randomUuid } from "../../../../kernel/random.ts";
import { isTerminal } from "../../../../kernel/task-states.ts";
import { withSkew } from "../../../runtime/steady-time.ts";
import type { Condition, Goal, Instance, InstanceTask, RunSpec } from "../../model.ts";
import {
  addTo,
  type Core,
  emitEvent,
  persist,
  removeFrom,
  requestOffers,
  sendCall,
  specOf,
} from "../core.ts";
import { isAwaited, targetOf } from "../deployments/deployments.ts";
import { ORPHANED_VOLUMES_MS_MAX, START_WRITE_DELAY_MS } from "../limits.ts";
import { restartOnKill, trackVacancy } from "../preemption/restarts.ts";
import { restartPolicyOf } from "../restart-policy.ts";
import {
  graceSecondsOf,
  instanceCountOf,
  isOnEveryAgent,
  roleOf,
  unreachableTimeoutsOf,
  versionOf,
} from "../run-spec.ts";
import { isRepairWindowFull } from "./pacing.ts";
import { countInNamespace } from "./queue-room.ts";
import { isServing } from "./serving.ts";
import { shutdownDelayMs } from "./shutdown-delay.ts";
import { isExitAwaited } from "./writers.ts";

/** Adds a new instance to the launch queue. */
export function createInstance(core: Core, spec: RunSpec): void {
  putInstance(core, newInstance(core, spec));
  requestOffers(core, spec);
}

/** Builds an instance without adding it to the state. */
export function newInstance(core: Core, spec: RunSpec): Instance {
  const { id } = spec.definition;
  return {
    id: instanceIdPrefix(id) + randomUuid(core.random),
    specId: id,
    specVersion: versionOf(spec),
    incarnation: 0,
    condition: "Scheduled",
    goal: "Running",
    since: core.wallMs,
    tasks: {},
  };
}

/** The start of the ids of a run spec's instances and tasks. */
export function instanceIdPrefix(specId: string): string {
  return `${specId.slice(1).replaceAll("/", "_")}.instance-`;
}

/** A changed `since` must be in the current wall time. */
export function putInstance(core: Core, instance: Instance): void {
  const old = core.state.instances.get(instance.id);
  const next = withAge(old?.since === instance.since ? instance : withSkew(instance, core), old);
  core.state.putInstance(next);
  updateIndexes(core, old, next);
  if (awaitsFirstCheck(core, old, next)) core.unwrittenStarts.set(next.id, core.nowMs + START_WRITE_DELAY_MS);
  else if (!isTransient(old, next) && !awaitsRepair(core, old, next)) writeInstance(core, next);
  if (old === undefined || !isRoutineLaunchProgress(core, old, next)) core.dirty.add(next.specId);
  if (old?.condition !== next.condition || old.goal !== next.goal) emitInstanceChanged(core, next);
}

export function writeInstance(core: Core, instance: Instance): void {
  core.unwrittenStarts.delete(instance.id);
  persist(core, { kind: "instance", id: instance.id, value: instance, spec: specOf(core, instance) });
}

/** Writes the started instances whose checks have had no result in time. Call it at the end of every step. */
export function writeDueStarts(core: Core): void {
  for (const [id, dueAt] of core.unwrittenStarts) {
    if (core.nowMs < dueAt) return void core.timers.add(dueAt);
    writeInstance(core, assertDefined(core.state.instances.get(id), "a started instance"));
  }
}

/** An instance with persistent volumes is as old as they are. One that an older release stored has only its task's age. */
function withAge(instance: Instance, old: Instance | undefined): Instance {
  if (instance.firstLaunchedAt !== undefined || !hasVolumes(instance)) return instance;
  return { ...instance, firstLaunchedAt: launchedAt(old !== undefined && hasVolumes(old) ? old : instance) };
}

/**
 * Transitions that need not be persisted: the next leader recreates instances that were never launched, and learns of
 * staging and starting tasks by reconciliation.
 */
function isTransient(old: Instance | undefined, { condition, goal, incarnation, member }: Instance): boolean {
  // A new member is always persisted, or the next leader could not tell whether it starts with the service.
  if (old === undefined) return condition === "Scheduled" && incarnation === 0 && member === undefined;
  const isStarting = condition === "Staging" || condition === "Starting";
  return isStarting && goal === "Running" && old.goal === goal && LAUNCH_CONDITIONS.has(old.condition);
}

/**
 * A start is written together with the first result of the checks. The record of the launch already declares the task as not
 * ready, and the next leader would learn of the start by reconciliation. That is not enough if volumes or a restart
 * policy depend on whether the task has ever run, or if only the agent knows that there is a check.
 */
function awaitsFirstCheck(core: Core, old: Instance | undefined, next: Instance): boolean {
  if (old === undefined || old.condition === "Running" || !LAUNCH_CONDITIONS.has(old.condition)) return false;
  if (next.condition !== "Running" || next.goal !== "Running" || old.goal !== "Running") return false;
  const spec = specOf(core, next);
  if (spec === undefined || isServing(spec, next)) return false;
  if (hasVolumes(next) || next.member !== undefined || restartPolicyOf(spec) !== undefined) return false;
  return Object.values(next.tasks).every(({ health, hasImageCheck }) => !health && !hasImageCheck);
}

/** Its turn in a later window writes its record. Until then, the next leader would learn of the loss by reconciliation. */
function awaitsRepair(core: Core, old: Instance | undefined, next: Instance): boolean {
  if (!isRepairWindowFull(core) || old?.condition !== "Running" || next.condition !== "Unreachable")
    return false;
  const spec = specOf(core, next);
  const isDue = spec !== undefined && unreachableTimeoutsOf(spec)?.inactiveAfterMs === 0;
  return isDue && old.goal === next.goal && !hasVolumes(next);
}

const LAUNCH_CONDITIONS: ReadonlySet<Condition> = new Set([
  "Scheduled",
  "Provisioned",
  "Staging",
  "Starting",
  "Running",
]);

/**
 * True for a launch transition that cannot affect convergence. Converging scans all instances of the run spec, so doing
 * it on every transition would be quadratic in a large launch.
 */
function isRoutineLaunchProgress(core: Core, old: Instance, next: Instance): boolean {
  const isLaunching =
    LAUNCH_CONDITIONS.has(old.condition) &&
    LAUNCH_CONDITIONS.has(next.condition) &&
    next.condition !== "Scheduled";
  const isMoving = core.maintenance.size > 0 || core.draining.size > 0 || core.moves.has(next.specId);
  if (!isLaunching || old.goal !== "Running" || next.goal !== "Running" || isMoving) return false;
  if (next.condition !== "Running") return true;
  if (next.member !== undefined) return false;
  const { spec, isReplacing } = targetOf(core, next.specId);
  if (spec === undefined || isReplacing) return false;
  if (!isAwaited(core, next.specId)) return true;
  // With a restart policy, fewer ready instances can complete the deployment.
  return (
    restartPolicyOf(spec) === undefined && (core.readyCounts.get(next.specId) ?? 0) < instanceCountOf(spec)
  );
}

/** Records the address of an agent in its instances. The event makes the health checker use the new address. */
export function updateAgentAddress(core: Core, agentId: string, address: string): void {
  if (core.agentAddresses.get(agentId) === address) return;
  const ids = core.instancesByAgent.get(agentId);
  if (ids === undefined) return;
  core.agentAddresses.set(agentId, address);
  for (const id of ids) {
    const instance = core.state.instances.get(id);
    if (instance?.place === undefined || instance.place.address === address) continue;
    const next = { ...instance, place: { ...instance.place, address } };
    putInstance(core, next);
    emitInstanceChanged(core, next);
  }
}

/** Updates an instance in memory only, for details that the next leader can learn again. */
export function putInstanceInMemory(core: Core, next: Instance): void {
  core.state.putInstance(next);
}

/** Expunges an instance that terminated permanently or is considered lost. */
export function removeInstance(core: Core, instance: Instance, condition: Condition): void {
  const old = core.state.instances.get(instance.id);
  core.state.deleteInstance(instance);
  updateIndexes(core, old, undefined);
  core.lastCallAt.delete(instance.id);
  core.replacementAgents.delete(instance.id);
  const spec = specOf(core, instance);
  const role = instance.volumeRole ?? (spec && roleOf(spec));
  if (role !== undefined && hasVolumes(instance)) {
    core.orphanedVolumes.set(instance.id, { role, untilMs: core.nowMs + ORPHANED_VOLUMES_MS_MAX });
    core.offerControl.request(role);
  }
  core.unwrittenStarts.delete(instance.id);
  persist(core, { kind: "instance", id: instance.id, value: undefined });
  core.dirty.add(instance.specId);
  if (condition !== instance.condition) emitInstanceChanged(core, { ...instance, condition });
}

/**
 * Kills the instance's tasks. `goal` decides what follows: "Running" relaunches it (on its volumes, and as `version` if
 * given), "Stopped" retains it with its volumes, and "Decommissioned" removes it.
 */
export function killInstance(
  core: Core,
  instance: Instance,
  goal: Goal,
  reason: KillReason,
  version?: string,
): void {
  const next = {
    ...withKill(withoutNotice(instance), reason),
    goal,
    specVersion: version ?? instance.specVersion,
  };
  const isLost = instance.condition === "Unreachable" || instance.condition === "UnreachableInactive";
  if (isIdle(instance)) requeueOrRemove(core, next, instance.condition);
  // The task may still write, and is killed when its agent returns.
  else if (isLost && !hasVolumes(instance) && isExitAwaited(core, instance))
    putInstance(core, { ...next, goal: "Decommissioned" });
  // The kill cannot be delivered now; if the agent returns, the task is killed as unknown. A replacement has to wait
  // only if it needs the volumes.
  else if (isLost && (goal === "Decommissioned" || !hasVolumes(instance))) {
    removeInstance(core, instance, "Gone");
  } else {
    putInstance(core, { ...next, condition: "Killing", since: core.wallMs });
    // After a shutdown delay, `checkTimeouts` sends the KILL.
    if (isReady(core, instance) && shutdownDelayMs(specOf(core, next)) > 0) core.lastCallAt.delete(next.id);
    else if (instance.condition !== "Killing") killTasks(core, next);
  }
}

/**
 * Stops an instance that is no longer needed, and retains its volumes. Only an explicit request decommissions an
 * instance with volumes.
 */
export function retireInstance(core: Core, instance: Instance, reason: KillReason): void {
  killInstance(core, instance, hasVolumes(instance) ? "Stopped" : "Decommissioned", reason);
}

/** Removes an instance with its persistent volumes, and does not wait for an unreachable one to exit. */
export function wipeInstance(core: Core, instance: Instance, reason: KillReason): void {
  if (instance.condition === "Unreachable" && instance.member === undefined)
    removeInstance(core, instance, "Gone");
  else killInstance(core, instance, "Decommissioned", reason);
}

/** A task keeps the first reason. */
export function withKill(instance: Instance, kill: KillReason): Instance {
  if (isIdle(instance)) return instance;
  const tasks = Object.entries(instance.tasks).map(([name, task]) => [name, { kill, ...task }]);
  return { ...instance, tasks: Object.fromEntries(tasks) };
}

/** Sends a KILL for each non-terminal task and records the time for retries. */
export function killTasks(core: Core, instance: Instance): void {
  core.lastCallAt.set(instance.id, core.nowMs);
  const agent = instance.place === undefined ? {} : { agentId: instance.place.agentId };
  const restart = restartOnKill(core, instance);
  for (const task of Object.values(instance.tasks)) {
    const reason = task.kill ?? { cause: "framework" };
    if (!isTerminal(task.state ?? ""))
      sendCall(core, { kind: "kill", taskId: task.id, reason, ...agent, ...restart });
  }
}

/** Requeues or removes an instance whose tasks are all terminal. */
export function requeueOrRemove(core: Core, instance: Instance, terminalCondition: Condition): void {
  core.lastCallAt.delete(instance.id);
  core.replacementAgents.delete(instance.id);
  const spec = specOf(core, instance);
  // For a run spec that runs on every agent, the next offer creates a new instance.
  const isDone = instance.goal === "Stopped" || (spec !== undefined && isOnEveryAgent(spec));
  const isRetained = hasVolumes(instance) || instance.outcome !== undefined;
  if (instance.goal === "Decommissioned" || (isDone && !isRetained)) {
    removeInstance(core, instance, terminalCondition === "Scheduled" ? "Killed" : terminalCondition);
    if (instance.goal === "Running" && spec !== undefined) requestOffers(core, spec);
    return;
  }
  if (terminalCondition !== instance.condition && terminalCondition !== "Scheduled")
    emitInstanceChanged(core, { ...instance, condition: terminalCondition });
  putInstance(core, { ...withoutMove(withoutNotice(instance)), condition: "Scheduled", since: core.wallMs });
  const isWanted = instance.goal === "Running" || instance.outcome === "restarting";
  if (isWanted && spec !== undefined) requestOffers(core, spec);
}

export function withoutNotice({ notice: _, ...instance }: Instance): Instance {
  return instance;
}

export function withoutMove({ isMoving: _, ...instance }: Instance): Instance {
  return instance;
}

/** True if the instance has no active task: it is queued or stopped. */
export function isIdle({ condition }: Instance): boolean {
  return condition === "Scheduled";
}

/** True if the instance has persistent volumes on its agent. */
export function hasVolumes({ place }: Instance): boolean {
  return place !== undefined && place.volumes.length > 0;
}

/** True if the instance is running and passes its health and readiness checks. */
export function isReady(core: Core, instance: Instance): boolean {
  if (instance.condition !== "Running") return false;
  const spec = specOf(core, instance);
  return spec === undefined || isServing(spec, instance);
}

/** When the instance got its volumes, or else when it was launched or queued. `killSelection` sorts by this time. */
export function launchedAt({ firstLaunchedAt, tasks, since }: Instance): number {
  if (firstLaunchedAt !== undefined) return firstLaunchedAt;
  const starts = Object.values(tasks).map(
    ({ startedAt, stagedAt }: InstanceTask) => startedAt ?? stagedAt ?? since,
  );
  return starts.length === 0 ? since : minOf(starts);
}

export function graceMsOf(core: Core, instance: Instance): number {
  const spec = specOf(core, instance);
  return spec === undefined ? 0 : graceSecondsOf(spec) * 1_000;
}

/** Indexes an instance that was loaded from the store. */
export function addIndexes(core: Core, instance: Instance): void {
  updateIndexes(core, undefined, instance);
}

function updateIndexes(core: Core, old: Instance | undefined, next: Instance | undefined): void {
  const oldQueue = queuedSpecId(old);
  const newQueue = queuedSpecId(next);
  if (oldQueue !== newQueue) {
    if (oldQueue !== undefined && old !== undefined) removeFrom(core.launchQueue, oldQueue, old.id);
    if (newQueue !== undefined && next !== undefined) addTo(core.launchQueue, newQueue, next.id);
    countInNamespace(core, newQueue ?? oldQueue ?? "", newQueue === undefined ? -1 : 1);
    if (oldQueue !== undefined && !core.launchQueue.has(oldQueue)) core.spreadWaits.delete(oldQueue);
  }
  if (oldQueue !== newQueue || old?.specVersion !== next?.specVersion) {
    countQueued(core, oldQueue === undefined ? undefined : old, -1);
    countQueued(core, newQueue === undefined ? undefined : next, 1);
  }
  const specId = (next ?? old)?.specId ?? "";
  const difference =
    Number(next !== undefined && isReady(core, next)) - Number(old !== undefined && isReady(core, old));
  if (difference !== 0) core.readyCounts.set(specId, (core.readyCounts.get(specId) ?? 0) + difference);
  if (!core.state.instancesOf.has(specId)) core.readyCounts.delete(specId);
  if (old?.isMoving !== next?.isMoving)
    trackMove(core, specId, (next ?? old)?.id ?? "", next?.isMoving === true);
  const from = agentOf(old);
  const to = agentOf(next);
  if (from === to) return;
  if (core.everyAgentSpecs.has(specId)) trackVacancy(core, specId, from, to);
  if (from !== undefined && old !== undefined) removeFrom(core.instancesByAgent, from, old.id);
  if (from !== undefined && !core.instancesByAgent.has(from)) core.agentAddresses.delete(from);
  if (to !== undefined && next !== undefined) addTo(core.instancesByAgent, to, next.id);
}

/** Every move that starts or ends counts as progress. */
function trackMove({ moves, nowMs }: Core, specId: string, id: string, isMoving: boolean): void {
  const ids = moves.get(specId)?.ids ?? new Set();
  if (isMoving) ids.add(id);
  else ids.delete(id);
  if (ids.size === 0) moves.delete(specId);
  else moves.set(specId, { ids, progressAt: nowMs });
}

export function countQueued(core: Core, instance: Instance | undefined, delta: 1 | -1): void {
  const spec = instance && specOf(core, instance);
  if (spec !== undefined) core.queuedRoles.count(roleOf(spec), spec.definition.id, delta);
}

/** Returns the instance's run spec id if the instance is in the launch queue. */
export function queuedSpecId(instance: Instance | undefined): string | undefined {
  return instance?.condition === "Scheduled" && instance.goal === "Running" ? instance.specId : undefined;
}

/** Returns the agent on which the instance has active tasks. */
export function agentOf(instance: Instance | undefined): string | undefined {
  return instance === undefined || isIdle(instance) ? undefined : instance.place?.agentId;
}

function emitInstanceChanged(core: Core, instance: Instance): void {
  emitEvent(core, "instance_changed_event", {
    instanceId: instance.id,
    condition: instance.condition,
    runSpecId: instance.specId,
    agentId: instance.place?.agentId ?? null,
    host: instance.place?.host ?? null,
    runSpecVersion: instance.specVersion,
  });
}
