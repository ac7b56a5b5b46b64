// Schemas of the fields that apps, pods and jobs have in common.

import { dictionary, object, oneOf, required, type Schema, text, union } from "./combinators.ts";
import type { EnvVarSecret, EnvVarValueOrSecret, SecretDef } from "./types.ts";

export const nonEmptyText = text({ minLength: 1 });

export const labels = dictionary(text());
export const readMode = oneOf("RO", "RW");

const secretReference = object<EnvVarSecret>({ secret: required(text()) }, { terseErrors: true });
export const environmentValue: Schema<EnvVarValueOrSecret> = union(text(), secretReference);
export const secrets = dictionary(object<SecretDef>({ source: required(nonEmptyText) }));
