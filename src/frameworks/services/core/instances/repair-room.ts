// Gives the resources and the quota of new instances that are not ready to the repairs that find no room.
//
// The scheduler cannot know whether that helps, so it stops a few at a time and launches none meanwhile. If the repairs
// still wait after the last one, it leaves the new version alone, which may only be slow to start.

import { partition } from "../../../../kernel/lists.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, type RepairWait, requestOffers, specOf } from "../core.ts";
import { progressOf } from "../deployments/deployments.ts";
import { REPAIR_WAIT_FACTOR, REPAIR_WAIT_MS, REPAIR_WAIT_MS_MAX } from "../limits.ts";
import { isJob } from "../restart-policy.ts";
import { ownsData } from "../run-spec.ts";
import { instancesByGoal, isCurrent } from "./by-goal.ts";
import { repairDelaysOf } from "./delays.ts";
import { isIdle, isReady, retireInstance } from "./instances.ts";
import { inKillOrder } from "./kill-order.ts";
import { UPDATE } from "./replace.ts";

/** Call during an update, after the run spec has converged. */
export function makeRoomForRepairs(core: Core, spec: RunSpec): void {
  const { id } = spec.definition;
  const waits = progressOf(core, id)?.repairWaits;
  const earlier = waits?.get(id);
  const next = core.launchQueue.has(id) ? nextWait(core, spec, earlier) : undefined;
  core.timers.add(next?.until ?? Infinity, id);
  if (next === earlier) return;
  if (next === undefined) waits?.delete(id);
  else waits?.set(id, next);
  if (earlier?.phase === "yielding") requestOffers(core, spec);
}

function nextWait(core: Core, spec: RunSpec, wait: RepairWait | undefined): RepairWait | undefined {
  const { live, terminating } = instancesByGoal(core, spec);
  const [current, old] = partition(live, (each) => isCurrent(core, spec, each));
  const waiting = old.filter(isIdle);
  if (waiting.length === 0) return undefined;
  const until = core.nowMs + REPAIR_WAIT_MS;
  if (wait === undefined) return { phase: "waiting", until: firstYieldAt(core, spec, old) };
  if (core.nowMs < wait.until) return wait;
  for (const each of waiting) requestOffers(core, specOf(core, each) ?? spec);
  if (wait.phase === "yielding" && terminating.length > 0) return { ...wait, until };
  const placed = current.filter((each) => !isIdle(each) && each.condition !== "Unreachable");
  if (stopUnready(core, spec, placed, waiting.length) > 0) return { phase: "yielding", until };
  return wait.phase === "yielding" ? { phase: "futile", until: Infinity } : { ...wait, until };
}

/** If the old version fails too, the update may be the fix. Each further failure gives it more time to become ready. */
function firstYieldAt(core: Core, { definition: { id } }: RunSpec, old: readonly Instance[]): number {
  const { until = 0, failures = 1 } = repairDelaysOf(core, id)?.get(id) ?? {};
  const factor = old.some((each) => isReady(core, each)) ? 1 : REPAIR_WAIT_FACTOR ** (failures - 1);
  return Math.max(until, core.nowMs + Math.min(REPAIR_WAIT_MS * factor, REPAIR_WAIT_MS_MAX));
}

/** Stops up to `count` of these new instances. @returns how many */
export function stopUnready(core: Core, spec: RunSpec, current: readonly Instance[], count: number): number {
  if (count <= 0 || isJob(spec) || ownsData(spec)) return 0;
  const unready = current.filter((each) => !isReady(core, each));
  const stopping = inKillOrder(core, spec, unready).slice(0, count);
  for (const instance of stopping) retireInstance(core, instance, UPDATE);
  return stopping.length;
}
