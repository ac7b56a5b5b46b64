// Applies weight updates to the state and the allocator. As in Mesos, a weight that was reset stays listed, up to the limit.
import { setWeight, WEIGHT_MILLIS_DEFAULT } from "../../allocator/index.ts";
import type { EventOf } from "../events.ts";
import { WEIGHTS_MAX } from "../limits.ts";
import type { ClusterState } from "../model.ts";

export function weightsUpdated(state: ClusterState, { weights }: EventOf<"WeightsUpdated">): void {
  for (const { role, weightMillis } of weights) {
    state.weights.set(role, weightMillis);
    setWeight(state.allocator, role, weightMillis);
  }
  for (const [role, weightMillis] of state.weights) {
    if (state.weights.size <= WEIGHTS_MAX) break;
    if (weightMillis === WEIGHT_MILLIS_DEFAULT) state.weights.delete(role);
  }
}
