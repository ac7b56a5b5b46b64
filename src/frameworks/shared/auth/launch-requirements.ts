// What the submitter of a definition must be authorized for: the Unix users that its tasks run as, and the secrets and
// named volumes that they receive.
import type { Secrets } from "../definitions/types.ts";

/** The framework user, which a task inherits if its definition has none. */
export const DEFAULT_USER = "root";

export interface LaunchRequirements {
  readonly users: readonly string[];
  /** The same users with their workloads' paths, for the namespaces that bind members to Unix users. */
  readonly usersByPath?: readonly (readonly [path: string, user: string])[];
  /** The secrets' sources. */
  readonly secrets: readonly string[];
  /** The full names of the named volumes. */
  readonly volumes: readonly string[];
}

export function runningAs(
  path: string,
  users: readonly string[],
): Pick<LaunchRequirements, "users" | "usersByPath"> {
  return { users, usersByPath: users.map((user) => [path, user]) };
}

/** At launch, a reference to a name that the definition does not declare is looked up as a source. */
export function sourcesOf(declared: Secrets | undefined, references: readonly unknown[]): readonly string[] {
  const names = references.flatMap((each) =>
    typeof each === "object" && each !== null && "secret" in each && typeof each.secret === "string"
      ? [each.secret]
      : [],
  );
  return [...Object.keys(declared ?? {}), ...names].map((name) => declared?.[name]?.source ?? name);
}
