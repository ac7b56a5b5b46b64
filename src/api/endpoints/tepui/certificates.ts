// /tepui/v1/authority and /certificates: issuing certificates to invited agents, and listing and revoking certificates.
import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { anyCertificateInfo } from "../../../contract/auth/certificate-info.ts";
import { type AgentId, asId, asWallMillis } from "../../../kernel/ids.ts";
import type { CertificateInfo, ClusterState } from "../../../state/model.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../../context.ts";
import { badRequest, empty, legacyJson, type Reply, text } from "../../http/reply.ts";
import { AUTHORITY_POLLS_PER_SECOND_MAX, ID_CHARACTERS_MAX } from "../../limits.ts";
import { isString, parseJsonFields } from "../json-body.ts";
import type { EndpointHandler, PathRequest } from "../request.ts";

/**
 * The prefix of agents' principals. No credential or token can impersonate one, because their principals cannot contain
 * a colon.
 */
const AGENT_PREFIX = "agent:";
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
const HOST = /^[A-Za-z0-9][A-Za-z0-9._:-]*$/;
const HOSTS_MAX = 32;
const NO_SIGNER =
  "this master cannot sign certificates: it has no --tls-ca-key, which every master needs because the leader signs";

/** Invited agents ask again after `max-age`, which grows with the cluster so that their rate stays bounded. */
export function getCaCertificate({ signer, master }: ApiContext): Reply {
  if (signer === null) return text(404, NO_SIGNER);
  const seconds = Math.ceil(master.state().agents.size / AUTHORITY_POLLS_PER_SECOND_MAX);
  return text(200, signer.authority(), ["Cache-Control", `max-age=${seconds}`]);
}

/** Records the certificate as soon as it is issued, so that it can be revoked before its first use. */
export const issueCertificate: EndpointHandler = async (context, pathRequest, { request }) => {
  const { signer, master } = context;
  if (signer === null) return text(501, NO_SIGNER);
  const signingRequest = parseSigningRequest(pathRequest);
  if ("status" in signingRequest) return signingRequest;
  const { address, ...subject } = signingRequest;
  const current = (request.socket as Partial<TLSSocket>).getPeerX509Certificate?.();
  const renewal = pathRequest.principal?.name === subject.name && {
    renewal: {
      certificate: String(current),
      address,
      otherHosts: hostsOfOthers(master.state(), subject.name),
    },
  };
  const signed = await signer.sign({ ...subject, ...renewal }, request.socket.remoteAddress ?? "");
  if (!signed.ok) return badRequest(signed.error);
  const certificate = parseCertificate(signed.value);
  if (certificate === null) return text(500, "The signed certificate does not identify a principal");
  const outcome = await master.submit({ kind: "note-certificate", certificate });
  return await replyToOutcome(context, outcome, text(200, signed.value), pathRequest.target);
};

function hostsOfOthers({ agents }: ClusterState, name: string): readonly string[] {
  const others = [...agents.values()].filter(({ holder }) => holder !== name);
  return others.flatMap(({ spec: { hostname, ip = hostname } }) => [hostname, ip]);
}

export function listCertificates(context: ApiContext, { target }: PathRequest): Promise<Reply> {
  const { certificates: active, revokedCertificates, agents } = context.master.state();
  const agentOf = new Map([...agents.values()].map(({ id, holder }) => [holder, id]));
  const all = [...active.values(), ...revokedCertificates.values()].map((each) => ({
    ...each,
    agentId: agentOf.get(each.name) ?? null,
  }));
  const unexpired = all.filter(({ expiresAt }) => expiresAt > context.clock.wallMs());
  return confirmReply(context, legacyJson(JSON.stringify({ certificates: unexpired }), null), target);
}

/** Accepts a certificate in PEM, or the id or name of known certificates. */
export async function revokeCertificates(context: ApiContext, { body, target }: PathRequest): Promise<Reply> {
  const { certificate } = parseJsonFields(body);
  if (!isString(certificate) || certificate.trim() === "")
    return badRequest('"certificate" must be a certificate in PEM, or the id or name of a known certificate');
  const selected = selectCertificates(context.master.state(), certificate.trim());
  if (typeof selected === "string") return confirmReply(context, text(404, selected), target);
  for (const each of selected) {
    const outcome = await context.master.submit({ kind: "revoke-certificate", certificate: each });
    if (outcome.kind !== "done") return await replyToOutcome(context, outcome, empty(200), target);
  }
  return legacyJson(JSON.stringify({ revoked: selected }), null);
}

/** Unbinds the agent named in the query from its certificate's name. */
export async function releaseAgent(context: ApiContext, { query, target }: PathRequest): Promise<Reply> {
  const agentId = asId<AgentId>(query.get("agent") ?? "");
  const outcome = await context.master.submit({ kind: "release-agent", agentId });
  return await replyToOutcome(context, outcome, empty(200), target);
}

/** Returns the certificates to revoke, or an error message. */
function selectCertificates(
  { certificates: active }: ClusterState,
  selector: string,
): readonly CertificateInfo[] | string {
  if (selector.includes("-----BEGIN ")) {
    const info = parseCertificate(selector);
    return info === null ? "Expecting a certificate with a common name" : [info];
  }
  const found = [...active.values()].filter(({ id, name }) => id === selector || name === selector);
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
function parseSigningRequest({ body, principal }: PathRequest) {
  if (principal === null) return text(401, "The request is not authenticated: join with an invitation");
  const { request, name, hosts, address } = parseJsonFields(body);
  if (!isString(request))
    return badRequest('"request" must be a certificate signing request (PKCS #10) in PEM');
  if (!isString(name) || !NAME.test(name) || name.length > ID_CHARACTERS_MAX)
    return badRequest(`"name" must consist of at most ${ID_CHARACTERS_MAX} letters, digits, dots and dashes`);
  if (
    !Array.isArray(hosts) ||
    hosts.length > HOSTS_MAX ||
    !hosts.every((host) => isString(host) && HOST.test(host))
  )
    return badRequest(`"hosts" must be a list of at most ${HOSTS_MAX} host names and addresses`);
  if (principal.name.startsWith(AGENT_PREFIX) && principal.name !== AGENT_PREFIX + name)
    return text(403, `'${principal.name}' can only renew its own certificate`);
  return { request, name: AGENT_PREFIX + name, hosts, address: isString(address) ? address : undefined };
}
