// Minimum healthy time for new instances. Without checks, an instance that crashes right after starting briefly looks
// ready, and must not cause old instances to be killed.

import { minOf } from "../../../kernel/lists.ts";
import type { Instance, RunSpec } from "../model.ts";
import type { Core } from "./core.ts";
import { isReady } from "./instances.ts";
import { PROOF_MS } from "./limits.ts";
import { hasHealthChecks, hasReadinessChecks } from "./spec.ts";

/**
 * Returns the ready instances. If the version has no checks, returns none until one of them has run for MIN_HEALTHY_MS.
 */
export function provenOf(core: Core, spec: RunSpec, current: readonly Instance[]): readonly Instance[] {
  const ready = current.filter((each) => isReady(core, each));
  if (ready.length === 0 || hasHealthChecks(spec) || hasReadinessChecks(spec)) return ready;
  const provenAt = minOf(ready.map(({ since }) => since)) + PROOF_MS;
  if (core.nowMs >= provenAt) return ready;
  core.wakes.add(provenAt, spec.definition.id);
  return [];
}
