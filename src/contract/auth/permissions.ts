// The permission types that the API tables use. src/access defines and evaluates them.
import type { AclObject, Permission } from "../../access/actions.ts";

export type { AclObject, Permission } from "../../access/actions.ts";
export type { Decision } from "../../access/authorizer.ts";
export type { Principal } from "../../access/principal.ts";

/** One permission on one object. */
export interface RequiredPermission {
  readonly permission: Permission;
  readonly object: AclObject;
}
