// Stops an instance on a draining agent that has had no replacement for its handover time, if the service keeps its
// minimum without it. Otherwise the instance keeps running, and the drain waits.

import { DEFAULT_HANDOVER } from "../../../../kernel/declarations/handover-label.ts";
import { minOf, partition } from "../../../../kernel/lists.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, specOf } from "../core.ts";
import { stableVersionOf } from "../deployments/canaries.ts";
import { DRAIN_WAIT_REPORTED_MS } from "../limits.ts";
import { healthyMinOf, instanceCountOf, isOnEveryAgent } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { recordSkip } from "../state/skips.ts";
import { instancesByGoal, isCurrent } from "./by-goal.ts";
import { isReady, retireInstance } from "./instances.ts";
import { mustMove } from "./leaving-agents.ts";
import { stableInstances } from "./min-healthy-time.ts";
import { outgoingCountOf } from "./repairs.ts";

export function expireHandovers(core: Core, specId: PathId, spec: RunSpec | undefined): void {
  const earlier = core.handovers.get(specId);
  core.handovers.delete(specId);
  if (spec === undefined || core.draining.size === 0 || isOnEveryAgent(spec)) return;
  const { live } = instancesByGoal(core, spec);
  const leaving = live.filter(
    (each) => each.condition === "Running" && core.draining.has(each.place?.agentId ?? ""),
  );
  if (leaving.length === 0) return;
  const sinceOf = ({ id }: Instance): number => earlier?.get(id) ?? core.nowMs;
  core.handovers.set(specId, new Map(leaving.map((each) => [each.id, sinceOf(each)])));
  for (const instance of leaving) reportWait(core, instance, sinceOf(instance));
  const movable = leaving.filter((each) => mustMove(core, specOf(core, each) ?? spec, each));
  const endOf = (each: Instance): number => sinceOf(each) + handoverMsOf(specOf(core, each) ?? spec);
  const [overdue, others] = partition(movable, (each) => endOf(each) <= core.nowMs);
  core.timers.add(minOf(others.map(endOf)), specId);
  const { counted, healthyMin } = minimumOf(core, spec, live);
  for (const instance of overdue) {
    if (counted.size - Number(counted.has(instance)) < Math.max(1, healthyMin)) continue;
    counted.delete(instance);
    retireInstance(core, instance, { cause: "drain" });
  }
}

function reportWait(core: Core, { specId, place }: Instance, since: number): void {
  const at = since + DRAIN_WAIT_REPORTED_MS;
  if (core.nowMs < at) core.timers.add(at, specId);
  else recordSkip(core, specId, "drain-waits", place?.host);
}

/** Canaries do not count toward the minimum. */
function minimumOf(core: Core, spec: RunSpec, live: readonly Instance[]) {
  const [current, old] = partition(live, (each) => isCurrent(core, spec, each));
  const ready = old.filter((each) => isReady(core, each));
  const stable = stableVersionOf(core, spec.definition.id);
  if (stable !== undefined && old.length > 0)
    return { counted: new Set(ready), healthyMin: healthyMinOf(stable, outgoingCountOf(core, spec)) };
  const counted = new Set([...ready, ...stableInstances(core, spec, current)]);
  return { counted, healthyMin: healthyMinOf(spec, instanceCountOf(spec)) };
}

/** A pod's containers stop together, so the shortest time applies. */
function handoverMsOf(spec: RunSpec): number {
  const { containers, handoverSeconds = Number(DEFAULT_HANDOVER) } = settingsOf(spec);
  return minOf(containers.map((each) => each.handoverSeconds ?? handoverSeconds)) * 1_000;
}
