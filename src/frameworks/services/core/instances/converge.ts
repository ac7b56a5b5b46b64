// Converges the instances of a run spec to its target: scales them, and performs rolling updates within the bounds of
// the upgrade strategy. Decisions depend only on the current state, so they resume unchanged after a failover.

import type { KillReason } from "../../../../kernel/declarations/kill-cause.ts";
import { partition } from "../../../../kernel/lists.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { ReplacementCheck } from "../../interfaces.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, emitEvent, guardSpec, instancesOf } from "../core.ts";
import {
  completeAction,
  isAwaited,
  type Target,
  targetOf,
  vacatedAgents,
} from "../deployments/deployments.ts";
import { requestOffers } from "../offers/revive.ts";
import { hasEnded, restartPolicyOf } from "../restart-policy.ts";
import {
  configVersionOf,
  healthyMinOf,
  instanceCountOf,
  isOnEveryAgent,
  isResident,
  upgradeStrategyOf,
  versionOf,
} from "../run-spec.ts";
import { checkMoves } from "../spread/moves.ts";
import { markHealthy, wasHealthy } from "../state/healthy-versions.ts";
import { recordSkip } from "../state/skips.ts";
import { resetStaleDelay } from "./backoff.ts";
import { nextDelayEnd } from "./delays.ts";
import { pruneExpunged } from "./expunged.ts";
import {
  createInstance,
  hasVolumes,
  isIdle,
  isReady,
  killInstance,
  requeueOrRemove,
  retireInstance,
} from "./instances.ts";
import { inKillOrder } from "./kill-order.ts";
import { isLeaving, mustMove } from "./leaving-agents.ts";
import { settledInstances, stableInstances } from "./min-healthy-time.ts";
import { withoutOutcome } from "./outcomes.ts";
import { queueRoomOf } from "./queue-room.ts";
import { planRepairs, startRepairs } from "./repairs.ts";
import { checksFor, finishChecks, heldInstances } from "./replacement-checks.ts";
import { checkTimeouts } from "./timeouts.ts";
import { mustStopFirst } from "./writers.ts";

const UPDATE = { cause: "update" } as const;
const SCALE_DOWN = { cause: "scale-down" } as const;

export function convergeAll(core: Core): void {
  // Run specs that become dirty during the loop are visited again.
  for (const specId of core.dirty) {
    core.dirty.delete(specId);
    guardSpec(core, specId, () => converge(core, specId));
  }
}

function converge(core: Core, specId: PathId): void {
  const target = targetOf(core, specId);
  resetStaleDelay(core, specId, target);
  let wakeAt = Number.POSITIVE_INFINITY;
  for (const instance of instancesOf(core, specId)) wakeAt = Math.min(wakeAt, checkTimeouts(core, instance));
  wakeAt = Math.min(wakeAt, checkMoves(core, specId));
  const { spec } = target;
  trackEveryAgentSpec(core, specId, spec);
  forgetOutcomes(core, specId, spec);
  pruneExpunged(core, specId);
  core.state.deferred.delete(specId);
  if (spec === undefined) retireAll(core, specId, { cause: "deleted" });
  else if (instanceCountOf(spec) === 0) retireAll(core, specId, SCALE_DOWN);
  else if (isOnEveryAgent(spec)) convergeEveryAgent(core, spec, target.isReplacing);
  else if (target.isReplacing) rollingUpdate(core, spec);
  else scale(core, spec);
  if (spec !== undefined) recordHealth(core, spec);
  core.timers.add(Math.min(wakeAt, nextDelayEnd(core, specId), finishChecks(core, specId)), specId);
  if (isAwaited(core, specId) && hasReachedTarget(core, specId, target)) {
    if (spec === undefined) emitEvent(core, "app_terminated_event", { appId: specId });
    completeAction(core, specId);
  }
}

function trackEveryAgentSpec(core: Core, specId: PathId, spec: RunSpec | undefined): void {
  if (spec === undefined || instanceCountOf(spec) === 0 || !isOnEveryAgent(spec)) {
    core.everyAgentSpecs.delete(specId);
    core.vacancies.delete(specId);
  } else if (core.everyAgentSpecs.get(specId) !== spec) {
    core.everyAgentSpecs.set(specId, spec);
    requestOffers(core, spec);
  }
}

/** Outcomes apply only to the current configuration. A scale-down drops them before it kills an instance. */
function forgetOutcomes(core: Core, specId: PathId, spec: RunSpec | undefined): void {
  const all = instancesOf(core, specId);
  if (all.every(({ outcome }) => outcome === undefined)) return;
  const isWanted = spec !== undefined && instanceCountOf(spec) > 0;
  const [current, old] = partition(all, (each) => isWanted && isCurrent(core, spec, each));
  const live = current.filter(
    (each) => each.goal === "Running" && each.condition !== "UnreachableInactive" && !isLeaving(core, each),
  );
  const room =
    !isWanted || isOnEveryAgent(spec) ? Infinity : Math.max(0, instanceCountOf(spec) - live.length);
  const ended = current.filter(hasEnded).sort((a, b) => Number(isFailed(a)) - Number(isFailed(b)));
  for (const instance of [...old, ...ended.slice(room)])
    if (instance.outcome !== undefined) requeueOrRemove(core, withoutOutcome(instance), "Scheduled");
}

function isFailed({ outcome }: Instance): boolean {
  return outcome === "failed";
}

/** How many instances should be running now. */
function wantedCount(spec: RunSpec, { ended }: InstancesByGoal): number {
  const remaining = Math.max(0, instanceCountOf(spec) - ended.length);
  return Math.min(remaining, restartPolicyOf(spec)?.concurrency ?? remaining);
}

function retireAll(core: Core, specId: PathId, reason: KillReason): void {
  for (const instance of instancesOf(core, specId))
    if (instance.goal === "Running") retireInstance(core, instance, reason);
}

function recordHealth(core: Core, spec: RunSpec): void {
  const count = instanceCountOf(spec);
  if (count === 0 || (core.readyCounts.get(spec.definition.id) ?? 0) < count || wasHealthy(core, spec))
    return;
  const current = instancesByGoal(core, spec).live.filter((each) => isCurrent(core, spec, each));
  if (stableInstances(core, spec, current).length >= Math.max(count, current.length)) markHealthy(core, spec);
}

function scale(core: Core, spec: RunSpec): void {
  const groups = instancesByGoal(core, spec);
  const [leaving, staying] = partition(groups.live, (each) => mustMove(core, spec, each));
  const pinned =
    core.draining.size + core.maintenance.size > 0 && staying.find((each) => isLeaving(core, each));
  if (pinned) recordSkip(core, pinned.specId, "pinned-instance", pinned.place?.host);
  const count = wantedCount(spec, groups);
  if (leaving.length === 0) {
    retireSurplus(core, spec, staying, staying.length - count);
    addInstances(core, spec, groups.stopped, count - staying.length, staying.length);
    return;
  }
  // Drops below the full count only if no surge is allowed.
  const { healthyMin, max } = boundsOf(core, spec, count);
  replaceInstances(core, spec, groups, staying, leaving, {
    healthyMin: max > count ? count : healthyMin,
    max,
  });
}

function rollingUpdate(core: Core, spec: RunSpec): void {
  const groups = instancesByGoal(core, spec);
  const isOld = (each: Instance): boolean => !isCurrent(core, spec, each) || mustMove(core, spec, each);
  const [old, current] = partition(groups.live, isOld);
  const { healthyMin, max } = boundsOf(core, spec, instanceCountOf(spec));
  const { concurrency = Infinity } = restartPolicyOf(spec) ?? {};
  // A failed instance counts as one that never becomes ready, and so halts the update.
  const completed = groups.ended.filter((each) => !isFailed(each)).length;
  replaceInstances(core, spec, groups, current, old, {
    healthyMin: Math.min(healthyMin - completed, concurrency - 1),
    max: Math.min(max - groups.ended.length, concurrency),
  });
}

/** Replaces old instances with new ones, as many at a time as the bounds allow. */
function replaceInstances(
  core: Core,
  spec: RunSpec,
  groups: InstancesByGoal,
  current: readonly Instance[],
  old: readonly Instance[],
  { healthyMin, max }: Bounds,
): void {
  const { live, stopped, terminating } = groups;
  const count = wantedCount(spec, groups);
  retireSurplus(core, spec, current, current.length - count);
  const readyCount =
    old.filter((each) => isReady(core, each)).length + settledInstances(core, spec, current).length;
  const { isReplacing } = targetOf(core, spec.definition.id);
  const repairs = isReplacing ? planRepairs(core, spec, old, { healthyMin, readyCount }) : undefined;
  const unwanted = inKillOrder(core, spec, old, current).filter((each) => repairs?.kept.has(each) !== true);
  const leavingFirst = partition(unwanted, (each) => mustMove(core, spec, each)).flat();
  const removed = killOld(core, spec, leavingFirst, readyCount - healthyMin, readyCount - count);
  const pinned = isResident(spec) ? old.length : 0;
  let headroom = max + (repairs?.extraSurge ?? 0) - (live.length + terminating.length - removed);
  if (repairs !== undefined) headroom -= startRepairs(core, repairs, headroom);
  addInstances(core, spec, stopped, Math.min(count - current.length - pinned, headroom), current.length);
}

interface Bounds {
  /** Minimum number of ready instances. */
  readonly healthyMin: number;
  /** Maximum number of instances. */
  readonly max: number;
}

/**
 * Computes the bounds of a rolling update as Marathon does. If they are equal, one is relaxed so that the update can
 * progress.
 */
function boundsOf(core: Core, spec: RunSpec, count: number): Bounds {
  const { maximumOverCapacity } = upgradeStrategyOf(spec);
  const healthyMin = healthyMinOf(spec, count);
  const hasNoSurge = isResident(spec) || mustStopFirst(core, spec);
  // The epsilon absorbs floating-point error in products such as 10 × 1.1.
  const max = hasNoSurge ? count : Math.floor(count * (1 + maximumOverCapacity) + 1e-6);
  if (healthyMin < max) return { healthyMin, max };
  return hasNoSurge ? { healthyMin: max - 1, max } : { healthyMin, max: healthyMin + 1 };
}

/**
 * @param old in kill order
 * @param spare how many ready instances may be killed now
 * @param replaced how many ready instances have a ready replacement already
 * @returns how many were removed immediately because they had no task
 */
function killOld(
  core: Core,
  spec: RunSpec,
  old: readonly Instance[],
  spare: number,
  replaced: number,
): number {
  const stopping = withinSpare(core, old, spare);
  const held = heldInstances(core, checksFor(core, spec, stopping, replaced));
  let removed = 0;
  for (const instance of stopping.filter((each) => !held.has(each))) {
    const reason = replacementReason(core, spec, instance);
    if (isResident(spec)) killInstance(core, instance, "Running", reason, versionOf(spec));
    else {
      retireInstance(core, instance, reason);
      if (instance.condition !== "Killing" && !core.state.instances.has(instance.id)) removed++;
    }
  }
  return removed;
}

function replacementReason(core: Core, spec: RunSpec, instance: Instance): KillReason {
  if (!mustMove(core, spec, instance)) return UPDATE;
  return { cause: instance.isMoving === true ? "rebalance" : "drain" };
}

function withinSpare(core: Core, old: readonly Instance[], spare: number): readonly Instance[] {
  let remaining = spare;
  return old.filter((each) => !isReady(core, each) || remaining-- > 0);
}

/** The checks that a rolling update to `spec` would begin with. */
export function firstChecksOf(core: Core, spec: RunSpec): readonly ReplacementCheck[] {
  const old = instancesByGoal(core, spec).live.filter((each) => !isCurrent(core, spec, each));
  const count = isOnEveryAgent(spec) ? old.length : instanceCountOf(spec);
  if (old.length === 0 || instanceCountOf(spec) === 0) return [];
  const readyCount = old.filter((each) => isReady(core, each)).length;
  const stopping = withinSpare(
    core,
    inKillOrder(core, spec, old),
    readyCount - boundsOf(core, spec, count).healthyMin,
  );
  return checksFor(core, spec, stopping, readyCount - count);
}

function retireSurplus(core: Core, spec: RunSpec, live: readonly Instance[], surplus: number): void {
  if (surplus <= 0) return;
  for (const instance of inKillOrder(core, spec, live).slice(0, surplus))
    retireInstance(core, instance, SCALE_DOWN);
}

/**
 * Restarts stopped instances on their volumes before it creates new ones.
 * @param existing the instances that already count toward the desired number
 */
function addInstances(
  core: Core,
  spec: RunSpec,
  stopped: readonly Instance[],
  count: number,
  existing: number,
): void {
  for (const instance of stopped.slice(0, Math.max(0, count))) {
    killInstance(core, instance, "Running", UPDATE, versionOf(spec));
  }
  // An instance that is still stopping returns to its volumes afterwards: a new one would start with empty volumes.
  const stopping = isResident(spec)
    ? instancesByGoal(core, spec).terminating.filter(({ goal }) => goal === "Stopped")
    : [];
  const missing = count - stopped.length - stopping.length;
  if (missing <= 0) return;
  const created = Math.max(0, Math.min(missing, queueRoomOf(core, spec, existing + stopped.length)));
  for (let made = 0; made < created; made++) createInstance(core, spec);
  if (created < missing) core.state.deferred.set(spec.definition.id, missing - created);
}

/**
 * For a run spec that runs on every agent, offers create the instances. This only kills duplicates and outdated
 * instances.
 */
function convergeEveryAgent(core: Core, spec: RunSpec, isReplacing: boolean): void {
  const { live, stopped, ended } = instancesByGoal(core, spec);
  const occupied = new Set(live.map(({ place }) => place?.agentId));
  const returning = stopped.filter(({ place }) => !occupied.has(place?.agentId));
  addInstances(core, spec, returning, returning.length, live.length);
  const [current, old] = partition(live, (each) => !isReplacing || isCurrent(core, spec, each));
  const served = new Set<string | undefined>();
  const stable = new Set(settledInstances(core, spec, current));
  for (const instance of inKillOrder(core, spec, current).toReversed()) {
    if (served.has(instance.place?.agentId)) retireInstance(core, instance, SCALE_DOWN);
    else if (!isReplacing || stable.has(instance)) served.add(instance.place?.agentId);
  }
  for (const each of ended) if (!isFailed(each)) served.add(each.place?.agentId);
  const [replaced, others] = partition(old, ({ place }) => served.has(place?.agentId));
  for (const instance of replaced) retireInstance(core, instance, UPDATE);
  // Vacated agents still count. Otherwise each kill would lower the minimum and allow the next kill.
  const vacated = vacatedAgents(core, spec.definition.id);
  for (const agentId of served) vacated.delete(agentId);
  const { healthyMin } = boundsOf(core, spec, new Set([...occupied, ...vacated]).size);
  const readyCount = others.filter((each) => isReady(core, each)).length + stable.size;
  killOld(core, spec, inKillOrder(core, spec, others), readyCount - healthyMin, 0);
  for (const { id, place } of others) {
    if (core.state.instances.get(id)?.goal === "Decommissioned") vacated.add(place?.agentId);
  }
}

/**
 * For a run spec that runs on every agent, returns a predicate for one batch of offers: may an instance start on this
 * agent? Each call scans only that agent's instances. All instances are counted at most once, and only if an update or
 * a volume requires it.
 */
export function vacanciesOf(core: Core, spec: RunSpec): (agentId: string) => boolean {
  const { id } = spec.definition;
  const size = (): number => core.state.instancesOf.get(id)?.size ?? 0;
  let sizeMax: number | undefined;
  // An instance that waits for its volumes has no task, so `instancesByAgent` omits it, like one that has ended.
  const idle = isResident(spec) || restartPolicyOf(spec) !== undefined ? instancesOf(core, id) : [];
  const taken = new Set(
    idle.filter((each) => hasVolumes(each) || hasEnded(each)).map(({ place }) => place?.agentId),
  );

  return (agentId) => {
    if (taken.has(agentId)) return false;
    const onAgent = [...(core.instancesByAgent.get(agentId) ?? [])].flatMap(
      (each) => core.state.instances.get(each) ?? [],
    );
    const here = onAgent.filter((each) => each.specId === id && each.condition !== "UnreachableInactive");
    if (here.length === 0) return true;
    if (here.some((each) => each.goal === "Running" && isCurrent(core, spec, each))) return false;
    sizeMax ??= size() + surgeOf(core, spec);
    return size() < sizeMax;
  };
}

/** How many more instances `upgradeStrategy` allows now. */
function surgeOf(core: Core, spec: RunSpec): number {
  const { live, terminating } = instancesByGoal(core, spec);
  const agents = new Set(live.map(({ place }) => place?.agentId));
  return boundsOf(core, spec, agents.size).max - live.length - terminating.length;
}

interface InstancesByGoal {
  /** Instances with the goal Running, launched or not. */
  readonly live: readonly Instance[];
  /** Stopped instances that retain their volumes. */
  readonly stopped: readonly Instance[];
  /** Instances that are being killed and will not be relaunched. */
  readonly terminating: readonly Instance[];
  /** Instances that their restart policy does not start again. */
  readonly ended: readonly Instance[];
}

function instancesByGoal(core: Core, spec: RunSpec): InstancesByGoal {
  const [live, stopped, terminating, ended]: [Instance[], Instance[], Instance[], Instance[]] = [
    [],
    [],
    [],
    [],
  ];
  for (const instance of instancesOf(core, spec.definition.id)) {
    if (instance.condition === "UnreachableInactive" || instance.isReplaced === true) continue;
    if (instance.outcome === "restarting") continue;
    if (hasEnded(instance)) ended.push(instance);
    else if (instance.goal === "Running") live.push(instance);
    else if (instance.goal === "Stopped" && isIdle(instance)) stopped.push(instance);
    else terminating.push(instance);
  }
  return { live, stopped, terminating, ended };
}

function isCurrent(core: Core, spec: RunSpec, { specId, specVersion }: Instance): boolean {
  const instanceSpec = core.state.versions.get(specId)?.get(specVersion);
  return instanceSpec !== undefined && configVersionOf(instanceSpec) === configVersionOf(spec);
}

function hasReachedTarget(core: Core, specId: PathId, { spec, isReplacing }: Target): boolean {
  if (spec === undefined) return instancesOf(core, specId).every(isRetained);
  const groups = instancesByGoal(core, spec);
  const { live, terminating, ended } = groups;
  const count = wantedCount(spec, groups);
  if (terminating.length > 0 || live.length < count || ended.some(isFailed)) return false;
  if (isReplacing && !live.every((each) => isCurrent(core, spec, each))) return false;
  if (isOnEveryAgent(spec)) return live.every((each) => isReady(core, each));
  // Replacements for instances on leaving agents may stay queued for a long time, and must not block the deployment.
  const leaving = live.filter((each) => mustMove(core, spec, each)).length;
  return live.length <= count + leaving && live.filter((each) => isReady(core, each)).length >= count;
}

/**
 * True if only the instance's volumes remain, or its claim to shared storage. An unreachable agent must not block the
 * deletion of a run spec.
 */
function isRetained(instance: Instance): boolean {
  const isUnreachable = Object.values(instance.tasks).some(({ state }) => state === "TASK_UNREACHABLE");
  return isUnreachable ? instance.goal !== "Running" : instance.goal === "Stopped" && isIdle(instance);
}
