// Finds the services and jobs that use each secret, as far as the client may view them.
import type { SecretUser } from "../../../contract/calls/secrets.ts";
import { pinnedVersion } from "../../../kernel/secret-versions.ts";
import { secretNamesOf } from "../../shared/tasks/secrets.ts";
import { versionOf } from "../core/run-spec.ts";
import { pinnableSecretsOf } from "../core/state/secret-versions.ts";
import type { ProcessContext } from "./context.ts";

/** @param current the secret's version */
export type FindUsers = (name: string, current: number) => readonly SecretUser[];

/** Undefined while the services or the jobs are not running, because a part of the list would mislead. */
export function secretUsers({ services, jobSecrets, rights }: ProcessContext): FindUsers | undefined {
  const jobs = jobSecrets === undefined ? [] : jobSecrets.list();
  if (services === undefined || jobs === undefined) return undefined;
  const { desired, versions } = services.state();
  const ofServices = [...desired.specs].flatMap(([id, spec]) => {
    const { secretVersions } = versions.get(id)?.get(versionOf(spec)) ?? spec;
    return [...new Set(secretNamesOf(spec.definition.secrets))].map((name) => ({
      name,
      user: { kind: "service", id } as const,
      version: pinnedVersion(secretVersions, name),
      // Before the upgrade is finalized, no record says which value its instances have.
      needsRestart: secretNamesOf(pinnableSecretsOf(spec)).includes(name),
    }));
  });
  const ofJobs = jobs
    .filter(({ path }) => rights?.mayView(path) ?? true)
    .flatMap(({ id, names, versions }) =>
      [...new Set(names)].map((name) => ({
        name,
        user: { kind: "job", id } as const,
        version: pinnedVersion(versions, name),
        needsRestart: false,
      })),
    );
  const byName = Map.groupBy([...ofServices, ...ofJobs], ({ name }) => name);
  return (name, current) =>
    (byName.get(name) ?? []).map(({ user, version, needsRestart }) =>
      version === undefined
        ? { ...user, isOutdated: needsRestart }
        : { ...user, version, isOutdated: version !== current },
    );
}
