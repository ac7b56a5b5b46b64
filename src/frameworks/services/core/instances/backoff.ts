// Exponential launch backoff for failing run specs. The backoff resets when the configuration changes or after a long
// time without failures.

import { toSteady, withSkew } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, delayedUntil, persist, requestOffers, specOf } from "../core.ts";
import type { Target } from "../deployments/deployments.ts";
import { REFUSED_LAUNCH_DELAY_MS_MIN, STABLE_MS_MIN } from "../limits.ts";
import { settingsOf } from "../settings/settings.ts";
import { isOutgoing, isReplaced, repairDelaysOf } from "./delays.ts";
import { recordRecovery } from "./failures.ts";

/**
 * Starts or increases the backoff after an instance terminated without being killed.
 * @param isRefused the master did not authorize the launch, so an immediate retry would fail too
 */
export function delayLaunches(core: Core, instance: Instance, isRefused: boolean): void {
  const spec = specOf(core, instance);
  if (spec === undefined || isOutgoing(core, spec)) return;
  const { ms: initialMs, factor, msMax } = settingsOf(spec).backoff;
  const previous = core.state.delays.get(instance.specId);
  // Failures during the current delay count as one.
  const until = delayedUntil(core, instance.specId);
  if (core.nowMs < until) return;
  const isRecent = previous !== undefined && core.nowMs < until + msMax;
  const ms = Math.min(isRecent ? Math.max(previous.ms, 1) * factor : initialMs, msMax);
  const waitMs = Math.max(ms, isRefused ? REFUSED_LAUNCH_DELAY_MS_MIN : 0);
  const delay = withSkew({ specVersion: instance.specVersion, ms, until: core.wallMs + waitMs }, core);
  core.state.delays.set(instance.specId, delay);
  persist(core, { kind: "delay", id: instance.specId, value: delay });
}

/** Call when an instance has ended. If an update is replacing it, it returns at once after a stable run. */
export function recordOutgoingExit(core: Core, instance: Instance): void {
  const spec = specOf(core, instance);
  if (instance.goal !== "Running" || spec === undefined || !isOutgoing(core, spec)) return;
  const wasStable = Object.values(instance.tasks).every(
    ({ startedAt, health, isReady }) =>
      startedAt !== undefined &&
      core.nowMs - toSteady(instance, startedAt) >= STABLE_MS_MIN &&
      health?.isHealthy !== false &&
      isReady !== false,
  );
  if (wasStable) repairDelaysOf(core, instance.specId)?.delete(instance.specId);
  else delayRepairs(core, spec);
}

/** The outgoing version has a backoff of its own, so that neither version delays the other. A failover resets it. */
export function delayRepairs(core: Core, spec: RunSpec, failures = 1): void {
  const { id } = spec.definition;
  const previous = repairDelaysOf(core, id)?.get(id);
  if (previous !== undefined && core.nowMs < previous.until) return;
  const { ms: initialMs, factor, msMax } = settingsOf(spec).backoff;
  const ms = Math.min(previous === undefined ? initialMs : Math.max(previous.ms, 1) * factor, msMax);
  repairDelaysOf(core, id)?.set(id, {
    ms,
    until: core.nowMs + ms,
    failures: (previous?.failures ?? 0) + failures,
  });
}

/**
 * Resets the backoff of a configuration that is being replaced, and the failure streak of a run spec that is stable
 * again.
 */
export function resetStaleDelay(core: Core, specId: PathId, target: Target): void {
  recordRecovery(core, specId);
  const delay = core.state.delays.get(specId);
  if (delay === undefined) return;
  const spec = core.state.versions.get(specId)?.get(delay.specVersion);
  if (spec === undefined || isReplaced(spec, target)) clearDelay(core, specId);
}

/** @returns false if the run spec has no delay */
export function clearDelay(core: Core, specId: PathId): boolean {
  if (!core.state.delays.has(specId)) return false;
  core.state.delays.delete(specId);
  persist(core, { kind: "delay", id: specId, value: undefined });
  const spec = core.state.specs.get(specId);
  if (spec !== undefined) requestOffers(core, spec);
  return true;
}
