// Tells what keeps each machine that its pool has not returned. It runs the plan and the steps with which the leader decides.

import type { Millis } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { isPaused, plan } from "../../state/pools/sizing/decide.ts";
import type { KeepReason } from "../../state/pools/sizing/keep-reason.ts";
import { resizeAll } from "../../state/pools/sizing/resize.ts";

/**
 * By the machine's name. Has each machine with a connected agent, except those whose phase the leader is about to change.
 * @param state unfiltered
 */
export function keepReasonsOf(state: ClusterState, now: Millis): ReadonlyMap<string, KeepReason> {
  const resizes = resizeAll(plan(state, now), { now }, !isPaused(state, now));
  return new Map(resizes.flatMap(({ keepReasons }) => [...keepReasons]));
}
