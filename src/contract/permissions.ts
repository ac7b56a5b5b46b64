// The permission types that the API tables use. src/access defines and evaluates them.
import type { AclObject, Permission } from "../access/actions.ts";

export type { AclObject, Permission } from "../access/actions.ts";
export type { Principal } from "../access/callers.ts";
export type { Decision } from "../access/verdicts.ts";

/** One permission on one object. */
export interface RequiredPermission {
  readonly permission: Permission;
  readonly object: AclObject;
}
