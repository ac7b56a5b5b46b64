// The canaries of a deployment: when an update has them, when the deployment pauses, and their promotion.

import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { pinSecrets } from "../../../shared/tasks/secrets.ts";
import type { Promotion, PromotionRefusal } from "../../interfaces.ts";
import type { Canaries, RunSpec } from "../../model.ts";
import { canaryCountOf, canaryObstacleOf, promoteAfterSecondsOf } from "../canary-policy.ts";
import { type Core, emitEvent } from "../core.ts";
import { lastHealthyVersion } from "../instances/repairs.ts";
import { servingPredecessorOf } from "../instances/serving.ts";
import { PROMOTION_AFTER_FAILOVER_MS_MIN } from "../limits.ts";
import { configVersionOf, imagesOf, instanceCountOf, isSameConfig, versionOf } from "../run-spec.ts";
import { pinnableSecretsOf } from "../state/secret-versions.ts";
import { storeVersion, withVersion } from "../state/versions.ts";
import { deploymentFor, putDeployment, targetOf } from "./deployments.ts";

export function canariesOf(core: Core, specId: PathId): Canaries | undefined {
  return deploymentFor(core, specId)?.canaries?.[specId];
}

/** Undefined unless the run spec waits for a promotion. */
export function stableVersionOf(core: Core, specId: PathId): RunSpec | undefined {
  const canaries = canariesOf(core, specId);
  return canaries && core.state.versions.get(specId)?.get(canaries.stableVersion);
}

/** Call before `spec` becomes the desired version. Scaling keeps the canaries, and a restart replaces them, but adds none. */
export function planCanaries(core: Core, spec: RunSpec): Canaries | undefined {
  const { id } = spec.definition;
  const [old, existing] = [core.state.specs.get(id), canariesOf(core, id)];
  if (old && configVersionOf(old) === configVersionOf(spec)) return existing;
  const pulls = spec.imagePolicy?.pulls === true || imagesOf(spec).some(({ isForced }) => isForced);
  const isRestart = old !== undefined && isSameConfig(old, spec) && (existing !== undefined || !pulls);
  if (isRestart) return existing && { stableVersion: existing.stableVersion };
  const { spec: running } = targetOf(core, id);
  if (running === undefined || instanceCountOf(running) === 0 || canaryCountOf(spec) === 0) return undefined;
  const stable =
    stableVersionOf(core, id) ??
    lastHealthyVersion(core, spec) ??
    servingPredecessorOf(core.state, running) ??
    running;
  if ((canaryObstacleOf(spec) ?? canaryObstacleOf(stable)) !== undefined) return undefined;
  return isSameConfig(stable, spec) && !pulls ? undefined : { stableVersion: versionOf(stable) };
}

/** Replaces the stable instances too, with the images that they run now and the current secrets. Does nothing without canaries. */
export function restartStable(core: Core, specId: PathId, version: string): void {
  const stable = stableVersionOf(core, specId);
  if (stable === undefined) return;
  const { imagePolicy, createdBy } = stable;
  const restarted = withVersion(stable, stable, version, true);
  storeVersion(core, specId, {
    ...restarted,
    ...(imagePolicy && { imagePolicy }),
    ...pinSecrets(pinnableSecretsOf(stable), core.placement.secretVersion),
    ...(createdBy && { createdBy }),
  });
  putCanaries(core, specId, { ...canariesOf(core, specId), stableVersion: version });
}

/** Promotes the canaries once they have been healthy for the period in their label. */
export function recordCanaryHealth(core: Core, spec: RunSpec, isHealthy: boolean): void {
  const { id } = spec.definition;
  const canaries = canariesOf(core, id);
  if (canaries === undefined) return;
  const { healthySince = core.nowMs, ...others } = canaries;
  if (isHealthy !== (canaries.healthySince !== undefined))
    putCanaries(core, id, isHealthy ? { ...others, healthySince } : others);
  const seconds = promoteAfterSecondsOf(spec);
  if (!isHealthy || seconds === undefined || !core.isSubscribed) return;
  const confirmedAt =
    healthySince < core.subscribedAt ? core.subscribedAt + PROMOTION_AFTER_FAILOVER_MS_MIN : 0;
  const at = Math.max(healthySince + seconds * 1_000, confirmedAt);
  if (core.nowMs < at) core.timers.add(at, id);
  else promote(core, id, false);
}

/** @param force promotes canaries that are not healthy */
export function promote(core: Core, specId: PathId, force: boolean): Result<Promotion, PromotionRefusal> {
  const deployment = deploymentFor(core, specId);
  const canaries = canariesOf(core, specId);
  if (deployment === undefined || canaries === undefined) return err({ kind: "no-canaries" });
  if (canaries.healthySince === undefined && !force) return err({ kind: "unhealthy" });
  putCanaries(core, specId, undefined);
  core.dirty.add(specId);
  emitEvent(core, "canaries_promoted_event", { runSpecId: specId, deploymentId: deployment.id });
  return ok({ deploymentId: deployment.id, version: deployment.version });
}

function putCanaries(core: Core, specId: PathId, value: Canaries | undefined): void {
  const deployment = deploymentFor(core, specId);
  if (deployment === undefined) return;
  const { [specId]: _, ...others } = deployment.canaries ?? {};
  putDeployment(core, { ...deployment, canaries: { ...others, ...(value && { [specId]: value }) } });
}
