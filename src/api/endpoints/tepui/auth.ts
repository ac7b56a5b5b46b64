// /tepui/v1/whoami, /can-i, /login and /tokens: the client's identity, its permissions, and token management. Used by
// `tepui login`, `tepui can-i` and `tepui tokens`.
import { createHash } from "node:crypto";
import type { AclObject } from "../../../access/actions.ts";
import { serviceRulesOf } from "../../../access/authorizer.ts";
import {
  type PermissionQuery,
  parsePermissionQuery,
  QUERY_EXAMPLES,
} from "../../../access/permission-query.ts";
import {
  isPrincipalRole,
  PRINCIPAL_ROLES,
  type Principal,
  parsePrincipal,
} from "../../../access/principal.ts";
import { generateToken } from "../../../access/tokens.ts";
import { taskNameMatcher } from "../../../contract/codec/task-name.ts";
import { DEFAULT_PORTS, parseAddress } from "../../../kernel/address.ts";
import { CERTIFICATES_SINCE } from "../../../state/format.ts";
import type { AccessToken, ClusterState } from "../../../state/model.ts";
import { visibleState } from "../../../state/read-filter.ts";
import { findSubjects } from "../../../state/why.ts";
import type { BaseContext } from "../../base-context.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../../context.ts";
import { badRequest, empty, legacyJson, type Reply, text } from "../../http/reply.ts";
import { ID_CHARACTERS_MAX, LOGIN_TTL_MS, TICKET_TTL_MS, TOKEN_SECONDS_MAX } from "../../limits.ts";
import { findFrameworkAclObject } from "../../lists/filter-list.ts";
import { isString, parseJsonFields } from "../json-body.ts";
import type { PathRequest } from "../request.ts";

export function whoAmI({ gate }: ApiContext, { principal }: PathRequest): Reply {
  const serviceRules = serviceRulesOf(gate.acls(), principal);
  // Agents apply these rules to the tasks of services and jobs.
  const rules = serviceRules.view.length + serviceRules.change.length === 0 ? {} : { serviceRules };
  return json({ name: principal?.name ?? null, role: principal?.role ?? null, ...rules });
}

export function getSignInProvider({ signIn }: ApiContext): Reply {
  if (signIn === null) return text(404, "Single sign-on is not configured: this master has no --oidc-issuer");
  const { issuer, clientId, clientSecret, redirectPort } = signIn;
  return json({ issuer, client_id: clientId, client_secret: clientSecret, redirect_port: redirectPort });
}

export async function canI(
  context: ApiContext,
  { body, principal: requester, target }: PathRequest,
): Promise<Reply> {
  const { words: args, as } = parseJsonFields(body);
  const principal =
    as === undefined || requester === null ? requester : principalFromCertificate(context, as);
  if (principal === null && requester !== null)
    return text(401, "The certificate is revoked, or names an unknown role");
  const query = Array.isArray(args) && args.every(isString) ? parsePermissionQuery(args) : null;
  if (query === null) return badRequest(`Expecting a query such as: ${QUERY_EXAMPLES.join("; ")}`);
  const object = resolveObject(context.master.state(), query);
  if (object === null)
    return confirmReply(context, text(404, `No ${query.objectKind} is called '${query.name}'`), target);
  const { permission } = query;
  const decision = context.gate.decide(principal, { permission, object });
  const name = principal?.name ?? null;
  // Reveals an object's owner only to principals that may view the object.
  const isOwned = query.objectKind === "task" || query.objectKind === "framework";
  const canView =
    as === undefined && context.gate.canView(principal, { permission: "view_frameworks", object });
  const isHidden = isOwned && !canView;
  const { workloads: _workloads, ...visibleObject } = isHidden ? ({} as AclObject) : object;
  return await confirmReply(context, json({ name, permission, subject: visibleObject, ...decision }), target);
}

/**
 * Resolves `as`: a certificate that a client presented to a framework's server, which now checks that client's
 * permissions.
 */
function principalFromCertificate({ master }: ApiContext, as: unknown): Principal | null {
  const { name, role, id } = parseJsonFields(JSON.stringify(as));
  if (isString(id) && master.state().revokedCertificates.has(id)) return null;
  return isString(name) && isString(role) ? parsePrincipal(name, role) : null;
}

/** Returns null if no task or framework has that name. */
function resolveObject(state: ClusterState, { objectKind, name }: PermissionQuery): AclObject | null {
  if (name === null || objectKind === "none") return {};
  if (objectKind !== "task" && objectKind !== "framework") return { [objectKind]: name };
  const matchesName = taskNameMatcher(name);
  const found = findSubjects(state, name, (task) => objectKind === "task" && matchesName(task.wire)).find(
    (each) => objectKind === "framework" || "taskId" in each,
  );
  return found === undefined ? null : (findFrameworkAclObject(state, found.frameworkId) ?? null);
}

/** Exchanges a secret for a token, so that the client need not store the secret. */
export async function login(context: ApiContext, { principal, target }: PathRequest): Promise<Reply> {
  if (principal === null || principal.isBySecret !== true)
    return badRequest("Log in with a principal and its secret, not with a token");
  return await issueToken(
    context,
    { principal: principal.name, role: principal.role ?? null, lifeMs: LOGIN_TTL_MS },
    target,
  );
}

export async function logout(context: ApiContext, { principal, target }: PathRequest): Promise<Reply> {
  if (principal?.tokenId === undefined)
    return badRequest("The request has no token from this cluster to revoke");
  const outcome = await context.master.submit({ kind: "revoke-token", tokenId: principal.tokenId });
  return await replyToOutcome(context, outcome, empty(200), target);
}

export function listTokens(context: ApiContext, { target }: PathRequest): Promise<Reply> {
  const { master } = context;
  const withoutTickets = [...master.state().tokens.values()].filter(({ onlyAt }) => onlyAt === undefined);
  const all = withoutTickets.map(({ hash: _hash, expiry, ...token }) => ({
    ...token,
    expiresInMs: expiry === null ? null : expiry - master.now(),
  }));
  const unexpired = all.filter(({ expiresInMs }) => expiresInMs === null || expiresInMs > 0);
  return confirmReply(context, json({ tokens: unexpired }), target);
}

export async function createToken(context: ApiContext, { body, target }: PathRequest): Promise<Reply> {
  const { principal, role = null, seconds = null } = parseJsonFields(body);
  if (!isString(principal) || !/^[^\s:]+$/.test(principal) || principal.length > ID_CHARACTERS_MAX)
    return badRequest(`"principal" must have 1 to ${ID_CHARACTERS_MAX} characters, without spaces or colons`);
  if (role !== null && !isPrincipalRole(role))
    return badRequest(`"role" must be one of ${PRINCIPAL_ROLES.join(", ")}`);
  if (seconds !== null && !isValidLifetime(seconds))
    return badRequest(`"seconds" must be a whole number from 1 to ${TOKEN_SECONDS_MAX}`);
  return await issueToken(
    context,
    { principal, role, lifeMs: seconds === null ? null : seconds * 1_000 },
    target,
  );
}

/**
 * Issues a ticket for the agent at the given address, or for all agents. Older agents accept it too, because they ask
 * the masters to identify it.
 */
export async function createTicket(
  context: ApiContext,
  { body, principal: client, target }: PathRequest,
): Promise<Reply> {
  // The principal may be known only to the agent. The 404 makes the client present its original credential there.
  if (client === null) return text(404, "The request is not authenticated");
  const { format, agents } = context.master.state();
  if (format < CERTIFICATES_SINCE) return text(404, "The cluster has a master of an older version");
  const { agent } = parseJsonFields(body);
  const onlyAt = agent === undefined ? "*" : isString(agent) ? findAgentId(agents, agent) : null;
  if (onlyAt === null) return confirmReply(context, badRequest(`There is no agent at ${agent}`), target);
  const { name: principal, role = null } = client;
  return await issueToken(context, { principal, role, lifeMs: TICKET_TTL_MS, onlyAt }, target);
}

/**
 * Issues a short-lived token with which a master proxies requests for a client that authenticated with a certificate.
 * @param context must not record the principal on commands: the client did not request this token, so it is not an
 * operator action
 */
export async function issueProxyToken(
  context: BaseContext,
  { name: principal, role }: Principal,
): Promise<Reply> {
  return await issueToken(context, { principal, role: role ?? null, lifeMs: TICKET_TTL_MS }, "/");
}

/** Returns the id of the agent at `host:port`. */
function findAgentId(agents: ClusterState["agents"], text: string): string | null {
  const address = parseAddress(text, DEFAULT_PORTS.agent);
  if (!address.ok) return null;
  const { host, port } = address.value;
  for (const { id, spec } of agents.values())
    if (spec.port === port && (spec.ip === host || spec.hostname.toLowerCase() === host)) return id;
  return null;
}

export async function revokeToken(context: ApiContext, { query, target }: PathRequest): Promise<Reply> {
  const outcome = await context.master.submit({ kind: "revoke-token", tokenId: query.get("id") ?? "" });
  return await replyToOutcome(context, outcome, empty(200), target);
}

export function listOperatorActions(context: ApiContext, { target, principal }: PathRequest): Promise<Reply> {
  const state = visibleState(context.master.state(), context.gate.acls(), principal);
  return confirmReply(context, json({ orders: state.orders }), target);
}

async function issueToken(
  context: BaseContext,
  request: Pick<AccessToken, "principal" | "role" | "onlyAt"> & { readonly lifeMs: number | null },
  target: string,
): Promise<Reply> {
  const { principal, role, lifeMs, onlyAt } = request;
  const { id, hash, text: token } = generateToken(context.random, sha256);
  const outcome = await context.master.submit({
    kind: "create-token",
    token: { id, principal, role, hash, ...(onlyAt === undefined ? {} : { onlyAt }) },
    lifeMs,
  });
  return await replyToOutcome(context, outcome, json({ id, principal, role, token }), target);
}

function sha256(secret: string): string {
  return createHash("sha256").update(secret).digest("hex");
}

function json(value: object): Reply {
  return legacyJson(JSON.stringify(value), null);
}

function isValidLifetime(seconds: unknown): seconds is number {
  return Number.isSafeInteger(seconds) && Number(seconds) >= 1 && Number(seconds) <= TOKEN_SECONDS_MAX;
}
