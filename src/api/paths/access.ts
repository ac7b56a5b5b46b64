// /tepui/v1/whoami, /can-i, /login and /tokens: the client's identity, its permissions, and token management. Used by
// `tepui login`, `tepui can-i` and `tepui tokens`.
import { createHash } from "node:crypto";
import type { Subject } from "../../access/actions.ts";
import { CALLER_ROLES, type Caller, callerWith, isCallerRole } from "../../access/callers.ts";
import { EXAMPLES, type Question, questionIn } from "../../access/questions.ts";
import { newToken } from "../../access/tokens.ts";
import { serviceRulesOf } from "../../access/verdicts.ts";
import { isTaskCalled } from "../../contract/task-name.ts";
import { DEFAULT_PORTS, readAddress } from "../../kernel/address.ts";
import { CERTIFICATES_SINCE } from "../../state/migrations/index.ts";
import type { AccessToken, ClusterState } from "../../state/model.ts";
import { visibleState } from "../../state/read-filter.ts";
import { findSubjects } from "../../state/why.ts";
import { subjectOfFramework } from "../answers/seen.ts";
import type { ApiBasics } from "../basics.ts";
import { type ApiContext, confirmed, replyToOutcome } from "../context.ts";
import { badRequest, empty, legacyJson, type Reply, text } from "../http/reply.ts";
import { ID_CHARACTERS_MAX, LOGIN_MS, TICKET_MS, TOKEN_SECONDS_MAX } from "../limits.ts";
import { fieldsIn, isText } from "./json-body.ts";
import type { PathRequest } from "./request.ts";

export function whoAmI({ gate }: ApiContext, { caller }: PathRequest): Reply {
  const serviceRules = serviceRulesOf(gate.acls(), caller);
  // Agents apply these rules to the tasks of services and jobs.
  const rules = serviceRules.view.length + serviceRules.change.length === 0 ? {} : { serviceRules };
  return json({ name: caller?.name ?? null, role: caller?.role ?? null, ...rules });
}

export function signInPlace({ signIn }: ApiContext): Reply {
  if (signIn === null) return text(404, "Single sign-on is not configured: this master has no --oidc-issuer");
  return json({ issuer: signIn.issuer, client_id: signIn.clientId });
}

export async function canI(
  context: ApiContext,
  { body, caller: asking, target }: PathRequest,
): Promise<Reply> {
  const { words, as } = fieldsIn(body);
  const caller = as === undefined || asking === null ? asking : certified(context, as);
  if (caller === null && asking !== null)
    return text(401, "The certificate is revoked, or names an unknown role");
  const question = Array.isArray(words) && words.every(isText) ? questionIn(words) : null;
  if (question === null) return badRequest(`Expecting a query such as: ${EXAMPLES.join("; ")}`);
  const subject = subjectOf(context.master.state(), question);
  if (subject === null)
    return confirmed(context, text(404, `No ${question.named} is called '${question.name}'`), target);
  const { permission } = question;
  const verdict = context.gate.verdict(caller, { permission, subject });
  const name = caller?.name ?? null;
  // Reveals an object's owner only to principals that may view the object.
  const isOwned = question.named === "task" || question.named === "framework";
  const isSeen = as === undefined && context.gate.sees(caller, { permission: "view_frameworks", subject });
  const isHidden = isOwned && !isSeen;
  const { workloads: _workloads, ...shown } = isHidden ? ({} as Subject) : subject;
  return await confirmed(context, json({ name, permission, subject: shown, ...verdict }), target);
}

/**
 * Resolves `as`: a certificate that a client presented to a framework's server, which now checks that client's
 * permissions.
 */
function certified({ master }: ApiContext, as: unknown): Caller | null {
  const { name, role, id } = fieldsIn(JSON.stringify(as));
  if (isText(id) && master.state().revokedCertificates.has(id)) return null;
  return isText(name) && isText(role) ? callerWith(name, role) : null;
}

/** Returns null if no task or framework has that name. */
function subjectOf(state: ClusterState, { named, name }: Question): Subject | null {
  if (name === null || named === "nothing") return {};
  if (named !== "task" && named !== "framework") return { [named]: name };
  const isCalled = isTaskCalled(name);
  const found = findSubjects(state, name, (task) => named === "task" && isCalled(task.wire)).find(
    (each) => named === "framework" || "taskId" in each,
  );
  return found === undefined ? null : (subjectOfFramework(state, found.frameworkId) ?? null);
}

/** Exchanges a secret for a token, so that the client need not store the secret. */
export async function login(context: ApiContext, { caller, target }: PathRequest): Promise<Reply> {
  if (caller === null || caller.isBySecret !== true)
    return badRequest("Log in with a principal and its secret, not with a token");
  return await create(
    context,
    { principal: caller.name, role: caller.role ?? null, lifeMs: LOGIN_MS },
    target,
  );
}

export async function logout(context: ApiContext, { caller, target }: PathRequest): Promise<Reply> {
  if (caller?.tokenId === undefined)
    return badRequest("The request has no token from this cluster to revoke");
  const outcome = await context.master.submit({ kind: "revoke-token", tokenId: caller.tokenId });
  return await replyToOutcome(context, outcome, empty(200), target);
}

export function tokens(context: ApiContext, { target }: PathRequest): Promise<Reply> {
  const { master } = context;
  const lasting = [...master.state().tokens.values()].filter(({ onlyAt }) => onlyAt === undefined);
  const all = lasting.map(({ hash: _hash, expiry, ...token }) => ({
    ...token,
    expiresInMs: expiry === null ? null : expiry - master.now(),
  }));
  const holding = all.filter(({ expiresInMs }) => expiresInMs === null || expiresInMs > 0);
  return confirmed(context, json({ tokens: holding }), target);
}

export async function createToken(context: ApiContext, { body, target }: PathRequest): Promise<Reply> {
  const { principal, role = null, seconds = null } = fieldsIn(body);
  if (!isText(principal) || !/^[^\s:]+$/.test(principal) || principal.length > ID_CHARACTERS_MAX)
    return badRequest(`"principal" must have 1 to ${ID_CHARACTERS_MAX} characters, without spaces or colons`);
  if (role !== null && !isCallerRole(role))
    return badRequest(`"role" must be one of ${CALLER_ROLES.join(", ")}`);
  if (seconds !== null && !isLife(seconds))
    return badRequest(`"seconds" must be a whole number from 1 to ${TOKEN_SECONDS_MAX}`);
  return await create(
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
  { body, caller, target }: PathRequest,
): Promise<Reply> {
  // The principal may be known only to the agent. The 404 makes the client present its original credential there.
  if (caller === null) return text(404, "The request is not authenticated");
  const { format, agents } = context.master.state();
  if (format < CERTIFICATES_SINCE) return text(404, "The cluster has a master of an older version");
  const { agent } = fieldsIn(body);
  const onlyAt = agent === undefined ? "*" : isText(agent) ? agentAt(agents, agent) : null;
  if (onlyAt === null) return confirmed(context, badRequest(`There is no agent at ${agent}`), target);
  const { name: principal, role = null } = caller;
  return await create(context, { principal, role, lifeMs: TICKET_MS, onlyAt }, target);
}

/**
 * Issues a short-lived token with which a master proxies requests for a client that authenticated with a certificate.
 * @param context must not record the principal on commands: the client did not request this token, so it is not an
 * operator action
 */
export async function standInFor(context: ApiBasics, { name: principal, role }: Caller): Promise<Reply> {
  return await create(context, { principal, role: role ?? null, lifeMs: TICKET_MS }, "/");
}

/** Returns the id of the agent at `host:port`. */
function agentAt(agents: ClusterState["agents"], text: string): string | null {
  const address = readAddress(text, DEFAULT_PORTS.agent);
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

export function orders(context: ApiContext, { target, caller }: PathRequest): Promise<Reply> {
  const state = visibleState(context.master.state(), context.gate.acls(), caller);
  return confirmed(context, json({ orders: state.orders }), target);
}

async function create(
  context: ApiBasics,
  wanted: Pick<AccessToken, "principal" | "role" | "onlyAt"> & { readonly lifeMs: number | null },
  target: string,
): Promise<Reply> {
  const { principal, role, lifeMs, onlyAt } = wanted;
  const { id, hash, text: token } = newToken(context.random, sha256);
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

function isLife(seconds: unknown): seconds is number {
  return Number.isSafeInteger(seconds) && Number(seconds) >= 1 && Number(seconds) <= TOKEN_SECONDS_MAX;
}
