// Converges the instances of a run spec to its target: scales them, and performs rolling updates within the bounds of
// the upgrade strategy. Decisions depend only on the current state, so they resume unchanged after a failover.

import type { KillReason } from "../../../../kernel/declarations/kill-cause.ts";
import { partition } from "../../../../kernel/lists.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { followPart } from "../applications/progress.ts";
import { type Core, emitEvent, guardSpec, instancesOf } from "../core.ts";
import { stableVersionOf } from "../deployments/canaries.ts";
import { completeAction, isAwaited, type Target, targetOf } from "../deployments/deployments.ts";
import { recordPause, trackStops } from "../deployments/pauses.ts";
import { convergeMembers } from "../members/converge.ts";
import { awaitingVolumes, convergeRelease, stopForRelease } from "../releases/converge-release.ts";
import { serviceOfRelease } from "../releases/release-spec.ts";
import { hasEnded } from "../restart-policy.ts";
import { hasMembers, instanceCountOf, isOnEveryAgent } from "../run-spec.ts";
import { checkMoves } from "../spread/moves.ts";
import { markHealthy, wasHealthy } from "../state/healthy-versions.ts";
import { resetStaleDelay } from "./backoff.ts";
import { instancesByGoal, isCurrent, isFailed, wantedCount } from "./by-goal.ts";
import { recordDataHost } from "./data-host.ts";
import { nextDelayEnd } from "./delays.ts";
import { convergeEveryAgent, trackEveryAgentSpec } from "./every-agent.ts";
import { pruneExpunged } from "./expunged.ts";
import { expireHandovers } from "./handover.ts";
import { isIdle, isReady, requeueOrRemove, retireInstance } from "./instances.ts";
import { checkWindows, isLeaving, mustMove } from "./leaving-agents.ts";
import { hasCrashedLate, isWatched, stableInstances } from "./min-healthy-time.ts";
import { trackMixing } from "./mixing.ts";
import { withoutOutcome } from "./outcomes.ts";
import { isRepairWindowFull, takeTurn } from "./pacing.ts";
import { makeRoomForRepairs } from "./repair-room.ts";
import { recordEnded } from "./repairs.ts";
import { SCALE_DOWN } from "./replace.ts";
import { finishChecks } from "./replacement-checks.ts";
import { rollingUpdate, runCanaries, scale } from "./replicated.ts";
import { checkTimeouts } from "./timeouts.ts";

/** @param mayWait whether a large run spec may stay dirty until its turn */
export function convergeAll(core: Core, mayWait: (specId: PathId) => boolean): void {
  const deploymentIds = new Set<string | undefined>();
  // Run specs that become dirty during the loop are visited again.
  for (const specId of core.dirty) {
    if (mayWait(specId) && !takeTurn(core, specId)) continue;
    core.dirty.delete(specId);
    const released = serviceOfRelease(specId);
    guardSpec(core, specId, () => {
      if (released === undefined) converge(core, specId);
      convergeRelease(core, released ?? specId);
      followPart(core, specId);
    });
    deploymentIds.add(core.deploymentOf.get(specId));
  }
  for (const id of deploymentIds) if (id !== undefined) recordPause(core, id);
}

/** Opens the next window for lost instances, and fills it with those of the run specs that have waited longest. */
export function resumeRepairs(core: Core): void {
  core.repairCount = 0;
  for (const specId of core.delayedRepairs) {
    if (isRepairWindowFull(core)) return;
    core.delayedRepairs.delete(specId);
    core.dirty.add(specId);
    convergeAll(core, (each) => each !== specId);
  }
}

function converge(core: Core, specId: PathId): void {
  const target = targetOf(core, specId);
  resetStaleDelay(core, specId, target);
  let wakeAt = checkWindows(core, specId);
  for (const instance of instancesOf(core, specId)) wakeAt = Math.min(wakeAt, checkTimeouts(core, instance));
  wakeAt = Math.min(wakeAt, checkMoves(core, specId));
  const { spec } = target;
  trackEveryAgentSpec(core, specId, spec);
  forgetOutcomes(core, specId, spec);
  pruneExpunged(core, specId);
  core.state.deferred.delete(specId);
  const stable = target.isReplacing ? stableVersionOf(core, specId) : undefined;
  if (spec !== undefined) recordDataHost(core, spec);
  const released = awaitingVolumes(core, specId);
  if (released !== undefined) stopForRelease(core, released);
  else if (spec === undefined) retireAll(core, specId, { cause: "deleted" });
  else if (instanceCountOf(spec) === 0) retireAll(core, specId, SCALE_DOWN);
  else if (hasMembers(spec)) convergeMembers(core, spec, target.isReplacing);
  else if (isOnEveryAgent(spec)) convergeEveryAgent(core, spec, target.isReplacing);
  else if (stable !== undefined) runCanaries(core, spec, stable);
  else if (target.isReplacing) rollingUpdate(core, spec);
  else scale(core, spec);
  if (spec !== undefined && target.isReplacing) makeRoomForRepairs(core, spec);
  if (spec !== undefined && target.isReplacing && stable === undefined) trackMixing(core, spec);
  expireHandovers(core, specId, spec);
  if (spec !== undefined && stable === undefined) recordHealth(core, spec);
  core.timers.add(Math.min(wakeAt, nextDelayEnd(core, specId), finishChecks(core, specId)), specId);
  if (stable === undefined && isAwaited(core, specId) && hasReachedTarget(core, specId, target)) {
    if (spec === undefined) emitEvent(core, "app_terminated_event", { appId: specId });
    completeAction(core, specId);
  } else if (stable === undefined) trackStops(core, specId, spec);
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
  recordEnded(core, specId, old.filter(hasEnded));
  for (const instance of [...old, ...ended.slice(room)])
    if (instance.outcome !== undefined) requeueOrRemove(core, withoutOutcome(instance), "Scheduled");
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

function hasReachedTarget(core: Core, specId: PathId, { spec, isReplacing }: Target): boolean {
  if (spec === undefined) return instancesOf(core, specId).every(isRetained);
  const groups = instancesByGoal(core, spec);
  const { live, terminating, ended } = groups;
  const count = wantedCount(spec, groups);
  if (terminating.length > 0 || live.length < count || ended.some(isFailed)) return false;
  if (isReplacing && hasCrashedLate(core, spec)) return false;
  if (isReplacing && !live.every((each) => isCurrent(core, spec, each))) return false;
  const working = isWatched(core, spec)
    ? stableInstances(core, spec, live)
    : live.filter((each) => isReady(core, each));
  if (isOnEveryAgent(spec)) return working.length === live.length;
  // Replacements for instances on leaving agents may stay queued for a long time, and must not block the deployment.
  const leaving = live.filter((each) => mustMove(core, spec, each)).length;
  return live.length <= count + leaving && working.length >= count;
}

/**
 * True if only the instance's volumes remain, or its claim to shared storage. An unreachable agent must not block the
 * deletion of a run spec.
 */
function isRetained(instance: Instance): boolean {
  const isUnreachable = Object.values(instance.tasks).some(({ state }) => state === "TASK_UNREACHABLE");
  return isUnreachable ? instance.goal !== "Running" : instance.goal === "Stopped" && isIdle(instance);
}
