// The endpoints that a simulated master serves beside the scheduler API and the stores, with the handlers of src/api.

import { checkAdmission } from "../../api/admission/endpoint.ts";
import { confirmReply, type GatedContext } from "../../api/context.ts";
import { startDrain } from "../../api/drains/endpoints.ts";
import { agentJson } from "../../api/endpoints/legacy/views.ts";
import type { PathRequest } from "../../api/endpoints/request.ts";
import { getInventory } from "../../api/endpoints/tepui/inventory.ts";
import { createNamespace, getNamespaces } from "../../api/endpoints/tepui/namespaces/handlers.ts";
import { createNetwork, listNetworks } from "../../api/endpoints/tepui/networks.ts";
import { cancelMove, moveVolume } from "../../api/endpoints/tepui/volume-moves.ts";
import {
  createRbdVolume,
  createVolume,
  listVolumes,
  removeVolume,
} from "../../api/endpoints/tepui/volumes.ts";
import { legacyJson, type Reply } from "../../api/http/reply.ts";
import { AgentLinks } from "../../api/network/agent-links.ts";
import { extendTasks } from "../../api/scheduler/extend-tasks.ts";

type Handler = (context: GatedContext, request: PathRequest) => Promise<Reply>;

/** By method and path. */
export const ENDPOINTS: Readonly<Record<string, Handler>> = {
  "GET /slaves": listAgents,
  "GET /tepui/v1/namespaces": getNamespaces,
  "POST /tepui/v1/namespaces": createNamespace,
  "GET /tepui/v1/networks": (context, request) =>
    listNetworks({ ...context, agentLinks: new AgentLinks() }, request),
  "POST /tepui/v1/networks": createNetwork,
  "POST /tepui/v1/drains": startDrain,
  "POST /tepui/v1/inventory": getInventory,
  "POST /tepui/v1/admission": checkAdmission,
  "PUT /tepui/v1/task-time-limits": extendTasks,
  "GET /tepui/v1/volumes": listVolumes,
  "POST /tepui/v1/volumes": createVolume,
  "POST /tepui/v1/rbd-volumes": createRbdVolume,
  "POST /tepui/v1/volumes/move": moveVolume,
  "DELETE /tepui/v1/volumes/move": cancelMove,
  "DELETE /tepui/v1/volumes": removeVolume,
};

/** Omits the agents' usage. */
function listAgents(context: GatedContext, { target }: PathRequest): Promise<Reply> {
  const slaves = [...context.master.state().agents.values()]
    .filter(({ connection }) => connection.kind !== "unreachable")
    .map((agent) => agentJson(agent, { allocated: new Map(), offered: new Map() }));
  return confirmReply(context, legacyJson(JSON.stringify({ slaves }), null), target);
}
