// The routes below /tepui/v1/pools/NAME that issue credentials: the pool's invitations and tokens, and a machine's invitation.

import { INVITED_AGENTS } from "../../access/principal.ts";
import { generateToken } from "../../access/tokens.ts";
import { sha256Hex } from "../../contract/sha256.ts";
import { DEFAULT_PORTS, formatAddress, parseAddress } from "../../kernel/address.ts";
import type { CreateToken } from "../../state/commands.ts";
import { checkOrder } from "../../state/pools/credentials.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import { NO_SIGNER } from "../endpoints/tepui/certificates.ts";
import { probeAuthority } from "../health/join-watch.ts";
import { badRequest, type Reply, text, typedJson } from "../http/reply.ts";
import { authorizePool } from "./access.ts";

export const createPoolToken: Handler<"POST /tepui/v1/pools/{name}/tokens"> = (context, request) => {
  const pool = request.params.name;
  const identity = { principal: `pool-runner/${pool}`, role: "viewer", claims: { pool } };
  return createToken(context, request, identity, (token) => ({ token }));
};

export const invitePool: Handler<"POST /tepui/v1/pools/{name}/invitations"> = async (context, request) => {
  const { signer } = context;
  if (signer === null) return text(501, NO_SIGNER);
  const body = request.parse();
  if (!body.ok) return body.error;
  const pool = request.params.name;
  const masters = await chooseMasters(context, body.value.masters);
  if (typeof masters === "string") return badRequest(masters);
  const invitation = { masters, authorities: signer.currentAuthorities() };
  const identity = { principal: `${INVITED_AGENTS}/${pool}`, role: "agent", claims: { pool }, invitation };
  const region = context.master.state().leader?.domain?.region;
  return await createToken(context, request, identity, async (token) => ({
    invitation: await signer.invite({ masters, region, pool, token }),
  }));
};

/** The operator's addresses come first, because they outlast the members'. Returns a string for an error. */
async function chooseMasters(
  context: ApiContext,
  given: readonly string[],
): Promise<readonly string[] | string> {
  const stable: string[] = [];
  for (const each of given) {
    const address = parseAddress(each, DEFAULT_PORTS.api);
    if (!address.ok) return `"masters": ${address.error}`;
    stable.push(formatAddress(address.value));
  }
  const statuses = await Promise.all(stable.map((address) => probeAuthority(context, address)));
  const wrong = stable.find((_, index) => statuses[index] === null);
  if (wrong !== undefined) return `The leader reaches no master of this cluster at ${wrong}`;
  return [...new Set([...stable, ...memberAddresses(context)])];
}

/** The invitation is a certificate, so a repeated request writes nothing and leaves earlier responses valid. */
export const inviteMachine: Handler<"POST /tepui/v1/pools/{name}/machines/{machine}/invitation"> = async (
  context,
  { params, principal, target },
) => {
  const { name: pool, machine } = params;
  const denial = authorizePool(context, principal, pool);
  if (denial !== null) return denial;
  const { signer, master } = context;
  if (signer === null) return text(501, NO_SIGNER);
  const error = checkOrder(master.state(), { pool, machine });
  if (error !== null) return await confirmReply(context, text(409, error), target);
  const region = master.state().leader?.domain?.region;
  const invitation = await signer.invite({ masters: memberAddresses(context), region, pool, machine });
  return await confirmReply(context, typedJson({ invitation }), target);
};

function memberAddresses({ master }: ApiContext): readonly string[] {
  return master.members().flatMap(({ apiAddress }) => apiAddress || []);
}

async function createToken<Json>(
  context: ApiContext,
  { principal, target }: PathRequest,
  identity: Omit<CreateToken["token"], "id" | "hash">,
  describe: (token: string) => Json | Promise<Json>,
): Promise<Reply<Json & { readonly id: string }>> {
  const { id, hash, text: secret } = generateToken(context.random, sha256Hex);
  const reply = typedJson<Json & { readonly id: string }>({ id, ...(await describe(secret)) });
  const token = { id, hash, ...identity, ...(principal !== null && { createdBy: principal.name }) };
  const outcome = await context.master.submit({ kind: "create-token", token, lifeMs: null });
  return await replyToOutcome(context, outcome, reply, target);
}
