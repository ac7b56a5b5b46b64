// A convergence reads all instances of its run spec. While status updates keep arriving, large run specs therefore take
// turns, and each turn covers all updates since the last one.
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Core } from "../core.ts";
import { CONVERGED_INSTANCES_AT_ONCE, CONVERGED_INSTANCES_PER_MS, LARGE_SPEC_INSTANCES } from "../limits.ts";

/** Returns false, and sets a timer, if the run spec must wait. */
export function takeTurn(core: Core, specId: PathId): boolean {
  const size = core.state.instancesOf.get(specId)?.size ?? 0;
  if (size <= LARGE_SPEC_INSTANCES) return true;
  if (core.nowMs < core.nextTurnAt) {
    core.timers.add(core.nextTurnAt);
    return false;
  }
  const earliest = core.nowMs - CONVERGED_INSTANCES_AT_ONCE / CONVERGED_INSTANCES_PER_MS;
  core.nextTurnAt = Math.max(core.nextTurnAt, earliest) + Math.ceil(size / CONVERGED_INSTANCES_PER_MS);
  return true;
}
