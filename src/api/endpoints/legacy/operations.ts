// `/reserve`, `/unreserve`, `/create-volumes` and `/destroy-volumes`: a form with `slaveId` and a list of resources in JSON.
import { decodeJson } from "../../../contract/codec/codec.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import type { AgentID, Resource } from "../../../contract/types.ts";
import { badRequest, type Reply } from "../../http/reply.ts";
import type { CallParser, PathRequest } from "../request.ts";
import { wrapList } from "./wrap-list.ts";

interface Operation {
  readonly agent_id: AgentID;
  readonly resources: readonly Resource[];
}

export const parseReserve: CallParser<"RESERVE_RESOURCES"> = (request) => {
  const operation = parseOperationForm(request, "resources");
  return "status" in operation ? operation : { type: "RESERVE_RESOURCES", reserve_resources: operation };
};

export const parseUnreserve: CallParser<"UNRESERVE_RESOURCES"> = (request) => {
  const operation = parseOperationForm(request, "resources");
  return "status" in operation ? operation : { type: "UNRESERVE_RESOURCES", unreserve_resources: operation };
};

export const parseCreateVolumes: CallParser<"CREATE_VOLUMES"> = (request) => {
  const operation = parseOperationForm(request, "volumes");
  if ("status" in operation) return operation;
  return {
    type: "CREATE_VOLUMES",
    create_volumes: { agent_id: operation.agent_id, volumes: operation.resources },
  };
};

export const parseDestroyVolumes: CallParser<"DESTROY_VOLUMES"> = (request) => {
  const operation = parseOperationForm(request, "volumes");
  if ("status" in operation) return operation;
  return {
    type: "DESTROY_VOLUMES",
    destroy_volumes: { agent_id: operation.agent_id, volumes: operation.resources },
  };
};

function parseOperationForm({ body }: PathRequest, field: "resources" | "volumes"): Operation | Reply {
  const form = new URLSearchParams(body);
  const agentId = form.get("slaveId");
  if (agentId === null) return badRequest("Missing 'slaveId' query parameter in the request body");
  const text = form.get(field);
  if (text === null) return badRequest(`Missing '${field}' query parameter in the request body`);
  const invalid = (error: string) =>
    badRequest(`Error parsing '${field}' query parameter in the request body: ${error}`);
  const wrapped = wrapList(text, "resources");
  if (wrapped === undefined) return invalid("syntax error at line 1 near: ");
  if (wrapped === null) return invalid("a list is expected");
  const wire = decodeJson(messageTypes.OfferOperationReserve, wrapped);
  if (!wire.ok) return invalid(wire.error);
  return { agent_id: { value: agentId }, resources: wire.value.resources ?? [] };
}
