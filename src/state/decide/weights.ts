// Role weights, set by an operator or, if none was ever set, by the master's flag.

import { hasFrameworks, WEIGHT_MILLIS_DEFAULT } from "../../allocator/index.ts";
import type { UpdateWeights } from "../commands.ts";
import type { Event, RoleWeight } from "../events.ts";
import { RESCINDED_OFFERS_MAX, WEIGHTS_MAX } from "../limits.ts";
import type { ClusterState } from "../model.ts";
import { unlistedRoles } from "../policy.ts";
import { accepted, type Decision, dropped, rejected } from "./decision.ts";
import { rescind } from "./offers/rescind.ts";

/**
 * Sets the weights. If any affected role or descendant has a framework, all offers are rescinded so that resources are
 * reallocated by the new weights.
 */
export function decideUpdateWeights(state: ClusterState, { weights }: UpdateWeights): Decision {
  if (weights.length === 0) return dropped();
  if (countWeights(state, weights) > WEIGHTS_MAX) {
    return rejected(
      "weights-refused",
      `At most ${WEIGHTS_MAX} roles can have a weight (WEIGHTS_MAX): reset unused ones to 1`,
    );
  }
  const [unlisted] = unlistedRoles(
    state.policy,
    weights.map(({ role }) => role),
  );
  if (unlisted !== undefined) return rejected("weights-refused", `Unknown role '${unlisted}'`);
  const affectsFrameworks = weights.some(({ role }) => hasFrameworks(state.allocator, role));
  return accepted([{ kind: "WeightsUpdated", weights }, ...(affectsFrameworks ? rescindAll(state) : [])]);
}

/** Weights that were reset give way to new ones. */
export function countWeights(state: ClusterState, changes: readonly RoleWeight[] = []): number {
  const all = new Map(state.weights);
  for (const { role, weightMillis } of changes) all.set(role, weightMillis);
  return [...all.values()].filter((each) => each !== WEIGHT_MILLIS_DEFAULT).length;
}

/** The flag's weights apply only if no weight was ever set. */
export function initialWeights(state: ClusterState, weights: readonly RoleWeight[]): readonly Event[] {
  return state.weights.size > 0 || weights.length === 0 ? [] : [{ kind: "WeightsUpdated", weights }];
}

function rescindAll(state: ClusterState): readonly Event[] {
  return rescind(state.offers.values().take(RESCINDED_OFFERS_MAX).toArray(), "weights-updated");
}
