// Compares two definitions field by field, for previews and for the history.
import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { isObject } from "../../../kernel/is-object.ts";
import type { ConfigFile } from "./types.ts";

/** It has neither value if the reader may not view them. */
export interface FieldChange {
  /** `container.docker.image` */
  readonly field: string;
  readonly before?: unknown;
  readonly after?: unknown;
}

/** @param summarizeConfig returns what is compared of a config file, whose content is too long to print */
export function diffFields(
  old: unknown,
  next: unknown,
  summarizeConfig: (file: ConfigFile) => unknown,
): readonly FieldChange[] {
  function* diff(field: string, before: unknown, after: unknown): Generator<FieldChange> {
    if (isDeepEqual(before, after)) return;
    if (/(^|\.)configs$/.test(field) && Array.isArray(before ?? after))
      yield* diffConfigs(field, before, after);
    else if (Array.isArray(before) && Array.isArray(after) && before.length === after.length)
      for (const [at, each] of before.entries()) yield* diff(`${field}(${at})`, each, after[at]);
    else if (isObject(before) && isObject(after))
      for (const name of new Set([...Object.keys(before), ...Object.keys(after)]))
        yield* diff(field === "" ? name : `${field}.${name}`, before[name], after[name]);
    else
      yield { field, ...(before === undefined ? {} : { before }), ...(after === undefined ? {} : { after }) };
  }
  /** Names each file by its path, as in `configs(/etc/nginx/nginx.conf)`. */
  function* diffConfigs(field: string, oldFiles: unknown, files: unknown): Generator<FieldChange> {
    const byPath = (all: unknown = []) =>
      new Map((all as readonly ConfigFile[]).map((file) => [file.containerPath, summarizeConfig(file)]));
    const [before, after] = [byPath(oldFiles), byPath(files)];
    for (const path of new Set([...before.keys(), ...after.keys()]))
      yield* diff(`${field}(${path})`, before.get(path), after.get(path));
  }
  return [...diff("", old, next)];
}

export function formatFieldChange({ after, before, field }: FieldChange): string {
  if (before === undefined)
    return after === undefined
      ? `${field}: changed (you may not view the values)`
      : `${field}: ${formatFieldValue(after)} (new)`;
  return after === undefined
    ? `${field}: ${formatFieldValue(before)} (removed)`
    : `${field}: ${formatFieldValue(before)} → ${formatFieldValue(after)}`;
}

export function formatFieldValue(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
