// /tepui/v1/whoami and /can-i: the client's identity and its permissions. Used by agents, the services and
// `tepui can-i`.
import type { IncomingMessage } from "node:http";
import type { AclObject } from "../../../access/actions.ts";
import { serviceRulesOf } from "../../../access/authorizer.ts";
import { holderOf, parseHolder } from "../../../access/holder.ts";
import {
  type PermissionQuery,
  parsePermissionQuery,
  QUERY_EXAMPLES,
} from "../../../access/permission-query.ts";
import type { Principal } from "../../../access/principal.ts";
import { isMember, taskAclObject } from "../../../access/workloads.ts";
import { AGENT_ID_HEADER } from "../../../contract/auth/request-credential.ts";
import { WEB_UI_HEADER, type WebUiContext } from "../../../contract/auth/web-ui.ts";
import { DNS_DOMAIN_DEFAULT } from "../../../contract/cluster-network.ts";
import { taskNameMatcher } from "../../../contract/codec/task-name.ts";
import { findSubjects } from "../../../explain/cluster/why.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import type { ClusterState } from "../../../state/model.ts";
import { createReadFilter, type ReadFilter, readerOf, visibleState } from "../../../state/read-filter.ts";
import { findAnyFramework, frameworkAclObject, roleOfTask } from "../../../state/visibility/acl-objects.ts";
import { CREDENTIAL_CHANGED } from "../../auth/gate.ts";
import { NOT_CAUGHT_UP } from "../../auth/state-age.ts";
import { type ApiContext, confirmReply } from "../../context.ts";
import { badRequest, text, typedJson } from "../../http/reply.ts";
import type { Identity } from "../../routes/access.ts";
import type { ParsedBody } from "../../routes/index.ts";
import type { Handler } from "../request.ts";

/**
 * With `principal`, `role` and `certificate`, an agent asks about a client that it has authenticated itself. With
 * `holder`, it asks about the client of an open session.
 */
export const whoAmI: Handler<"GET /tepui/v1/whoami"> = async (
  context,
  { principal: client, query },
  { request },
) => {
  const { gate, stateAge } = context;
  const name = query.get("principal");
  const holder = query.get("holder");
  if (name === null && holder === null)
    return typedJson({
      ...describePrincipal(gate, client, AGENT_ID_HEADER in request.headers),
      ...(WEB_UI_HEADER in request.headers && webUiContext(context, client, request)),
    });
  const denial = gate.authorize(client, [{ permission: "register_agents", object: {} }]);
  if (denial !== null) return denial;
  const other = parseHolder(
    holder === null
      ? { name, role: query.get("role"), certificateId: query.get("certificate") }
      : parseJson(holder),
  );
  if (other === null) return badRequest("The role is unknown");
  // The agent ends the sessions of a holder whose token or membership this master has not heard of.
  const isKnown = await stateAge.confirm(holder === null ? undefined : 0);
  return isKnown ? typedJson(describePrincipal(gate, await gate.refresh(other), true)) : NOT_CAUGHT_UP;
};

function webUiContext(
  context: ApiContext,
  client: Principal | null,
  { headers }: IncomingMessage,
): WebUiContext {
  return {
    isSecured: context.gate.isSecured,
    isByCertificate: client !== null && headers.authorization === undefined,
    dnsDomain: context.advertised().dnsDomain ?? DNS_DOMAIN_DEFAULT,
  };
}

function describePrincipal(
  gate: ApiContext["gate"],
  principal: Principal | null,
  isForAgent: boolean,
): Identity {
  const serviceRules = serviceRulesOf(gate.acls(), principal);
  // Agents apply these rules to the tasks of services and jobs.
  const rules = serviceRules.view.length + serviceRules.change.length === 0 ? {} : { serviceRules };
  return {
    name: principal?.name ?? null,
    role: principal?.role ?? null,
    ...rules,
    ...membershipsOf(principal),
    ...(isForAgent && holderField(principal)),
  };
}

function holderField(principal: Principal | null, stamp?: string): Pick<Principal, "holder"> {
  return principal === null ? {} : { holder: JSON.stringify({ ...holderOf(principal), stamp }) };
}

function membershipsOf(principal: Principal | null): Pick<Principal, "memberships"> {
  return principal?.memberships === undefined ? {} : { memberships: principal.memberships };
}

export const getSignInProvider: Handler<"GET /tepui/v1/sign-in"> = ({ signIn }) => {
  if (signIn === null) return text(404, "Single sign-on is not configured: this master has no --oidc-issuer");
  const { issuer, clientId, clientSecret, redirectPort, scopes } = signIn;
  return typedJson({
    issuer,
    client_id: clientId,
    client_secret: clientSecret,
    redirect_port: redirectPort,
    scopes,
  });
};

export const canI: Handler<"POST /tepui/v1/can-i"> = async (
  context,
  { parse, principal: requester, target },
  { request },
) => {
  const body = parse();
  if (!body.ok) return body.error;
  const { words, as, withHolder } = body.value;
  if (as !== undefined && requester?.role === "member")
    return text(403, "Checking the permissions of another principal requires a cluster-wide role");
  const principal = as === undefined || requester === null ? requester : await findOther(context, as);
  if (principal === null && requester !== null)
    return text(401, "The certificate or token is revoked, or names an unknown role");
  const query = parsePermissionQuery(words);
  if (query === null) return badRequest(`Expecting a query such as: ${QUERY_EXAMPLES.join("; ")}`);
  const stamp =
    withHolder === true && as === undefined && principal !== null
      ? await context.gate.stampOf?.(principal, request)
      : undefined;
  if (stamp === null) return CREDENTIAL_CHANGED;
  const state = context.master.state();
  const filter = isMember(principal) ? createReadFilter(readerOf(context.gate.acls(), principal)) : null;
  const object = resolveObject(state, query, filter);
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
  const {
    workloads: _workloads,
    namespace: _namespace,
    ...visibleObject
  } = isHidden ? ({} as AclObject) : object;
  return await confirmReply(
    context,
    typedJson({
      name,
      permission,
      subject: visibleObject,
      ...decision,
      role: principal?.role ?? null,
      ...membershipsOf(principal),
      ...(withHolder === true && holderField(principal, stamp)),
    }),
    target,
  );
};

/** Resolves `as`: the certificate or the holder of a client whose permissions a framework's server checks. */
async function findOther(
  { master, gate }: ApiContext,
  { name, role, id, holder }: NonNullable<ParsedBody<"POST /tepui/v1/can-i">["as"]>,
): Promise<Principal | null> {
  if (id !== undefined && master.state().revokedCertificates.has(id)) return null;
  const other = parseHolder(holder === undefined ? role != null && { name, role } : parseJson(holder));
  return other === null ? null : await gate.refresh(other);
}

/**
 * Returns null if no task or framework has that name.
 * @param filter reduces the state to the part in which names are looked up
 */
function resolveObject(
  state: ClusterState,
  { objectKind, name }: PermissionQuery,
  filter: ReadFilter | null,
): AclObject | null {
  if (name === null || objectKind === "none") return {};
  if (objectKind !== "task" && objectKind !== "framework") return { [objectKind]: name };
  // A framework's server asks this for each of its clients, so it must not take longer with more tasks.
  if (objectKind === "framework")
    for (const each of state.frameworks.values())
      if ((each.id === name || each.spec.name === name) && filter?.showsFramework(state, each) !== false)
        return frameworkAclObject(each);
  const matchesName = taskNameMatcher(name);
  const found = findSubjects(
    filter?.state(state) ?? state,
    name,
    (task) => objectKind === "task" && matchesName(task.wire),
  ).find((each) => objectKind === "framework" || "taskId" in each);
  const framework = findAnyFramework(state, found?.frameworkId ?? "");
  if (found === undefined || framework === undefined) return null;
  const object = frameworkAclObject(framework);
  return "taskId" in found
    ? taskAclObject(object, found.taskId, roleOfTask(framework, found.taskId))
    : object;
}

export const listOperatorActions: Handler<"GET /tepui/v1/orders"> = (context, { target, principal }) => {
  const state = visibleState(context.master.state(), context.gate.acls(), principal);
  return confirmReply(context, typedJson({ orders: state.orders }), target);
};
