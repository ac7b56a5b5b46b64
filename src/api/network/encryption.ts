// /tepui/v1/network-encryption: GET reports the stage and each agent's progress, and POST requests a change.

import type { NetworkEncryption } from "../../contract/network-listing.ts";
import { agentNames } from "../../kernel/agents/name.ts";
import { encryptionOf, whyCannotEncrypt } from "../../state/network/encryption.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import { parseJsonFields } from "../endpoints/json-body.ts";
import type { PathRequest } from "../endpoints/request.ts";
import { badRequest, empty, legacyJson, type Reply } from "../http/reply.ts";
import { encryptionProgress } from "./encryption-progress.ts";

export function getNetworkEncryption(context: ApiContext, request: PathRequest): Promise<Reply> {
  const state = context.master.state();
  const { target, stage } = encryptionOf(state);
  const agents = [...encryptionProgress(state, context.agentLinks)].map(([agent, pending]) => ({
    id: agent.id,
    ...agentNames(state.agents.get(agent.id)?.spec),
    publicKey: agent.publicKey ?? null,
    problem: whyCannotEncrypt(agent),
    pending,
  }));
  const body: NetworkEncryption = { target, stage, agents };
  return confirmReply(context, legacyJson(JSON.stringify(body), null), request.target);
}

export async function changeNetworkEncryption(context: ApiContext, request: PathRequest): Promise<Reply> {
  const { action } = parseJsonFields(request.body);
  if (action !== "on" && action !== "off" && action !== "rotate")
    return badRequest('"action" must be "on", "off" or "rotate"');
  const outcome = await context.master.submit({ kind: "change-network-encryption", action });
  return await replyToOutcome(context, outcome, empty(200), request.target);
}
