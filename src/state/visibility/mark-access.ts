// What a user must be allowed to view in order to see a mark of the history's timeline.
import type { AclObject, Permission } from "../../access/actions.ts";

export type MarkAccess =
  | { readonly permission: Permission; readonly object: AclObject }
  /** The rules of the audit log apply. */
  | { readonly kind: string; readonly about: readonly string[] };
