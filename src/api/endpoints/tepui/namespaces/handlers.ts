// /tepui/v1/namespaces, /namespaces/NAME, and its /members/MEMBER and /remains. Requests are authorized before the
// namespace is looked up, so that a member cannot tell another namespace from a missing one.

import { hash } from "node:crypto";
import { canBeConfined, ownRefsOf } from "../../../../access/memberships.ts";
import { formatMember, type MemberRef, parseMember } from "../../../../access/namespaces.ts";
import { parseBindingChange } from "../../../../access/unix-users.ts";
import { DEFAULT_MAXIMA } from "../../../../access/workload-policy.ts";
import type { Permission, Principal } from "../../../../contract/auth/permissions.ts";
import { isSameMember } from "../../../../state/namespaces/evolve.ts";
import { listRemains } from "../../../../state/namespaces/remains.ts";
import type { NamespaceCommand } from "../../../../state/namespaces/types.ts";
import { localNetworkNames } from "../../../../state/network/task-namespace.ts";
import { type ApiContext, confirmReply, submitCommand } from "../../../context.ts";
import { badRequest, empty, type Reply, text, typedJson } from "../../../http/reply.ts";
import type { NamespaceList } from "../../../routes/namespaces.ts";
import type { Handler, PathRequest } from "../../request.ts";
import { normalizeName, parseMembers, parseMemberWithRole, parseSettings, validateName } from "./request.ts";
import { quotaOf, viewNamespaces } from "./view.ts";

export const listNamespaces: Handler<"GET /tepui/v1/namespaces"> = async (
  context,
  { principal, query, target },
  { response },
) => {
  const after = query.get("after");
  const read = () => {
    const list = listFor(context, principal, query.get("details") !== "false");
    return after === null ? list : { ...list, version: versionOf(context, list) };
  };
  let list: NamespaceList = read();
  if (list.version === after) {
    await context.namespaceWaiters.wait(response);
    list = read();
  }
  const reply = list.version === after ? empty(304) : typedJson<NamespaceList>(list);
  return await confirmReply<NamespaceList>(context, { ...reply, isPolled: true }, target);
};

function listFor(context: ApiContext, principal: Principal | null, hasDetails: boolean): NamespaceList {
  const state = context.master.state();
  const namespaces = viewNamespaces(context, principal, [...state.namespaces.values()], hasDetails);
  const localNetworks = namespaces.length === 0 ? [] : localNetworkNames(state);
  return { namespaces, ...(localNetworks.length > 0 && { localNetworks }) };
}

/** Includes the term, because a new leader may have other settings, which clients read together with the list. */
function versionOf({ master }: ApiContext, list: NamespaceList): string {
  return hash("sha1", JSON.stringify([master.status().term, list]), "base64url");
}

export const getNamespace: Handler<"GET /tepui/v1/namespaces/{name}"> = (
  context,
  { principal, params, target },
) => {
  const name = normalizeName(params.name);
  const namespace = context.master.state().namespaces.get(name);
  const [view] = viewNamespaces(context, principal, namespace === undefined ? [] : [namespace]);
  return confirmReply(context, view === undefined ? unknown(name) : typedJson(view), target);
};

export const getRemains: Handler<"GET /tepui/v1/namespaces/{name}/remains"> = (context, request) => {
  const name = normalizeName(request.params.name);
  const denial = authorize(context, request, name, ["manage_namespaces"]);
  if (denial !== null) return denial;
  const listing = listRemains(context.master.state(), name);
  return confirmReply(context, listing === undefined ? unknown(name) : typedJson(listing), request.target);
};

export const createNamespace: Handler<"POST /tepui/v1/namespaces"> = (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const name = normalizeName(body.value.name);
  const invalid = validateName(name);
  if (invalid !== null) return badRequest(invalid);
  const settings = parseSettings(name, body.value, quotaOf(context.master.state(), name));
  if (!settings.ok) return badRequest(settings.error);
  const members = parseMembers(body.value.members ?? []);
  if (!members.ok) return badRequest(members.error);
  const { adopt = false } = body.value;
  const policy = { max: DEFAULT_MAXIMA, ...settings.value.policy };
  return (
    authorize(context, request, name, permissionsFor(settings.value.quota !== null)) ??
    rejectSelfConfinement(request.principal, members.value) ??
    submit(context, request, {
      kind: "create-namespace",
      ...settings.value,
      policy,
      members: members.value,
      adopt,
    })
  );
};

export const updateNamespace: Handler<"PUT /tepui/v1/namespaces/{name}"> = (context, request) => {
  const name = normalizeName(request.params.name);
  const body = request.parse();
  if (!body.ok) return authorize(context, request, name, permissionsFor(false)) ?? body.error;
  const { guarantees, limits, unixUser } = body.value;
  const denial = authorize(
    context,
    request,
    name,
    permissionsFor(guarantees !== undefined || limits !== undefined),
  );
  if (denial !== null) return denial;
  const settings = parseSettings(name, body.value, quotaOf(context.master.state(), name));
  if (!settings.ok) return badRequest(settings.error);
  const binding = unixUser === undefined ? undefined : parseBindingChange(unixUser);
  if (binding?.ok === false) return badRequest(binding.error);
  return submit(context, request, {
    kind: "update-namespace",
    ...settings.value,
    ...(binding && { unixUser: binding.value }),
  });
};

export const setMember: Handler<"PUT /tepui/v1/namespaces/{name}/members/{member+}"> = (context, request) => {
  const name = normalizeName(request.params.name);
  const body = request.parse();
  if (!body.ok) return body.error;
  const member = parseMemberWithRole(request.params.member, body.value.role);
  if (!member.ok) return badRequest(member.error);
  const confines = authorize(context, request, name, ["manage_namespaces"]) === null;
  return (
    authorize(context, request, name, ["manage_namespace_members"]) ??
    rejectSelfConfinement(request.principal, confines ? [member.value] : []) ??
    submit(context, request, { kind: "set-namespace-member", name, member: member.value, confines })
  );
};

export const deleteNamespace: Handler<"DELETE /tepui/v1/namespaces/{name}"> = (context, request) => {
  const name = normalizeName(request.params.name);
  const denial = authorize(context, request, name, ["manage_namespaces"]);
  return denial ?? submit(context, request, { kind: "delete-namespace", name });
};

export const removeMember: Handler<"DELETE /tepui/v1/namespaces/{name}/members/{member+}"> = (
  context,
  request,
) => {
  const name = normalizeName(request.params.name);
  const member = parseMember(request.params.member);
  if (member === null) return badRequest("A member must be a principal, token:ID or group:NAME");
  const denial = authorize(context, request, name, ["manage_namespace_members"]);
  return denial ?? submit(context, request, { kind: "remove-namespace-member", name, member });
};

/** Gives a confined principal or token its own role back. */
export const releasePrincipal: Handler<"DELETE /tepui/v1/confined-principals"> = async (context, request) => {
  const member = parseMember(request.query.get("name") ?? "");
  if (member === null) return badRequest('"name" must be a principal or token:ID');
  return await submit(context, request, { kind: "release-principal", member: formatMember(member) });
};

function unknown(name: string): Reply {
  return text(404, `Namespace '${name}' does not exist`);
}

function permissionsFor(changesQuota: boolean): readonly Permission[] {
  return changesQuota ? ["manage_namespaces", "update_quotas"] : ["manage_namespaces"];
}

function authorize(
  { gate }: ApiContext,
  { principal }: PathRequest,
  name: string,
  permissions: readonly Permission[],
): Reply | null {
  const object = { namespace: name, role: name };
  return gate.authorize(
    principal,
    permissions.map((permission) => ({ permission, object })),
  );
}

/** An administrator without a role would lose the right to undo the change. */
function rejectSelfConfinement(principal: Principal | null, members: readonly MemberRef[]): Reply | null {
  if (principal === null || !canBeConfined(principal)) return null;
  const isListed = ownRefsOf(principal).some((own) => members.some((member) => isSameMember(own, member)));
  return isListed
    ? text(
        409,
        `As a member, '${principal.name}' would lose its cluster-wide rights: give it the role admin or operator first`,
      )
    : null;
}

function submit(context: ApiContext, { target }: PathRequest, command: NamespaceCommand): Promise<Reply> {
  return submitCommand(context, command, target);
}
