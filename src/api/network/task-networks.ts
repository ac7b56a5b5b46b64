// PUT /tepui/v1/task-networks: replaces the networks and aliases of a running task, and waits for the agents.

import { findTask } from "../../state/lookups.ts";
import type { Membership } from "../../state/network/model.ts";
import { findAnyFramework, frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import { replyToOutcome } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { badRequest, empty } from "../http/reply.ts";
import { BUILT_IN_NETWORKS } from "./task-request.ts";

export const setTaskNetworks: Handler<"PUT /tepui/v1/task-networks"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const { frameworkId, taskId } = body.value;
  const networks = body.value.networks.map(
    ({ name, aliases, links, isInternal, address }): Membership => ({
      name,
      aliases: aliases ?? [],
      ...(links != null && links.length > 0 && { links }),
      ...(isInternal === true && { isInternal }),
      ...(address !== undefined && { address }),
    }),
  );
  if (networks.some(({ name }) => BUILT_IN_NETWORKS.has(name)))
    return badRequest('"networks" must not have host, none or bridge');
  const state = context.master.state();
  const framework = findAnyFramework(state, frameworkId);
  const object = framework === undefined ? {} : frameworkAclObject(framework);
  const denial = context.gate.authorize(request.principal, [{ permission: "manage_networks", object }]);
  if (denial !== null) return denial;
  const agentId = findTask(state, frameworkId, taskId)?.agentId;
  const isAgentReady = agentId !== undefined && context.agentLinks.all.has(agentId);
  const command = { kind: "change-task-networks", frameworkId, taskId, networks, isAgentReady } as const;
  const outcome = await context.master.submit(command);
  if (outcome.kind === "done") await context.agentLinks.whenApplied();
  return await replyToOutcome(context, outcome, empty(200), request.target);
};
