// /tepui/v1/authority and /certificates: issuing certificates to invited agents, and listing and revoking certificates.
import { X509Certificate } from "node:crypto";
import { factsOfAny } from "../../contract/certificate-facts.ts";
import { type AgentId, asId, asWallMillis } from "../../kernel/ids.ts";
import type { CertificateFacts, ClusterState } from "../../state/model.ts";
import { type ApiContext, confirmed, replyToOutcome } from "../context.ts";
import { badRequest, empty, legacyJson, type Reply, text } from "../http/reply.ts";
import { ID_CHARACTERS_MAX } from "../limits.ts";
import { fieldsIn, isText } from "./json-body.ts";
import type { PathRequest, ReadHandler } from "./request.ts";

/**
 * The prefix of agents' principals. No credential or token can impersonate one, because their principals cannot contain
 * a colon.
 */
const AGENT = "agent:";
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
const HOST = /^[A-Za-z0-9][A-Za-z0-9._:-]*$/;
const HOSTS_MAX = 32;
const NO_SIGNER =
  "this master cannot sign certificates: it has no --tls-ca-key, which every master needs because the leader signs";

export function authority({ signer }: ApiContext): Reply {
  return signer === null ? text(404, NO_SIGNER) : text(200, signer.authority());
}

/** Records the certificate as soon as it is issued, so that it can be revoked before its first use. */
export const certify: ReadHandler = async (context, asked, { request }) => {
  const { signer, master } = context;
  if (signer === null) return text(501, NO_SIGNER);
  const wanted = wantedBy(asked);
  if ("status" in wanted) return wanted;
  const signed = await signer.sign(wanted, request.socket.remoteAddress ?? "");
  if (!signed.ok) return badRequest(signed.error);
  const certificate = factsIn(signed.value);
  if (certificate === null) return text(500, "The signed certificate does not identify a principal");
  const outcome = await master.submit({ kind: "note-certificate", certificate });
  return await replyToOutcome(context, outcome, text(200, signed.value), asked.target);
};

export function certificates(context: ApiContext, { target }: PathRequest): Promise<Reply> {
  const { certificates: holding, revokedCertificates, agents } = context.master.state();
  const agentOf = new Map([...agents.values()].map(({ id, holder }) => [holder, id]));
  const known = [...holding.values(), ...revokedCertificates.values()].map((each) => ({
    ...each,
    agentId: agentOf.get(each.name) ?? null,
  }));
  const lasting = known.filter(({ expiresAt }) => expiresAt > context.clock.wallMs());
  return confirmed(context, legacyJson(JSON.stringify({ certificates: lasting }), null), target);
}

/** Accepts a certificate in PEM, or the id or name of known certificates. */
export async function revokeCertificates(context: ApiContext, { body, target }: PathRequest): Promise<Reply> {
  const { certificate } = fieldsIn(body);
  if (!isText(certificate) || certificate.trim() === "")
    return badRequest('"certificate" must be a certificate in PEM, or the id or name of a known certificate');
  const meant = meantBy(context.master.state(), certificate.trim());
  if (typeof meant === "string") return confirmed(context, text(404, meant), target);
  for (const each of meant) {
    const outcome = await context.master.submit({ kind: "revoke-certificate", certificate: each });
    if (outcome.kind !== "done") return await replyToOutcome(context, outcome, empty(200), target);
  }
  return legacyJson(JSON.stringify({ revoked: meant }), null);
}

/** Unbinds the agent named in the query from its certificate's name. */
export async function releaseAgent(context: ApiContext, { query, target }: PathRequest): Promise<Reply> {
  const agentId = asId<AgentId>(query.get("agent") ?? "");
  const outcome = await context.master.submit({ kind: "release-agent", agentId });
  return await replyToOutcome(context, outcome, empty(200), target);
}

/** Returns the certificates to revoke, or an error message. */
function meantBy(
  { certificates: holding }: ClusterState,
  given: string,
): readonly CertificateFacts[] | string {
  if (given.includes("-----BEGIN ")) {
    const facts = factsIn(given);
    return facts === null ? "Expecting a certificate with a common name" : [facts];
  }
  const found = [...holding.values()].filter(({ id, name }) => id === given || name === given);
  const facts = found.map(({ seenAt: _seenAt, ...each }) => each);
  return facts.length > 0
    ? facts
    : `No certificate '${given}' is known: specify the certificate's file instead`;
}

function factsIn(pem: string): CertificateFacts | null {
  try {
    const facts = factsOfAny(new X509Certificate(pem));
    return facts === null ? null : { ...facts, expiresAt: asWallMillis(facts.expiresAt) };
  } catch {
    return null;
  }
}

/** An agent may renew its own certificate, but not request one for another name. */
function wantedBy({ body, caller }: PathRequest) {
  if (caller === null) return text(401, "The request is not authenticated: join with an invitation");
  const { request, name, hosts } = fieldsIn(body);
  if (!isText(request))
    return badRequest('"request" must be a certificate signing request (PKCS #10) in PEM');
  if (!isText(name) || !NAME.test(name) || name.length > ID_CHARACTERS_MAX)
    return badRequest(`"name" must consist of at most ${ID_CHARACTERS_MAX} letters, digits, dots and dashes`);
  if (
    !Array.isArray(hosts) ||
    hosts.length > HOSTS_MAX ||
    !hosts.every((host) => isText(host) && HOST.test(host))
  )
    return badRequest(`"hosts" must be a list of at most ${HOSTS_MAX} host names and addresses`);
  if (caller.name.startsWith(AGENT) && caller.name !== AGENT + name)
    return text(403, `'${caller.name}' can only renew its own certificate`);
  return { request, name: AGENT + name, hosts };
}
