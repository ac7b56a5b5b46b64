// Lists the fields that Marathon would ignore silently in a Warning header.

import type { Reply } from "../../../shared/api/reply.ts";
import { toFieldWarnings } from "../../../shared/definitions/field-warnings.ts";
import type { Edit } from "../../definitions/edits/edit.ts";

const WARNED_FIELDS_MAX = 10;
const WARNING_CHARACTERS_MAX = 1_000;

export function withWarning<Body>(reply: Reply<Body>, { ignoredFields }: Edit): Reply<Body> {
  const paths = toFieldWarnings(ignoredFields.slice(0, WARNED_FIELDS_MAX)).map(({ path }) => path);
  if (paths.length === 0) return reply;
  const text = paths
    .join(" ")
    .slice(0, WARNING_CHARACTERS_MAX)
    .replaceAll(/[^\w/(). -]/g, "?");
  return { ...reply, headers: { ...reply.headers, Warning: `299 - "ignored fields: ${text}"` } };
}
