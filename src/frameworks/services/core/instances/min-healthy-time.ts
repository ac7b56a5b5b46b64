// Minimum healthy time for new instances. Without checks, an instance that crashes right after starting briefly looks
// ready, and must not cause old instances to be killed.

import { minOf } from "../../../../kernel/lists.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, steadySince } from "../core.ts";
import { MIN_HEALTHY_MS } from "../limits.ts";
import { hasHealthChecks, hasReadinessChecks } from "../run-spec.ts";
import { isReady } from "./instances.ts";

/**
 * Returns the ready instances. If the version has no checks, returns none until one of them has run for MIN_HEALTHY_MS.
 */
export function stableInstances(
  core: Core,
  spec: RunSpec,
  current: readonly Instance[],
): readonly Instance[] {
  const ready = current.filter((each) => isReady(core, each));
  if (ready.length === 0 || hasHealthChecks(spec) || hasReadinessChecks(spec)) return ready;
  if (ready.some(({ tasks }) => Object.values(tasks).some((task) => task.hasImageCheck))) return ready;
  const stableAt = minOf(ready.map(steadySince)) + MIN_HEALTHY_MS;
  if (core.nowMs >= stableAt) return ready;
  core.timers.add(stableAt, spec.definition.id);
  return [];
}
