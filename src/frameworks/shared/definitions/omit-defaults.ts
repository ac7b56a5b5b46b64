// Shortens a definition to what its author would write. Defaults depend on other fields and on the namespace, so a field
// is omitted only if the real normalization restores it.

import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { OMIT_DEFAULTS_CHARACTERS_MAX } from "./limits.ts";

/** Shown even with their default values, because they are the fields that people change most. */
const ALWAYS_SHOWN: ReadonlySet<string> = new Set(["id", "instances", "scaling", "cpus", "mem", "resources"]);
/** Their entries have no defaults. */
const USER_DATA: ReadonlySet<string> = new Set(["env", "environment", "labels", "secrets", "configs"]);

/** @param normalize fills in the defaults; returns undefined for an invalid definition */
export function omitDefaults(definition: object, normalize: (candidate: object) => unknown): object {
  const expected = normalize(definition);
  if (expected === undefined) return definition;
  const text = JSON.stringify(definition);
  const result = JSON.parse(text) as object;
  let attempts = OMIT_DEFAULTS_CHARACTERS_MAX / text.length;
  const shorten = (value: unknown): void => {
    if (Array.isArray(value)) for (const item of value) shorten(item);
    if (!isObject(value)) return;
    const fields = value as Record<string, unknown>;
    for (const [name, field] of Object.entries(fields)) {
      if (ALWAYS_SHOWN.has(name) || attempts-- <= 0) continue;
      delete fields[name];
      if (isDeepEqual(normalize(result), expected)) continue;
      fields[name] = field;
      if (!USER_DATA.has(name)) shorten(field);
    }
  };
  shorten(result);
  // Omitting one field can turn an earlier one into a default.
  shorten(result);
  return result;
}
