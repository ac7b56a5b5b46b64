// Describes what differs between two stored definitions.
import {
  diffFields,
  type FieldChange,
  formatFieldValue,
} from "../../frameworks/shared/definitions/diff-fields.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { withHiddenPasswords } from "../../kernel/volumes/passwords.ts";
import { MARK_FIELDS_MAX, MARK_VALUE_CHARACTERS_MAX } from "../limits.ts";
import { toVisible } from "../views/definition.ts";
import type { WorkloadChange } from "./model.ts";

/** As many as `tepui service show` prints. */
const DIGEST_CHARACTERS = 12;
/** What a shortened value keeps of the text before the first difference. */
const CONTEXT_CHARACTERS = 20;

export function diffDefinitions(old: object, next: object): readonly FieldChange[] {
  return diffFields(comparable(old), comparable(next), summarizeStoredConfig);
}

function comparable(definition: object): object {
  const { version: _, versionInfo: _info, ...fields } = definition as Record<string, unknown>;
  // An app without variables has no `env`. Its first variable is listed by name, like any other.
  return withHiddenPasswords({ env: {}, ...fields });
}

function summarizeStoredConfig(file: {
  readonly containerPath: string;
  readonly contentKey?: string;
}): object {
  const { containerPath: _, contentKey, ...rest } = file;
  return { ...rest, sha256: contentKey?.split("/")[1]?.slice(0, DIGEST_CHARACTERS) };
}

/** Lists no fields if a definition is missing or unreadable. */
export function definitionChange(old: object | undefined, next: object | undefined): WorkloadChange {
  if (old === undefined || next === undefined) return { kind: "definition" };
  const all = diffDefinitions(old, next);
  // Only what a viewer would find by comparing the two definitions is not confidential.
  const visible = diffDefinitions(toVisible(old, true), toVisible(next, true));
  const fields = all.slice(0, MARK_FIELDS_MAX).map((change) => ({
    ...shortened(change),
    ...(visible.some((each) => isDeepEqual(each, change)) ? {} : { isConfidential: true as const }),
  }));
  return { kind: "definition", fields, unlisted: all.length - fields.length };
}

/** Long values keep the part where they begin to differ. */
function shortened({ field, before, after }: FieldChange): FieldChange {
  const [old = "", next = ""] = [before, after].map((each) => formatFieldValue(each ?? ""));
  const name = excerpt(field, 0);
  if (Math.max(old.length, next.length) <= MARK_VALUE_CHARACTERS_MAX) return { field: name, before, after };
  let same = 0;
  while (same < old.length && old[same] === next[same]) same++;
  const start = Math.max(0, same - CONTEXT_CHARACTERS);
  return {
    field: name,
    ...(before !== undefined && { before: excerpt(old, start) }),
    ...(after !== undefined && { after: excerpt(next, start) }),
  };
}

function excerpt(text: string, start: number): string {
  const end = start + MARK_VALUE_CHARACTERS_MAX;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}
