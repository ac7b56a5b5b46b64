// Exponential launch backoff for failing run specs. The backoff resets when the configuration changes or after a long
// time without failures.

import { withSkew } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, delayedUntil, persist, specOf } from "../core.ts";
import { type Target, targetOf } from "../deployments/deployments.ts";
import { REFUSED_LAUNCH_DELAY_MS_MIN } from "../limits.ts";
import { requestOffers } from "../offers/revive.ts";
import { backoffOf, configVersionOf } from "../run-spec.ts";
import { recordRecovery } from "./failures.ts";

/**
 * Starts or increases the backoff after an instance terminated without being killed.
 * @param isRefused the master did not authorize the launch, so an immediate retry would fail too
 */
export function delayLaunches(core: Core, instance: Instance, isRefused: boolean): void {
  const spec = specOf(core, instance);
  if (spec === undefined || isReplaced(spec, targetOf(core, instance.specId))) return;
  const { ms: initialMs, factor, msMax } = backoffOf(spec);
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

/** Failures of the outgoing configuration must not delay the new one. */
function isReplaced(spec: RunSpec, target: Target): boolean {
  return (
    target.spec === undefined ||
    (target.isReplacing && configVersionOf(spec) !== configVersionOf(target.spec))
  );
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
