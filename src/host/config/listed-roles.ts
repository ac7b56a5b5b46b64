// Parses a master's `--roles` flag: a comma-separated allowlist of roles.
import { validateRole } from "../../contract/role-names.ts";
import { splitList } from "../../kernel/split-list.ts";
import { LISTED_ROLES_MAX } from "../../state/limits.ts";

/** @throws Error if a role is invalid or there are too many */
export function parseListedRoles(text: string): ReadonlySet<string> {
  const roles = new Set(splitList(text));
  for (const role of roles) {
    const error = validateRole(role);
    if (error !== null) throw new Error(`${error}.`);
  }
  if (roles.size > LISTED_ROLES_MAX) throw new Error(`There may be at most ${LISTED_ROLES_MAX} roles.`);
  return roles;
}
