// Puts `--env-secret` into the definition of a service or a job.
import type { EnvVarValueOrSecret, Secrets } from "../../frameworks/shared/definitions/types.ts";
import { type NamespaceFlags, qualifyPath } from "../../host/definitions/namespace-scope.ts";

export interface SecretFlags extends NamespaceFlags {
  readonly envSecret?: readonly (readonly [variable: string, name: string])[];
}

interface Fields {
  readonly env?: Readonly<Record<string, EnvVarValueOrSecret>> | undefined;
  readonly secrets?: Secrets | undefined;
}

/** Returns the fields that change. A secret gets its variable's name in `secrets`, unless another use has that name. */
export function toEnvSecrets({ env, secrets }: Fields, flags: SecretFlags) {
  if (flags.envSecret === undefined) return {};
  const variables = new Map(Object.entries(env ?? {}));
  const sources = new Map(Object.entries(secrets ?? {}));
  for (const [variable, name] of new Map(flags.envSecret)) {
    const source = qualifyPath(name, flags);
    let secret = variable;
    while ((sources.get(secret)?.source ?? source) !== source) secret += "_";
    variables.set(variable, { secret });
    sources.set(secret, { source });
  }
  return { env: Object.fromEntries(variables), secrets: Object.fromEntries(sources) };
}
