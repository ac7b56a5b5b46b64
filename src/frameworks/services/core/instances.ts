// Changes of single instances, each with its entry in the store, its event and the indexes that follow from it.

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

/** One more that waits for a place. */
export function createInstance(core: Core, spec: RunSpec): void {
  putInstance(core, newInstance(core, spec));
  wantOffers(core, spec);
}

/** Not yet known to anybody. */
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

/** Whoever is active next makes others in the place of those that only waited, and hears from agents which have begun to start. */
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
 * It comes up, and nobody waits for this one alone: of thousands that start at once, looking at all of them for each would take for
 * ever.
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

/** A detail that a new leader learns by itself: it is not worth an entry in the store. */
export function noteInstance(core: Core, next: Instance): void {
  core.book.putInstance(next);
}

/** It has ended for good, or is given up. */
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
 * Ends its tasks. With the goal "Running" it starts again, on its volumes if it has any, as `version` if one is given; else it goes,
 * or with "Stopped" waits with its volumes.
 */
export function endInstance(core: Core, instance: Instance, goal: Goal, version?: string): void {
  const next = { ...instance, goal, specVersion: version ?? instance.specVersion };
  const isLost = instance.condition === "Unreachable" || instance.condition === "UnreachableInactive";
  if (isAtRest(instance)) rest(core, next, instance.condition);
  // Nobody can tell it now. If its agent comes back it is told then, and another need not wait for that, unless for its volumes.
  else if (isLost && (goal === "Decommissioned" || !hasVolumes(instance))) {
    removeInstance(core, instance, "Gone");
  } else {
    putInstance(core, { ...next, condition: "Killing", since: core.nowMs });
    if (instance.condition !== "Killing") killTasks(core, next);
  }
}

/** Ends an instance that is no longer needed, and retains its volumes. Only an explicit request decommissions one that has any. */
export function retireInstance(core: Core, instance: Instance): void {
  endInstance(core, instance, hasVolumes(instance) ? "Stopped" : "Decommissioned");
}

/** Sends a kill for each task that may run, and remembers when. */
export function killTasks(core: Core, instance: Instance): void {
  core.askedAt.set(instance.id, core.nowMs);
  const agent = instance.place === undefined ? {} : { agentId: instance.place.agentId };
  for (const task of Object.values(instance.tasks)) {
    if (!isTerminal(task.state ?? "")) act(core, { kind: "kill", taskId: task.id, ...agent });
  }
}

/** What becomes of an instance none of whose tasks runs. */
export function rest(core: Core, instance: Instance, ended: Condition): void {
  core.askedAt.delete(instance.id);
  const spec = specOf(core, instance);
  // Where one runs on every agent, the next offer makes a new one.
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

/** It has no task that runs or may: it waits for a place, or is stopped. */
export function isAtRest({ condition }: Instance): boolean {
  return condition === "Scheduled";
}

/** It has data on the disk of its agent. */
export function hasVolumes({ place }: Instance): boolean {
  return place !== undefined && place.volumes.length > 0;
}

/** It runs, and by its checks it does its work. */
export function isReady(core: Core, instance: Instance): boolean {
  if (instance.condition !== "Running") return false;
  const spec = specOf(core, instance);
  return spec === undefined || isServing(spec, instance);
}

/** When it was started, or made where it was not: its age for those that choose by it. */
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

/** It was in the store. */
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

/** Its app or pod, if it waits for an offer. */
function waitsFor(instance: Instance | undefined): string | undefined {
  return instance?.condition === "Scheduled" && instance.goal === "Running" ? instance.specId : undefined;
}

/** Where its tasks run or may. */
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
