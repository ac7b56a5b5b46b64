// Applies weight updates to the state, which retains every weight ever set, and to the allocator.
import { setWeight } from "../../allocator/index.ts";
import type { EventOf } from "../events.ts";
import type { ClusterState } from "../model.ts";

export function weightsUpdated(state: ClusterState, { weights }: EventOf<"WeightsUpdated">): void {
  for (const { role, weightMillis } of weights) {
    state.weights.set(role, weightMillis);
    setWeight(state.allocator, role, weightMillis);
  }
}
