// Schemas of the fields that apps, pods and jobs have in common.

import { BYTES_PER_MB, parseSize } from "../../../kernel/text/sizes.ts";
import { dictionary, fail, object, oneOf, required, type Schema, text, union } from "./combinators.ts";
import type { EnvVarSecret, EnvVarValueOrSecret, SecretDef } from "./types.ts";

export const nonEmptyText = text({ minLength: 1 });

/** A number in the field's unit, or a size with its own unit, such as `4G`. */
export function size(number: Schema<number>, unitBytes: number): Schema<number> {
  return {
    read(json, path, issues) {
      if (issues.isStored) return number.read(json, path, issues);
      const amount = typeof json === "string" ? parseSize(json, unitBytes) : json;
      if (amount === undefined) return fail(issues, path, "must be a number or a size, such as 512M or 4G");
      return number.read(amount, path, issues);
    },
  };
}

export function megabytes(number: Schema<number>): Schema<number> {
  return size(number, BYTES_PER_MB);
}

export const labels = dictionary(text());
export const readMode = oneOf("RO", "RW");

const secretReference = object<EnvVarSecret>({ secret: required(text()) }, { terseErrors: true });
export const environmentValue: Schema<EnvVarValueOrSecret> = union(text(), secretReference);
export const secrets = dictionary(object<SecretDef>({ source: required(nonEmptyText) }));

/** The fields that a service refuses. */
export const JOBS_ONLY: ReadonlyMap<string, string> = new Map([
  ["revocable", "only jobs can be revocable, because a service must not be evicted"],
]);
