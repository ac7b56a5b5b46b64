// Decides whose images a request concerns, and whether it may. As with named volumes, those of namespaces and of the
// services are authorized by path, and all others by their owner.

import type { Principal, RequiredPermission } from "../../contract/auth/permissions.ts";
import { namespaceOwner, namespacesOfOwner, prefixOf } from "../../kernel/namespaced-names.ts";
import { isBuiltInPrincipal } from "../../state/built-in/principal.ts";
import type { ImageChange } from "../../state/images/types.ts";
import { NAMED_VOLUMES_ROLE } from "../../state/named-volumes/model.ts";
import type { ApiContext } from "../context.ts";
import type { PathRequest } from "../endpoints/request.ts";
import { badRequest, forbidden, type Reply, text } from "../http/reply.ts";
import { ID_CHARACTERS_MAX } from "../limits.ts";
import { withDefaultNamespace } from "../network/default-namespace.ts";
import { withFrameworkRights } from "../network/framework-rights.ts";
import { resolveOwner } from "../store/request.ts";

type Access = "view" | "change";

export function authorizeImages(
  context: ApiContext,
  { query, principal }: PathRequest,
  access: Access,
): ImageChange | Reply {
  const state = context.master.state();
  const given = query.get("namespace")?.trim().toLowerCase() ?? "";
  const namespace = given === "" ? prefixOf(withDefaultNamespace(principal, "image")) : given;
  const owner = namespace === "" ? resolveOwner(query, principal) : namespaceOwner(namespace);
  const user = query.get("user") ?? "";
  if (Math.max(owner.length, user.length) > ID_CHARACTERS_MAX)
    return badRequest(`"namespace", "owner" and "user" are limited to ${ID_CHARACTERS_MAX} characters`);
  if (namespace === "" && (principal?.role === "member" || namespacesOfOwner(owner).length > 0))
    return forbidden('Specify the namespace of the images with "namespace"');
  // A member gets the same response whether or not the namespace exists.
  const denial = denyImages(context, principal, owner, access);
  if (denial !== null) return denial;
  if (namespace !== "" && !state.namespaces.has(namespace))
    return text(404, `Namespace '${namespace}' does not exist`);
  const isTrusted = principal !== null && isBuiltInPrincipal(state, principal.name);
  return isTrusted && user !== "" ? { owner, user } : { owner };
}

/** Returns the error response, or null. */
export function denyImages(
  { gate, master }: ApiContext,
  principal: Principal | null,
  owner: string,
  access: Access,
): Reply | null {
  const [namespace] = namespacesOfOwner(owner);
  const isOwn = owner === (principal?.name ?? "");
  if (namespace !== undefined || (!isOwn && isBuiltInPrincipal(master.state(), owner))) {
    const permission = access === "view" ? "view_services" : "change_services";
    const object = { path: `/${namespace ?? ""}` };
    return gate.authorize(withFrameworkRights(gate, principal, namespace), [{ permission, object }]);
  }
  const object = { principal: owner };
  if (access === "view")
    return gate.authorize(principal, isOwn ? [] : [{ permission: "view_frameworks", object }]);
  const create: RequiredPermission = { permission: "create_volumes", object: { role: NAMED_VOLUMES_ROLE } };
  return gate.authorize(principal, isOwn ? [create] : [create, { permission: "destroy_volumes", object }]);
}
