// /tepui/v1/login, /tokens and /tickets: issues, lists and revokes tokens. Used by `tepui login` and `tepui tokens`.

import type { IncomingMessage } from "node:http";
import { TOKEN_GROUPS_MAX } from "../../../access/limits.ts";
import { isMemberRole, MEMBER_ROLES } from "../../../access/namespaces.ts";
import {
  isPrincipalRole,
  type MemberClaims,
  PRINCIPAL_ROLES,
  type Principal,
} from "../../../access/principal.ts";
import { generateToken } from "../../../access/tokens.ts";
import { unixUserOf } from "../../../access/unix-users.ts";
import { sha256Hex } from "../../../contract/sha256.ts";
import { DEFAULT_PORTS, parseAddress } from "../../../kernel/address.ts";
import { namespacePrincipal } from "../../../kernel/namespaced-names.ts";
import {
  CLUSTER_WIDE,
  findCollisions,
  formerPrincipalsOf,
} from "../../../migrations/state/token-principals.ts";
import type { CreateToken } from "../../../state/commands.ts";
import { LOGIN_TTL_MS } from "../../../state/health/limits.ts";
import { isConnected } from "../../../state/lookups.ts";
import type { AccessToken, ClusterState } from "../../../state/model.ts";
import { CREDENTIAL_CHANGED } from "../../auth/gate.ts";
import type { BaseContext } from "../../base-context.ts";
import { type ApiContext, confirmReply, replyToOutcome, submitCommand } from "../../context.ts";
import { badRequest, type Reply, text, typedJson } from "../../http/reply.ts";
import { ID_CHARACTERS_MAX, TICKET_TTL_MS } from "../../limits.ts";
import type { NewToken } from "../../routes/access.ts";
import type { Handler } from "../request.ts";
import { normalizeName } from "./namespaces/request.ts";

/** The first log format in which tokens have a `stamp`. */
const STAMPS_SINCE = 17;

type TokenIdentity = Pick<AccessToken, "principal" | "role" | "claims">;
type TokenRequest = TokenIdentity &
  Pick<AccessToken, "onlyAt" | "createdBy" | "stamp"> &
  Pick<CreateToken, "lifeMs" | "memberRole">;

/** Exchanges a secret for a token, so that the client need not store the secret. */
export const login: Handler<"POST /tepui/v1/login"> = async (
  context,
  { parse, principal, target },
  { request },
) => {
  if (principal === null || principal.isBySecret !== true)
    return badRequest("Log in with a principal and its secret, not with a token");
  const body = parse();
  if (!body.ok) return body.error;
  const lifeMs = Math.min((body.value.seconds ?? Infinity) * 1_000, LOGIN_TTL_MS);
  const identity = await stampedIdentityOf(context, principal, request);
  return identity === null ? CREDENTIAL_CHANGED : await issueToken(context, { ...identity, lifeMs }, target);
};

export const logout: Handler<"DELETE /tepui/v1/login"> = async (context, { principal, target }) => {
  if (principal?.tokenId === undefined)
    return badRequest("The request has no token from this cluster to revoke");
  return await submitCommand(context, { kind: "revoke-token", tokenId: principal.tokenId }, target);
};

export const listTokens: Handler<"GET /tepui/v1/tokens"> = async (context, { principal, target }) => {
  const { master } = context;
  const denial = authorizeAny(context, principal);
  if (denial !== null) return denial;
  const state = master.state();
  const candidates = [...state.tokens.values()].filter(
    ({ onlyAt, claims, invitation }) =>
      onlyAt === undefined &&
      invitation?.isRevoked !== true &&
      authorize(context, principal, claims?.tokenNamespace) === null,
  );
  const visible = await withoutEndedLogins(context, candidates);
  const collisionsOf = authorize(context, principal, undefined) === null ? collisionsIn(context) : () => [];
  const describeCollisions = (name: string, namespace: string | undefined) => {
    const collidesWith = namespace === undefined ? [] : collisionsOf(name, namespace);
    return collidesWith.length === 0 ? {} : { collidesWith };
  };
  const all = visible.map(({ hash: _hash, stamp: _stamp, claims, expiry, ...token }) => ({
    ...token,
    ...describeCollisions(token.principal, claims?.tokenNamespace),
    ...describeMembership(state, token.id, claims?.tokenNamespace),
    expiresInMs: expiry === null ? null : expiry - master.now(),
  }));
  const unexpired = all.filter(({ expiresInMs }) => expiresInMs === null || expiresInMs > 0);
  return await confirmReply(context, typedJson({ tokens: unexpired }), target);
};

async function withoutEndedLogins({ gate }: ApiContext, tokens: readonly AccessToken[]) {
  const valid: AccessToken[] = [];
  for (const token of tokens) {
    const holder = { name: token.principal, parentTokenId: token.id };
    if (token.stamp === undefined || (await gate.refresh(holder)) !== null) valid.push(token);
  }
  return valid;
}

function describeMembership({ namespaces }: ClusterState, id: string, namespace: string | undefined) {
  if (namespace === undefined) return {};
  const member = namespaces.get(namespace)?.members.find(({ kind, name }) => kind === "token" && name === id);
  return { namespace, memberRole: member?.role };
}

const ROLE_REQUIRED =
  `A token needs a role (--role): one of ${PRINCIPAL_ROLES.join(", ")}. ` +
  "With the role member, it has only the rights that namespaces and ACL rules give it";

export const createToken: Handler<"POST /tepui/v1/tokens"> = async (
  context,
  { parse, target, principal: client },
) => {
  const body = parse();
  if (!body.ok) return authorizeAny(context, client) ?? body.error;
  const { principal: named, role, seconds, namespace: given = null } = body.value;
  const namespace = given === null ? undefined : normalizeName(given);
  const principal = withoutPrefix(named, namespace);
  const denial = authorize(context, client, namespace);
  if (denial !== null) return denial;
  if (!/^[^\s:]+$/.test(principal) || principal.length > ID_CHARACTERS_MAX)
    return badRequest(`"principal" must have 1 to ${ID_CHARACTERS_MAX} characters, without spaces or colons`);
  const common = {
    lifeMs: seconds === null ? null : seconds * 1_000,
    ...(client !== null && { createdBy: client.name }),
  };
  if (namespace === undefined) {
    if (!isPrincipalRole(role)) return badRequest(ROLE_REQUIRED);
    return await issueToken(context, { principal, role, ...common }, target);
  }
  const memberRole = role ?? "developer";
  if (!isMemberRole(memberRole))
    return badRequest(`In a namespace, "role" must be one of ${MEMBER_ROLES.join(", ")}`);
  // Only the cluster's admins know that nobody else has such a principal, for example in the credentials file.
  const isFormer =
    authorize(context, client, undefined) === null &&
    formerPrincipalsOf(context.master.state(), namespace).includes(principal) &&
    collisionsIn(context)(principal, namespace).length === 0;
  const name = isFormer && named === principal ? principal : namespacePrincipal(namespace, principal);
  const unixUser = unixUserOf(context.master.state().namespaces.get(namespace)?.policy, name);
  if (unixUser !== undefined && name !== client?.name && authorize(context, client, undefined) !== null)
    return text(
      403,
      `'${name}' is bound to the Unix user ${unixUser}, so only an admin of the cluster can create its tokens`,
    );
  const claims = { tokenNamespace: namespace };
  return await issueToken(
    context,
    { principal: name, role: "member", claims, memberRole, ...common },
    target,
  );
};

/** `tepui tokens list` shows the principal with its prefix, so users pass that back. */
function withoutPrefix(name: string, namespace: string | undefined): string {
  const prefix = namespace === undefined ? "" : namespacePrincipal(namespace, "");
  return name.startsWith(prefix) ? name.slice(prefix.length) : name;
}

/** Returns who else has the principal of a namespace's token: the built-in frameworks, a user, or other namespaces. */
function collisionsIn({
  gate,
  master,
}: ApiContext): (principal: string, namespace: string) => readonly string[] {
  const lookUp = findCollisions(master.state());
  return (principal, namespace) => {
    const found = lookUp(principal, namespace);
    const isListed = gate.hasCredential?.(principal) === true;
    return found.length === 0 && isListed ? [CLUSTER_WIDE] : found;
  };
}

/** Issues a ticket for the agent at the given address, or for all agents. */
export const createTicket: Handler<"POST /tepui/v1/tickets"> = async (
  context,
  { parse, principal: client, target },
  { request },
) => {
  // The principal may be known only to the agent. The 404 makes the client present its original credential there.
  if (client === null) return text(404, "The request is not authenticated");
  const { agents } = context.master.state();
  const body = parse();
  if (!body.ok) return body.error;
  const { agent } = body.value;
  const onlyAt = agent === undefined ? "*" : findAgentId(agents, agent);
  if (onlyAt === null) return confirmReply(context, badRequest(`There is no agent at ${agent}`), target);
  const identity = await stampedIdentityOf(context, client, request);
  if (identity === null) return CREDENTIAL_CHANGED;
  return await issueToken(context, { ...identity, lifeMs: TICKET_TTL_MS, onlyAt }, target, (id) =>
    context.gate.bindTicket?.(id, request),
  );
};

/**
 * Issues a short-lived token with which a master proxies requests for a client that authenticated with a certificate.
 * @param context must not record the principal on commands: the client did not request this token, so it is not an
 * operator action
 */
export async function issueProxyToken(context: BaseContext, client: Principal): Promise<Reply> {
  const { name: principal, role } = client;
  const identity: TokenIdentity = {
    principal,
    role: role ?? null,
    claims: { isForCertificate: true, ...certificateClaim(client) },
  };
  return (await issueToken(context, { ...identity, lifeMs: TICKET_TTL_MS }, "/")) as Reply;
}

/** Returns the id of the agent at `host:port`. An unreachable agent may have left its address to a new one. */
function findAgentId(agents: ClusterState["agents"], text: string): string | null {
  const address = parseAddress(text, DEFAULT_PORTS.agent);
  if (!address.ok) return null;
  const { host, port } = address.value;
  const all = [...agents.values()].filter(
    ({ spec }) => spec.port === port && (spec.ip === host || spec.hostname.toLowerCase() === host),
  );
  return (all.findLast(isConnected) ?? all.at(-1))?.id ?? null;
}

export const revokeToken: Handler<"DELETE /tepui/v1/tokens"> = async (
  context,
  { query, target, principal },
) => {
  const denial = authorizeAny(context, principal);
  if (denial !== null) return denial;
  const tokenId = query.get("id") ?? "";
  const namespace = context.master.state().tokens.get(tokenId)?.claims?.tokenNamespace;
  if (authorize(context, principal, namespace) !== null)
    return await confirmReply(context, text(404, `Token ${tokenId} not found`), target);
  return await submitCommand(context, { kind: "revoke-token", tokenId }, target);
};

/** @param namespace undefined for all tokens */
function authorize(
  { gate }: ApiContext,
  principal: Principal | null,
  namespace: string | undefined,
): Reply | null {
  return gate.authorize(principal, [
    { permission: "manage_tokens", object: namespace === undefined ? {} : { namespace } },
  ]);
}

/** Returns null if the client may manage all tokens, or those of a namespace. */
function authorizeAny(context: ApiContext, principal: Principal | null): Reply | null {
  return authorize(
    context,
    principal,
    principal?.memberships?.find(({ role }) => role === "admin")?.namespace,
  );
}

/** The identity of a token that also ends with the client's password or sign-in. Null if that has just changed. */
async function stampedIdentityOf(
  { master, gate }: ApiContext,
  client: Principal,
  request: IncomingMessage,
): Promise<Omit<TokenRequest, "lifeMs"> | null> {
  const stamp = master.state().format < STAMPS_SINCE ? undefined : await gate.stampOf?.(client, request);
  return stamp === null ? null : { ...identityOf(master.state(), client), ...(stamp && { stamp }) };
}

/** The identity of a token that has the same rights as the client, and no more. */
function identityOf(state: ClusterState, client: Principal): TokenIdentity {
  const { name: principal, role = null, hasDefaultRole, tokenNamespace, tokenId, isForCertificate } = client;
  const groups = groupsToRecord(state, client.groups ?? []);
  const claims: MemberClaims = {
    ...(groups.length === 0 ? {} : { groups }),
    ...(hasDefaultRole === undefined ? {} : { hasDefaultRole }),
    ...(tokenNamespace === undefined ? {} : { tokenNamespace }),
    ...(isForCertificate ? { isForCertificate } : tokenId !== undefined && { parentTokenId: tokenId }),
    ...certificateClaim(client),
  };
  return { principal, role, ...(Object.keys(claims).length === 0 ? {} : { claims }) };
}

function certificateClaim({ certificateId }: Principal): MemberClaims {
  return certificateId === undefined ? {} : { certificateId };
}

function groupsToRecord({ namespaces }: ClusterState, groups: readonly string[]): readonly string[] {
  const usable = groups.filter(({ length }) => length <= ID_CHARACTERS_MAX);
  if (usable.length <= TOKEN_GROUPS_MAX) return usable;
  const members = [...namespaces.values()].flatMap((namespace) => namespace.members);
  const inUse = new Set(members.filter(({ kind }) => kind === "group").map(({ name }) => name));
  return usable.toSorted((a, b) => Number(inUse.has(b)) - Number(inUse.has(a))).slice(0, TOKEN_GROUPS_MAX);
}

async function issueToken(
  context: BaseContext,
  request: TokenRequest,
  target: string,
  onId?: (id: string) => void,
): Promise<Reply<NewToken>> {
  const { principal, role, lifeMs, memberRole, ...scope } = request;
  const { id, hash, text: token } = generateToken(context.random, sha256Hex);
  onId?.(id);
  const membership = memberRole === undefined ? {} : { memberRole };
  const outcome = await context.master.submit({
    kind: "create-token",
    token: { id, principal, role, hash, ...scope },
    lifeMs,
    ...membership,
  });
  const namespace = memberRole === undefined ? undefined : scope.claims?.tokenNamespace;
  return await replyToOutcome(
    context,
    outcome,
    typedJson({ id, principal, role, token, namespace, ...membership, expiresInMs: lifeMs }),
    target,
  );
}
