// What the submitter of a definition must be authorized for: the Unix users that its tasks run as, and the secrets and
// named volumes that they receive.

import { taskUser } from "../../../../contract/auth/service-rules.ts";
import type { RunSpec as JobRunSpec } from "../../../jobs/definitions/types.ts";
import { volumeRequestsOfJob } from "../../../jobs/definitions/volumes.ts";
import { namedVolumesOf } from "../../definitions/named-volumes.ts";
import type { Secrets } from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";

/** The framework user, which a task inherits if its definition has none. */
const DEFAULT_USER = "root";

export interface LaunchRequirements {
  readonly users: readonly string[];
  /** The secrets' sources. */
  readonly secrets: readonly string[];
  /** The full names of the named volumes. */
  readonly volumes: readonly string[];
}

export function requirementsOfSpec({ kind, definition }: RunSpec): LaunchRequirements {
  const named = namedVolumesOf(definition).map(({ name }) => name);
  if (kind === "app") {
    const { user, container, secrets, env = {} } = definition;
    const references = [...Object.values(env), ...(container?.volumes ?? []), container?.docker?.pullConfig];
    return {
      users: [taskUser(user || DEFAULT_USER, container?.docker?.parameters)],
      secrets: sourcesOf(secrets, references),
      volumes: named,
    };
  }
  const { user, containers, secrets, environment = {}, volumes = [] } = definition;
  const references = [
    ...Object.values(environment),
    ...volumes,
    ...containers.flatMap((each) => [...Object.values(each.environment ?? {}), each.image?.pullConfig]),
  ];
  return {
    users: containers.map((each) => taskUser((each.user ?? user) || DEFAULT_USER)),
    secrets: sourcesOf(secrets, references),
    volumes: named,
  };
}

export function requirementsOfJob(id: string, runSpec: JobRunSpec): LaunchRequirements {
  const { user, docker, secrets, env, volumes } = runSpec;
  return {
    volumes: volumeRequestsOfJob(id, runSpec).map(({ name }) => name),
    users: [taskUser(user || DEFAULT_USER, docker?.parameters)],
    secrets: sourcesOf(secrets, [...Object.values(env), ...volumes]),
  };
}

/** At launch, a reference to a name that the definition does not declare is looked up as a source. */
function sourcesOf(declared: Secrets | undefined, references: readonly unknown[]): readonly string[] {
  const names = references.flatMap((each) =>
    typeof each === "object" && each !== null && "secret" in each && typeof each.secret === "string"
      ? [each.secret]
      : [],
  );
  return [...Object.keys(declared ?? {}), ...names].map((name) => declared?.[name]?.source ?? name);
}
