// /tepui/v1/network-encryption: GET reports the stage and each agent's progress, and POST requests a change.

import { agentNames } from "../../kernel/agents/name.ts";
import { encryptionOf, whyCannotEncrypt } from "../../state/network/encryption.ts";
import { confirmReply, submitCommand } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { typedJson } from "../http/reply.ts";
import { encryptionProgress } from "./encryption-progress.ts";

export const getNetworkEncryption: Handler<"GET /tepui/v1/network-encryption"> = (context, request) => {
  const state = context.master.state();
  const { target, stage } = encryptionOf(state);
  const agents = [...encryptionProgress(state, context.agentLinks)].map(([agent, pending]) => ({
    id: agent.id,
    ...agentNames(state.agents.get(agent.id)?.spec),
    publicKey: agent.publicKey ?? null,
    problem: whyCannotEncrypt(agent),
    pending,
  }));
  return confirmReply(context, typedJson({ target, stage, agents }), request.target);
};

export const changeNetworkEncryption: Handler<"POST /tepui/v1/network-encryption"> = async (
  context,
  request,
) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  return await submitCommand(context, { kind: "change-network-encryption", ...body.value }, request.target);
};
