// State transitions of a single instance. Each one updates the store entry and the indexes, and emits the event.

import { minOf } from "../../../kernel/lists.ts";
import { uuidFrom } from "../../../kernel/random.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import type { Condition, Goal, Instance, InstanceTask, RunSpec } from "../model.ts";
import { act, addTo, type Core, keep, specOf, takeFrom, tell } from "./core.ts";
import { wantOffers } from "./demand.ts";
import { aimOf, isAwaited } from "./deployments.ts";
import { LAUNCH_SILENCE_MS_MAX, LITTER_MS_MAX } from "./limits.ts";
import { isServing } from "./serving.ts";
import { countOf, graceSecondsOf, isOnEveryAgent, roleOf, versionOf } from "./spec.ts";

/** Adds a new instance to the launch queue. */
export function createInstance(core: Core, spec: RunSpec): void {
  putInstance(core, newInstance(core, spec));
  wantOffers(core, spec);
}

/** Builds an instance without adding it to the state. */
export function newInstance(core: Core, spec: RunSpec): Instance {
  const { id } = spec.definition;
  return {
    id: `${id.slice(1).replaceAll("/", "_")}.instance-${uuidFrom(core.random)}`,
    specId: id,
    specVersion: versionOf(spec),
    incarnation: 0,
    condition: "Scheduled",
    goal: "Running",
    since: core.nowMs,
    tasks: {},
  };
}

export function putInstance(core: Core, next: Instance): void {
  const old = core.book.instances.get(next.id);
  core.book.putInstance(next);
  index(core, old, next);
  if (!isPassing(old, next)) keep(core, { kind: "instance", id: next.id, value: next });
  if (next.condition === "Provisioned") core.wakes.add(core.nowMs + LAUNCH_SILENCE_MS_MAX, next.specId);
  if (old === undefined || !isOnItsWay(core, old, next)) core.untended.add(next.specId);
  if (old?.condition !== next.condition || old.goal !== next.goal) tellInstance(core, next);
}

/**
 * Transitions that need not be persisted: the next leader recreates instances that were never launched, and learns of
 * staging and starting tasks by reconciliation.
 */
function isPassing(old: Instance | undefined, { condition, goal, incarnation }: Instance): boolean {
  if (old === undefined) return condition === "Scheduled" && incarnation === 0;
  const isStarting = condition === "Staging" || condition === "Starting";
  return isStarting && goal === "Running" && old.goal === goal && COMING.has(old.condition);
}

const COMING: ReadonlySet<Condition> = new Set([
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
function isOnItsWay(core: Core, old: Instance, next: Instance): boolean {
  const isComing = COMING.has(old.condition) && COMING.has(next.condition) && next.condition !== "Scheduled";
  const isLeft = core.leaving.size > 0 || core.draining.size > 0;
  if (!isComing || old.goal !== "Running" || next.goal !== "Running" || isLeft) return false;
  if (next.condition !== "Running") return true;
  const { spec, isReplacing } = aimOf(core, next.specId);
  if (spec === undefined || isReplacing) return false;
  return !isAwaited(core, next.specId) || (core.ready.get(next.specId) ?? 0) < countOf(spec);
}

/** Records the address of an agent in its instances. The event makes the health checker use the new address. */
export function updateAgentAddress(core: Core, agentId: string, address: string): void {
  if (core.agentAddresses.get(agentId) === address) return;
  const ids = core.onAgent.get(agentId);
  if (ids === undefined) return;
  core.agentAddresses.set(agentId, address);
  for (const id of ids) {
    const instance = core.book.instances.get(id);
    if (instance?.place === undefined || instance.place.address === address) continue;
    const next = { ...instance, place: { ...instance.place, address } };
    putInstance(core, next);
    tellInstance(core, next);
  }
}

/** Updates an instance in memory only, for details that the next leader can learn again. */
export function noteInstance(core: Core, next: Instance): void {
  core.book.putInstance(next);
}

/** Expunges an instance that terminated permanently or is considered lost. */
export function removeInstance(core: Core, instance: Instance, condition: Condition): void {
  const old = core.book.instances.get(instance.id);
  core.book.deleteInstance(instance);
  index(core, old, undefined);
  core.askedAt.delete(instance.id);
  const spec = specOf(core, instance);
  if (spec !== undefined && hasVolumes(instance)) {
    core.litter.set(instance.id, { role: roleOf(spec), untilMs: core.nowMs + LITTER_MS_MAX });
    wantOffers(core, spec);
  }
  keep(core, { kind: "instance", id: instance.id, value: undefined });
  core.untended.add(instance.specId);
  if (condition !== instance.condition) tellInstance(core, { ...instance, condition });
}

/**
 * Kills the instance's tasks. `goal` decides what follows: "Running" relaunches it (on its volumes, and as `version` if
 * given), "Stopped" retains it with its volumes, and "Decommissioned" removes it.
 */
export function endInstance(core: Core, instance: Instance, goal: Goal, version?: string): void {
  const next = { ...instance, goal, specVersion: version ?? instance.specVersion };
  const isLost = instance.condition === "Unreachable" || instance.condition === "UnreachableInactive";
  if (isAtRest(instance)) rest(core, next, instance.condition);
  // The kill cannot be delivered now; if the agent returns, the task is killed as unknown. A replacement has to wait
  // only if it needs the volumes.
  else if (isLost && (goal === "Decommissioned" || !hasVolumes(instance))) {
    removeInstance(core, instance, "Gone");
  } else {
    putInstance(core, { ...next, condition: "Killing", since: core.nowMs });
    if (instance.condition !== "Killing") killTasks(core, next);
  }
}

/**
 * Stops an instance that is no longer needed, and retains its volumes. Only an explicit request decommissions an
 * instance with volumes.
 */
export function retireInstance(core: Core, instance: Instance): void {
  endInstance(core, instance, hasVolumes(instance) ? "Stopped" : "Decommissioned");
}

/** Sends a KILL for each non-terminal task and records the time for retries. */
export function killTasks(core: Core, instance: Instance): void {
  core.askedAt.set(instance.id, core.nowMs);
  const agent = instance.place === undefined ? {} : { agentId: instance.place.agentId };
  for (const task of Object.values(instance.tasks)) {
    if (!isTerminal(task.state ?? "")) act(core, { kind: "kill", taskId: task.id, ...agent });
  }
}

/** Requeues or removes an instance whose tasks are all terminal. */
export function rest(core: Core, instance: Instance, ended: Condition): void {
  core.askedAt.delete(instance.id);
  const spec = specOf(core, instance);
  // For a run spec that runs on every agent, the next offer creates a new instance.
  const isDone = instance.goal === "Stopped" || (spec !== undefined && isOnEveryAgent(spec));
  if (instance.goal === "Decommissioned" || (isDone && !hasVolumes(instance))) {
    removeInstance(core, instance, ended === "Scheduled" ? "Killed" : ended);
    if (instance.goal === "Running" && spec !== undefined) wantOffers(core, spec);
    return;
  }
  if (ended !== instance.condition && ended !== "Scheduled")
    tellInstance(core, { ...instance, condition: ended });
  putInstance(core, { ...instance, condition: "Scheduled", since: core.nowMs });
  if (instance.goal === "Running" && spec !== undefined) wantOffers(core, spec);
}

/** True if the instance has no active task: it is queued or stopped. */
export function isAtRest({ condition }: Instance): boolean {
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

/** When the instance was launched, or queued if it has no tasks. `killSelection` sorts by this time. */
export function bornAt({ tasks, since }: Instance): number {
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
  index(core, undefined, instance);
}

function index(core: Core, old: Instance | undefined, next: Instance | undefined): void {
  const [was, is] = [waitsFor(old), waitsFor(next)];
  if (was !== is) {
    if (was !== undefined && old !== undefined) takeFrom(core.waiting, was, old.id);
    if (is !== undefined && next !== undefined) addTo(core.waiting, is, next.id);
  }
  if (was !== is || old?.specVersion !== next?.specVersion) {
    countWaiting(core, was === undefined ? undefined : old, -1);
    countWaiting(core, is === undefined ? undefined : next, 1);
  }
  const specId = (next ?? old)?.specId ?? "";
  const difference =
    Number(next !== undefined && isReady(core, next)) - Number(old !== undefined && isReady(core, old));
  if (difference !== 0) core.ready.set(specId, (core.ready.get(specId) ?? 0) + difference);
  if (!core.book.instancesOf.has(specId)) core.ready.delete(specId);
  const [from, to] = [agentOf(old), agentOf(next)];
  if (from === to) return;
  if (from !== undefined && old !== undefined) takeFrom(core.onAgent, from, old.id);
  if (from !== undefined && !core.onAgent.has(from)) core.agentAddresses.delete(from);
  if (to !== undefined && next !== undefined) addTo(core.onAgent, to, next.id);
}

function countWaiting(core: Core, instance: Instance | undefined, by: 1 | -1): void {
  const spec = instance && specOf(core, instance);
  if (spec !== undefined) core.waitingRoles.count(roleOf(spec), spec.definition.id, by);
}

/** Returns the instance's run spec id if the instance is in the launch queue. */
function waitsFor(instance: Instance | undefined): string | undefined {
  return instance?.condition === "Scheduled" && instance.goal === "Running" ? instance.specId : undefined;
}

/** Returns the agent on which the instance has active tasks. */
function agentOf(instance: Instance | undefined): string | undefined {
  return instance === undefined || isAtRest(instance) ? undefined : instance.place?.agentId;
}

function tellInstance(core: Core, instance: Instance): void {
  tell(core, "instance_changed_event", {
    instanceId: instance.id,
    condition: instance.condition,
    runSpecId: instance.specId,
    agentId: instance.place?.agentId ?? null,
    host: instance.place?.host ?? null,
    runSpecVersion: instance.specVersion,
  });
}
