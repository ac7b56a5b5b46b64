// Authorizes a request that only a framework's scheduler may make, because the response has its tasks' environments.
import type { Principal } from "../../contract/auth/permissions.ts";
import type { Framework } from "../../state/model.ts";
import { frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import type { Reply } from "../http/reply.ts";
import type { Gate } from "./gate.ts";

/**
 * Tokens of several namespaces from an earlier release can have one principal, so a token also needs the framework's
 * namespace.
 * @param framework undefined if it does not exist
 */
export function authorizeOwnFramework(
  gate: Pick<Gate, "authorize">,
  client: Principal | null,
  framework: Framework | undefined,
): Reply | null {
  const object = framework && frameworkAclObject(framework);
  const principal = (object === undefined ? client?.name : object.principal) ?? "";
  const { workloads } = object ?? {};
  const roles = client?.tokenNamespace === undefined || framework === undefined ? [] : rolesOf(framework);
  return gate.authorize(client, [
    { permission: "use_stores", object: { principal, ...(workloads && { workloads }) } },
    ...roles.map((role) => ({ permission: "register_frameworks" as const, object: { role, principal } })),
  ]);
}

/** A framework that has left all roles still has its tasks, and is in no namespace. */
function rolesOf({ spec: { roles } }: Framework): readonly string[] {
  return roles.length === 0 ? ["*"] : roles;
}
