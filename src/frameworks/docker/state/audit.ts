// Attributes changes to the user who requested them, for the audit log.
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { Caller } from "../http/caller.ts";

/**
 * @param action in the past tense: `created network`
 * @returns undefined on a cluster without authentication
 */
export function userRequestOf(
  { principal, namespace }: Pick<Caller, "principal" | "namespace">,
  action: string,
  name: string,
): UserRequest | undefined {
  if (principal === null) return undefined;
  return { principal, action, about: [namespace === "" ? `/${name}` : `/${namespace}/${name}`] };
}
