// /tepui/v1/authority and /certificates: issuing certificates to invited agents, and listing and revoking certificates.

import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import type { Principal } from "../../../access/principal.ts";
import { anyCertificateInfo } from "../../../contract/auth/certificate-info.ts";
import {
  AGENT_PREFIX,
  bindingOf,
  copyName,
  machineName,
  originalOf,
} from "../../../kernel/agents/certificate-names.ts";
import { POOL_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import { type AgentId, asId, asWallMillis } from "../../../kernel/ids.ts";
import { FIRST_CERTIFICATE_MS } from "../../../state/limits.ts";
import type { CertificateInfo, ClusterState } from "../../../state/model.ts";
import { checkOrder, isHeld } from "../../../state/pools/credentials.ts";
import { type ApiContext, confirmReply, replyToOutcome, submitCommand } from "../../context.ts";
import { badRequest, empty, type Reply, text, typedJson } from "../../http/reply.ts";
import { AUTHORITY_POLLS_PER_SECOND_MAX, ID_CHARACTERS_MAX } from "../../limits.ts";
import { invitedTo } from "../../pools/access.ts";
import type { Handler, RouteRequest } from "../request.ts";

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
export const NO_SIGNER =
  "this master cannot sign certificates: it has no --tls-ca-key, which every master needs because the leader signs";

/** Invited agents ask again after `max-age`, which grows with the cluster so that their rate stays bounded. */
export const getCaCertificate: Handler<"GET /tepui/v1/authority"> = ({ signer, master }) => {
  if (signer === null) return text(404, NO_SIGNER);
  const seconds = Math.ceil(master.state().agents.size / AUTHORITY_POLLS_PER_SECOND_MAX);
  return text(200, signer.authority(), ["Cache-Control", `max-age=${seconds}`]);
};

/** Records the certificate as soon as it is issued, so that it can be revoked before its first use. */
export const issueCertificate: Handler<"POST /tepui/v1/certificates"> = async (
  context,
  pathRequest,
  { request },
) => {
  const { signer, master } = context;
  if (signer === null) return text(501, NO_SIGNER);
  const signingRequest = parseSigningRequest(pathRequest);
  if ("status" in signingRequest) return signingRequest;
  const { client, name: requested, isCopy, address, ...subject } = signingRequest;
  const state = master.state();
  const name = chooseName(context, client, requested, isCopy);
  const pool = bindingOf(name)?.pool;
  const refuse = (status: number, reason: string): Promise<Reply> => {
    if (pool !== undefined) context.refusals?.reportJoin(pool, reason);
    return confirmReply(context, text(status, reason), pathRequest.target);
  };
  const ended = checkInvitation(state, client);
  if (ended !== null) return await refuse(403, ended);
  const current = (request.socket as Partial<TLSSocket>).getPeerX509Certificate?.();
  const isRenewal = client.name === AGENT_PREFIX + requested;
  const isFirst = pool !== undefined && !isHeld(state, name);
  if (
    isFirst &&
    client.name === name &&
    Date.parse(current?.validTo ?? "") - context.clock.wallMs() > FIRST_CERTIFICATE_MS / 2
  )
    return text(409, "The agent has not registered yet");
  const otherHosts = hostsOfOthers(state, name, pool);
  const terms = {
    ...(isRenewal && { renewal: { certificate: String(current), address, otherHosts } }),
    ...(pool !== undefined && { takenHosts: otherHosts }),
    ...(isFirst && { lifeMs: FIRST_CERTIFICATE_MS }),
  };
  const signed = await signer.sign({ ...subject, name, ...terms }, request.socket.remoteAddress ?? "");
  if (!signed.ok) return await refuse(400, signed.error);
  const certificate = parseCertificate(signed.value);
  if (certificate === null) return text(500, "The signed certificate does not identify a principal");
  const outcome = await master.submit({ kind: "note-certificate", certificate, isIssued: true });
  if (outcome.kind === "rejected") return await refuse(409, outcome.rejection.message);
  return await replyToOutcome(context, outcome, text(200, signed.value), pathRequest.target);
};

/** A random suffix keeps a pool's invitation, and a copy of a disk, from getting the name of another agent. */
function chooseName({ random }: ApiContext, client: Principal, requested: string, isCopy: boolean): string {
  const suffix = () => [random.uint32(), random.uint32()].map((word) => word.toString(36)).join("");
  const { pool, machine } = invitedTo(client) ?? {};
  if (pool === undefined)
    return isCopy ? copyName(AGENT_PREFIX + requested, suffix()) : AGENT_PREFIX + requested;
  return machine === undefined
    ? `${AGENT_PREFIX}${pool}/${requested}-${suffix()}`
    : machineName(AGENT_PREFIX, { pool, machine });
}

/** Returns why the client's invitation has ended, or null. */
function checkInvitation(state: ClusterState, client: Principal): string | null {
  const { pool, machine } = invitedTo(client) ?? {};
  if (pool !== undefined && machine !== undefined) return checkOrder(state, { pool, machine });
  if (state.tokens.get(client.tokenId ?? "")?.invitation?.isRevoked !== true) return null;
  return `The invitation ${client.tokenId} was revoked: give new machines one from \`tepui pool invite ${pool}\``;
}

/** A pool's new machine may have the name and the address of one that has vanished. */
function hostsOfOthers(
  { agents, tokens }: ClusterState,
  name: string,
  pool: string | undefined,
): readonly string[] {
  const others = [...agents.values()].filter(
    ({ holder, spec, connection }) =>
      holder !== name &&
      (pool === undefined || spec.attributes[POOL_ATTRIBUTE] !== pool || connection.kind === "connected"),
  );
  const masters = [...tokens.values()].flatMap(({ invitation }) => invitation?.masters ?? []);
  return [
    ...others.flatMap(({ spec: { hostname, ip = hostname } }) => [hostname, ip]),
    ...masters.map((address) => address.replace(/^\[|\]?:\d+$/g, "")),
  ];
}

export const listCertificates: Handler<"GET /tepui/v1/certificates"> = (context, { target }) => {
  const { certificates: active, revokedCertificates, agents } = context.master.state();
  const agentOf = new Map([...agents.values()].map(({ id, holder }) => [holder, id]));
  const all = [...active.values(), ...revokedCertificates.values()].map((each) => ({
    ...each,
    agentId: agentOf.get(each.name) ?? null,
  }));
  const unexpired = all.filter(({ expiresAt }) => expiresAt > context.clock.wallMs());
  return confirmReply(context, typedJson({ certificates: unexpired }), target);
};

export const revokeCertificates: Handler<"POST /tepui/v1/revoked-certificates"> = async (
  context,
  { parse, target },
) => {
  const body = parse();
  if (!body.ok) return body.error;
  const selected = selectCertificates(context.master.state(), body.value.certificate);
  if (typeof selected === "string") return confirmReply(context, text(404, selected), target);
  for (const each of selected) {
    const outcome = await context.master.submit({ kind: "revoke-certificate", certificate: each });
    if (outcome.kind !== "done") return await replyToOutcome(context, outcome, empty(200), target);
  }
  return typedJson({ revoked: selected });
};

export const releaseAgent: Handler<"DELETE /tepui/v1/agent-holder"> = async (context, { query, target }) => {
  const agentId = asId<AgentId>(query.get("agent") ?? "");
  return await submitCommand(context, { kind: "release-agent", agentId }, target);
};

export const decideAboutDisk: Handler<"POST /tepui/v1/agent-disk"> = async (context, { parse, target }) => {
  const body = parse();
  if (!body.ok) return body.error;
  const { agent, disk, use } = body.value;
  const outcome = await context.master.submit({
    kind: "decide-disk",
    agentId: asId(agent),
    disk,
    isUsed: use,
  });
  return await replyToOutcome(context, outcome, empty(200), target);
};

/** Returns the certificates to revoke, or an error message. A name includes its unused copies, which a stolen key can obtain. */
function selectCertificates(state: ClusterState, selector: string): readonly CertificateInfo[] | string {
  if (selector.includes("-----BEGIN ")) {
    const info = parseCertificate(selector);
    return info === null ? "Expecting a certificate with a common name" : [info];
  }
  const found = [...state.certificates.values()].filter(
    ({ id, name }) =>
      id === selector || name === selector || (originalOf(name) === selector && !isHeld(state, name)),
  );
  const info = found.map(({ seenAt: _seenAt, ...each }) => each);
  return info.length > 0
    ? info
    : `No certificate '${selector}' is known: specify the certificate's file instead`;
}

function parseCertificate(pem: string): CertificateInfo | null {
  try {
    const info = anyCertificateInfo(new X509Certificate(pem));
    return info === null ? null : { ...info, expiresAt: asWallMillis(info.expiresAt) };
  } catch {
    return null;
  }
}

/** An agent may renew its own certificate, but not request one for another name. */
function parseSigningRequest({ parse, principal }: RouteRequest<"POST /tepui/v1/certificates">) {
  if (principal === null) return text(401, "The request is not authenticated: join with an invitation");
  const body = parse();
  if (!body.ok) return body.error;
  const { name, address, isCopy = false } = body.value;
  if (principal.name !== AGENT_PREFIX + name && (!NAME.test(name) || name.length > ID_CHARACTERS_MAX))
    return badRequest(`"name" must consist of at most ${ID_CHARACTERS_MAX} letters, digits, dots and dashes`);
  if (principal.name.startsWith(AGENT_PREFIX) && principal.name !== AGENT_PREFIX + name)
    return text(403, `'${principal.name}' can only renew its own certificate`);
  return { ...body.value, client: principal, isCopy, address: address ?? undefined };
}
