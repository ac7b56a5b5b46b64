// What fails is started again more and more slowly. A new configuration begins anew, and so does what has not failed for long.

import type { PathId } from "../definitions/types.ts";
import type { Instance, RunSpec } from "../model.ts";
import { type Core, keep, specOf } from "./core.ts";
import { wantOffers } from "./demand.ts";
import { type Aim, aimOf } from "./deployments.ts";
import { noteRecovery } from "./failures.ts";
import { backoffOf, configOf } from "./spec.ts";

/** An instance has ended by itself. */
export function delayLaunches(core: Core, instance: Instance): void {
  const spec = specOf(core, instance);
  if (spec === undefined || isReplaced(spec, aimOf(core, instance.specId))) return;
  const { ms: first, factor, msMax } = backoffOf(spec);
  const known = core.book.delays.get(instance.specId);
  // Several that fail at once, or during the delay, count once.
  if (known !== undefined && core.nowMs < known.until) return;
  const isRecent = known !== undefined && core.nowMs < known.until + msMax;
  const ms = Math.min(isRecent ? Math.max(known.ms, 1) * factor : first, msMax);
  const delay = { specVersion: instance.specVersion, ms, until: core.nowMs + ms };
  core.book.delays.set(instance.specId, delay);
  keep(core, { kind: "delay", id: instance.specId, value: delay });
}

/** The delay of a configuration ends when another takes its place; its failure streak ends when it is stable again. */
export function endOldDelay(core: Core, specId: PathId, aim: Aim): void {
  noteRecovery(core, specId);
  const delay = core.book.delays.get(specId);
  if (delay === undefined) return;
  const spec = core.book.versions.get(specId)?.get(delay.specVersion);
  if (spec === undefined || isReplaced(spec, aim)) forgetDelay(core, specId);
}

/** What fails while it is replaced says nothing of what comes. */
function isReplaced(spec: RunSpec, aim: Aim): boolean {
  return aim.spec === undefined || (aim.isReplacing && configOf(spec) !== configOf(aim.spec));
}

/** False: there is none. */
export function forgetDelay(core: Core, specId: PathId): boolean {
  if (!core.book.delays.has(specId)) return false;
  core.book.delays.delete(specId);
  keep(core, { kind: "delay", id: specId, value: undefined });
  const spec = core.book.specs.get(specId);
  if (spec !== undefined) wantOffers(core, spec);
  return true;
}
