// Minimum healthy time for new instances. Without checks, an instance that crashes right after starting briefly looks
// ready, and must not cause old instances to be killed.

import { maxOf, minOf } from "../../../../kernel/lists.ts";
import { toSteady } from "../../../runtime/steady-time.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, steadySince } from "../core.ts";
import { MIN_HEALTHY_MS } from "../limits.ts";
import { hasHealthChecks, hasReadinessChecks } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { isReady } from "./instances.ts";

/** The instances that let a rolling update continue. */
export function settledInstances(
  core: Core,
  spec: RunSpec,
  current: readonly Instance[],
): readonly Instance[] {
  const stable = stableInstances(core, spec, current);
  const delayMs = settingsOf(spec).rollout.updateDelayMs;
  if (delayMs === 0) return stable;
  const settledAt = (instance: Instance) => {
    const times = Object.values(instance.tasks).map(({ health }) => health?.firstSuccess ?? 0);
    return Math.min(core.nowMs, toSteady(instance, maxOf(times, instance.since))) + delayMs;
  };
  core.timers.add(minOf(stable.map(settledAt).filter((at) => at > core.nowMs)), spec.definition.id);
  return stable.filter((each) => settledAt(each) <= core.nowMs);
}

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
