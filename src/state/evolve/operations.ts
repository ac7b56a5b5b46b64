// Tracks finished operations until their framework acknowledges them.
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import type { AgentResourcesConverted, EventOf } from "../events.ts";
import type { ClusterState } from "../model.ts";

export function trackFinishedOperation(state: ClusterState, event: AgentResourcesConverted): void {
  const { by, agentId, operation: type, consumed, converted } = event;
  if (by === null || by.operationId === null || by.feedback === undefined) return;
  const { frameworkId, operationId, feedback } = by;
  const { number, role, againAt, waitMs } = feedback;
  const retry = { againAt, waitMs };
  const operation = {
    number,
    frameworkId,
    agentId,
    role,
    operationId,
    type,
    consumed,
    converted,
    told: retry,
  };
  state.operations.set(number, operation);
}

export function operationAcknowledged(
  state: ClusterState,
  { number }: EventOf<"OperationAcknowledged">,
): void {
  state.operations.delete(number);
}

export function operationsTold(state: ClusterState, { operations }: EventOf<"OperationsTold">): void {
  for (const { number, againAt, waitMs } of operations) {
    const known = state.operations.get(number);
    if (known !== undefined) state.operations.set(number, { ...known, told: { againAt, waitMs } });
  }
}

/** Removes the pending operations of a removed framework or agent. */
export function removeOperations(
  state: ClusterState,
  owner: { readonly frameworkId: FrameworkId } | { readonly agentId: AgentId },
): void {
  for (const [number, { frameworkId, agentId }] of state.operations) {
    const matches = "agentId" in owner ? owner.agentId === agentId : owner.frameworkId === frameworkId;
    if (matches) state.operations.delete(number);
  }
}
