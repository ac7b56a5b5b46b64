// Converges the instances of a run spec to its target: scales them, and performs rolling updates within the bounds of
// the upgrade strategy. Decisions depend only on the current state, so they resume unchanged after a failover.
import type { PathId } from "../definitions/types.ts";
import type { Instance, RunSpec } from "../model.ts";
import { endOldDelay } from "./backoff.ts";
import { type Core, instancesOf, tell } from "./core.ts";
import { wantOffers } from "./demand.ts";
import { type Aim, aimOf, isAwaited, reached } from "./deployments.ts";
import { markHealthy, wasHealthy } from "./healthy-versions.ts";
import { createInstance, endInstance, hasVolumes, isAtRest, isReady, retireInstance } from "./instances.ts";
import { inKillOrder } from "./kill-order.ts";
import { isLeaving } from "./leaving.ts";
import { provenOf } from "./proof.ts";
import { configOf, countOf, isOnEveryAgent, isResident, upgradeOf, versionOf } from "./spec.ts";
import { watch } from "./watch.ts";

export function tendAll(core: Core): void {
  // Run specs that become dirty during the loop are visited again.
  for (const specId of core.untended) {
    core.untended.delete(specId);
    tend(core, specId);
  }
}

function tend(core: Core, specId: PathId): void {
  const aim = aimOf(core, specId);
  endOldDelay(core, specId, aim);
  const delayedUntil = core.book.delays.get(specId)?.until ?? 0;
  let wakeAt = delayedUntil > core.nowMs ? delayedUntil : Number.POSITIVE_INFINITY;
  for (const instance of instancesOf(core, specId)) wakeAt = Math.min(wakeAt, watch(core, instance));
  const { spec } = aim;
  noteEverywhere(core, specId, spec);
  if (spec === undefined || countOf(spec) === 0) endAll(core, specId);
  else if (isOnEveryAgent(spec)) tendEverywhere(core, spec, aim.isReplacing);
  else if (aim.isReplacing) replace(core, spec);
  else scale(core, spec);
  if (spec !== undefined) recordHealth(core, spec);
  core.wakes.add(wakeAt, specId);
  if (isAwaited(core, specId) && isAsAimed(core, specId, aim)) {
    if (spec === undefined) tell(core, "app_terminated_event", { appId: specId });
    reached(core, specId);
  }
}

function noteEverywhere(core: Core, specId: PathId, spec: RunSpec | undefined): void {
  if (spec === undefined || countOf(spec) === 0 || !isOnEveryAgent(spec)) core.everywhere.delete(specId);
  else if (core.everywhere.get(specId) !== spec) {
    core.everywhere.set(specId, spec);
    wantOffers(core, spec);
  }
}

function endAll(core: Core, specId: PathId): void {
  for (const instance of instancesOf(core, specId))
    if (instance.goal === "Running") retireInstance(core, instance);
}

function recordHealth(core: Core, spec: RunSpec): void {
  const count = countOf(spec);
  if (count === 0 || (core.ready.get(spec.definition.id) ?? 0) < count || wasHealthy(core, spec)) return;
  const current = partsOf(core, spec).live.filter((each) => isCurrent(core, spec, each));
  if (provenOf(core, spec, current).length >= Math.max(count, current.length)) markHealthy(core, spec);
}

function scale(core: Core, spec: RunSpec): void {
  const parts = partsOf(core, spec);
  const [leaving, staying] = split(parts.live, (each) => mustMove(core, spec, each));
  const count = countOf(spec);
  if (leaving.length === 0) {
    endSurplus(core, spec, staying, staying.length - count);
    add(core, spec, parts.stopped, count - staying.length);
    return;
  }
  // Drops below the full count only if no surge is allowed.
  const { healthyMin, max } = boundsOf(spec, count);
  exchange(core, spec, parts, staying, leaving, { healthyMin: max > count ? count : healthyMin, max });
}

/** True if the instance's agent is leaving and no volume pins the instance to it. */
function mustMove(core: Core, spec: RunSpec, instance: Instance): boolean {
  return !isResident(spec) && isLeaving(core, instance);
}

function replace(core: Core, spec: RunSpec): void {
  const parts = partsOf(core, spec);
  const isOld = (each: Instance): boolean => !isCurrent(core, spec, each) || mustMove(core, spec, each);
  const [old, current] = split(parts.live, isOld);
  exchange(core, spec, parts, current, old, boundsOf(spec, countOf(spec)));
}

/** Replaces old instances with new ones, as many at a time as the bounds allow. */
function exchange(
  core: Core,
  spec: RunSpec,
  { live, stopped, ending }: Parts,
  current: readonly Instance[],
  old: readonly Instance[],
  { healthyMin, max }: Bounds,
): void {
  const count = countOf(spec);
  endSurplus(core, spec, current, current.length - count);
  const working = old.filter((each) => isReady(core, each)).length + provenOf(core, spec, current).length;
  const ended = endOld(core, spec, inKillOrder(core, spec, old, current), working - healthyMin);
  const left = isResident(spec) ? old.length : 0;
  const room = max - (live.length + ending.length - ended);
  add(core, spec, stopped, Math.min(count - current.length - left, room));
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
function boundsOf(spec: RunSpec, count: number): Bounds {
  const { minimumHealthCapacity, maximumOverCapacity } = upgradeOf(spec);
  // The epsilon absorbs floating-point error in products such as 10 × 1.1.
  const healthyMin = Math.ceil(count * minimumHealthCapacity - 1e-6);
  const max = isResident(spec) ? count : Math.floor(count * (1 + maximumOverCapacity) + 1e-6);
  if (healthyMin < max) return { healthyMin, max };
  return isResident(spec) ? { healthyMin: max - 1, max } : { healthyMin, max: healthyMin + 1 };
}

/**
 * @param old in kill order
 * @param spare how many ready instances may be killed now
 * @returns how many were removed immediately because they had no task
 */
function endOld(core: Core, spec: RunSpec, old: readonly Instance[], spare: number): number {
  let left = spare;
  let gone = 0;
  for (const instance of old) {
    if (instance.condition === "Killing" && !isResident(spec)) {
      retireInstance(core, instance);
      continue;
    }
    if (isReady(core, instance) && left-- <= 0) continue;
    if (isResident(spec)) endInstance(core, instance, "Running", versionOf(spec));
    else {
      retireInstance(core, instance);
      if (!core.book.instances.has(instance.id)) gone++;
    }
  }
  return gone;
}

function endSurplus(core: Core, spec: RunSpec, live: readonly Instance[], surplus: number): void {
  if (surplus <= 0) return;
  for (const instance of inKillOrder(core, spec, live).slice(0, surplus)) retireInstance(core, instance);
}

/** Restarts stopped instances on their volumes before it creates new ones. */
function add(core: Core, spec: RunSpec, stopped: readonly Instance[], count: number): void {
  for (const instance of stopped.slice(0, Math.max(0, count))) {
    endInstance(core, instance, "Running", versionOf(spec));
  }
  // An instance that is still stopping returns to its volumes afterwards: a new one would start with empty volumes.
  const stopping = isResident(spec)
    ? partsOf(core, spec).ending.filter(({ goal }) => goal === "Stopped")
    : [];
  for (let made = stopped.length + stopping.length; made < count; made++) createInstance(core, spec);
}

/**
 * For a run spec that runs on every agent, offers create the instances. This only kills duplicates and outdated
 * instances.
 */
function tendEverywhere(core: Core, spec: RunSpec, isReplacing: boolean): void {
  const { live, stopped } = partsOf(core, spec);
  const occupied = new Set(live.map(({ place }) => place?.agentId));
  const returning = stopped.filter(({ place }) => !occupied.has(place?.agentId));
  add(core, spec, returning, returning.length);
  const [current, old] = split(live, (each) => !isReplacing || isCurrent(core, spec, each));
  const served = new Set<string | undefined>();
  const proven = new Set(provenOf(core, spec, current));
  for (const instance of inKillOrder(core, spec, current).toReversed()) {
    if (served.has(instance.place?.agentId)) retireInstance(core, instance);
    else if (!isReplacing || proven.has(instance)) served.add(instance.place?.agentId);
  }
  const [replaced, others] = split(old, ({ place }) => served.has(place?.agentId));
  for (const instance of replaced) retireInstance(core, instance);
  const { healthyMin } = boundsOf(spec, occupied.size);
  const working = others.filter((each) => isReady(core, each)).length + proven.size;
  endOld(core, spec, inKillOrder(core, spec, others), working - healthyMin);
}

/**
 * For a run spec that runs on every agent, returns a predicate for one batch of offers: may an instance start on this
 * agent? Each call scans only that agent's instances. All instances are counted at most once, and only if an update or
 * a volume requires it.
 */
export function vacanciesOf(core: Core, spec: RunSpec): (agentId: string) => boolean {
  const { id } = spec.definition;
  const size = (): number => core.book.instancesOf.get(id)?.size ?? 0;
  let sizeMax: number | undefined;
  // An instance that waits for its volumes has no task, so `instancesByAgent` omits it.
  const withVolumes = new Set(
    (isResident(spec) ? instancesOf(core, id) : []).filter(hasVolumes).map(({ place }) => place?.agentId),
  );
  return (agentId) => {
    if (withVolumes.has(agentId)) return false;
    const onAgent = [...(core.onAgent.get(agentId) ?? [])].flatMap(
      (each) => core.book.instances.get(each) ?? [],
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
  const { live, ending } = partsOf(core, spec);
  const agents = new Set(live.map(({ place }) => place?.agentId));
  return boundsOf(spec, agents.size).max - live.length - ending.length;
}

interface Parts {
  /** Instances with the goal Running, launched or not. */
  readonly live: readonly Instance[];
  /** Stopped instances that retain their volumes. */
  readonly stopped: readonly Instance[];
  /** Instances that are being killed and will not be relaunched. */
  readonly ending: readonly Instance[];
}

function partsOf(core: Core, spec: RunSpec): Parts {
  const [live, stopped, ending]: [Instance[], Instance[], Instance[]] = [[], [], []];
  for (const instance of instancesOf(core, spec.definition.id)) {
    if (instance.condition === "UnreachableInactive" || instance.isReplaced === true) continue;
    if (instance.goal === "Running") live.push(instance);
    else if (instance.goal === "Stopped" && isAtRest(instance)) stopped.push(instance);
    else ending.push(instance);
  }
  return { live, stopped, ending };
}

function isCurrent(core: Core, spec: RunSpec, { specId, specVersion }: Instance): boolean {
  const own = core.book.versions.get(specId)?.get(specVersion);
  return own !== undefined && configOf(own) === configOf(spec);
}

function isAsAimed(core: Core, specId: PathId, { spec, isReplacing }: Aim): boolean {
  if (spec === undefined) return instancesOf(core, specId).every(isRetained);
  const { live, ending } = partsOf(core, spec);
  const count = countOf(spec);
  if (ending.length > 0 || live.length < count) return false;
  if (isReplacing && !live.every((each) => isCurrent(core, spec, each))) return false;
  if (isOnEveryAgent(spec)) return live.every((each) => isReady(core, each));
  // Replacements for instances on leaving agents may stay queued for a long time, and must not block the deployment.
  const leaving = live.filter((each) => mustMove(core, spec, each)).length;
  return live.length <= count + leaving && live.filter((each) => isReady(core, each)).length >= count;
}

/** True if only the instance's volumes remain. An unreachable agent must not block the deletion of a run spec. */
function isRetained(instance: Instance): boolean {
  const isUnreachable = Object.values(instance.tasks).some(({ state }) => state === "TASK_UNREACHABLE");
  return instance.goal === "Stopped" && (isAtRest(instance) || isUnreachable);
}

function split<Item>(items: readonly Item[], isFirst: (item: Item) => boolean): [Item[], Item[]] {
  const parts: [Item[], Item[]] = [[], []];
  for (const item of items) parts[isFirst(item) ? 0 : 1].push(item);
  return parts;
}
