// Exponential launch backoff for failing run specs. The backoff resets when the configuration changes or after a long
// time without failures.

import type { PathId } from "../definitions/types.ts";
import type { Instance, RunSpec } from "../model.ts";
import { type Core, keep, specOf } from "./core.ts";
import { wantOffers } from "./demand.ts";
import { type Aim, aimOf } from "./deployments.ts";
import { noteRecovery } from "./failures.ts";
import { backoffOf, configOf } from "./spec.ts";

/** Starts or increases the backoff after an instance terminated without being killed. */
export function delayLaunches(core: Core, instance: Instance): void {
  const spec = specOf(core, instance);
  if (spec === undefined || isReplaced(spec, aimOf(core, instance.specId))) return;
  const { ms: first, factor, msMax } = backoffOf(spec);
  const known = core.book.delays.get(instance.specId);
  // Failures during the current delay count as one.
  if (known !== undefined && core.nowMs < known.until) return;
  const isRecent = known !== undefined && core.nowMs < known.until + msMax;
  const ms = Math.min(isRecent ? Math.max(known.ms, 1) * factor : first, msMax);
  const delay = { specVersion: instance.specVersion, ms, until: core.nowMs + ms };
  core.book.delays.set(instance.specId, delay);
  keep(core, { kind: "delay", id: instance.specId, value: delay });
}

/**
 * Resets the backoff of a configuration that is being replaced, and the failure streak of a run spec that is stable
 * again.
 */
export function endOldDelay(core: Core, specId: PathId, aim: Aim): void {
  noteRecovery(core, specId);
  const delay = core.book.delays.get(specId);
  if (delay === undefined) return;
  const spec = core.book.versions.get(specId)?.get(delay.specVersion);
  if (spec === undefined || isReplaced(spec, aim)) forgetDelay(core, specId);
}

/** Failures of the outgoing configuration must not delay the new one. */
function isReplaced(spec: RunSpec, aim: Aim): boolean {
  return aim.spec === undefined || (aim.isReplacing && configOf(spec) !== configOf(aim.spec));
}

/** @returns false if the run spec has no delay */
export function forgetDelay(core: Core, specId: PathId): boolean {
  if (!core.book.delays.has(specId)) return false;
  core.book.delays.delete(specId);
  keep(core, { kind: "delay", id: specId, value: undefined });
  const spec = core.book.specs.get(specId);
  if (spec !== undefined) wantOffers(core, spec);
  return true;
}
