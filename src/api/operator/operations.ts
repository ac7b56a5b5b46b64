// The operator calls RESERVE_RESOURCES, UNRESERVE_RESOURCES, CREATE_VOLUMES, DESTROY_VOLUMES, GROW_VOLUME,
// SHRINK_VOLUME and GET_OPERATIONS, with Mesos' error messages. The legacy endpoints use them too.
import type { ConversionType } from "../../allocator/index.ts";
import type {
  MasterCall,
  MasterResponseGetOperations,
  OperationStatus,
  Operation as WireOperation,
  Resource as WireResource,
} from "../../contract/types.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import type { Conversion } from "../../state/commands.ts";
import type { ClusterState, FinishedOperation } from "../../state/model.ts";
import { uuidOf } from "../../state/operation-uuids.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import { operationToWire, toConversion, toResizeConversion } from "../convert/operations.ts";
import { bytesOf } from "../convert/uuids.ts";
import { badRequest, empty, type Reply } from "../http/reply.ts";
import type { OperatorExchange } from "./exchange.ts";
import { agentPid } from "./views.ts";

interface AgentOperation {
  readonly type: ConversionType;
  readonly agentId: string;
  readonly resources: readonly WireResource[];
  readonly source?: readonly WireResource[] | undefined;
}

export function growVolume(exchange: OperatorExchange, { grow_volume }: MasterCall): Reply | Promise<Reply> {
  if (grow_volume === undefined) return badRequest("No volume is specified");
  const { agent_id, volume, addition } = grow_volume;
  const wire = { type: "GROW_VOLUME", operationId: null, volume, addition } as const;
  return submitOperation(
    exchange.context,
    agent_id?.value ?? "",
    toResizeConversion(wire, null),
    exchange.target,
  );
}

export function shrinkVolume(
  exchange: OperatorExchange,
  { shrink_volume }: MasterCall,
): Reply | Promise<Reply> {
  if (shrink_volume === undefined) return badRequest("No volume is specified");
  const { agent_id, volume, subtract } = shrink_volume;
  const wire = { type: "SHRINK_VOLUME", operationId: null, volume, subtract } as const;
  return submitOperation(
    exchange.context,
    agent_id?.value ?? "",
    toResizeConversion(wire, null),
    exchange.target,
  );
}

export function getOperations(state: ClusterState): MasterResponseGetOperations {
  return { operations: [...state.operations.values()].map(operationView) };
}

function operationView(operation: FinishedOperation): WireOperation {
  const { number, frameworkId, agentId, operationId } = operation;
  const status: OperationStatus = {
    operation_id: { value: operationId },
    state: "OPERATION_FINISHED",
    uuid: { value: bytesOf(uuidOf("status", number)) },
    agent_id: { value: agentId },
  };
  return {
    framework_id: { value: frameworkId },
    agent_id: { value: agentId },
    info: operationToWire(operation),
    latest_status: status,
    statuses: [status],
    uuid: { value: bytesOf(uuidOf("operation", number)) },
  };
}

/** Applies an operation from an operator call or from a legacy endpoint's form. */
export function applyAgentOperation(
  context: ApiContext,
  { type, agentId, resources, source }: AgentOperation,
  target: string,
): Promise<Reply> {
  const operation = toConversion({ type, operationId: null, resources, source }, null);
  return submitOperation(context, agentId, operation, target);
}

/**
 * Responds with 202 on success, 400 if the operation is invalid, and 409 if its resources are unavailable.
 * @param target path and query
 */
async function submitOperation(
  context: ApiContext,
  agentId: string,
  operation: Conversion,
  target: string,
): Promise<Reply> {
  const id = asId<AgentId>(agentId);
  const agent = context.master.state().agents.get(id);
  const outcome = await context.master.submit({ kind: "operate", agentId: id, operation });
  if (outcome.kind === "rejected" && outcome.rejection.code === "operation-invalid" && agent !== undefined) {
    const agentDescription = `${id} at ${agentPid(agent.spec)} (${agent.spec.hostname})`;
    const text = `Invalid ${operation.type} operation on agent ${agentDescription}: ${outcome.rejection.message}`;
    return confirmReply(context, badRequest(text), target);
  }
  return replyToOutcome(context, outcome, empty(202), target);
}
