// Reports input that Marathon would ignore silently: bad query parameters are rejected, and ignored fields are listed
// in a Warning header.

import { message, type Reply } from "../../../shared/api/reply.ts";
import { toFieldWarnings } from "../../../shared/definitions/field-warnings.ts";
import type { Edit } from "../../definitions/edits/edit.ts";

const BOOLEANS = ["dryRun", "force", "partialUpdate", "scale", "stopCurrentJobRuns", "volumes", "wipe"];
const DRY_RUN_ROUTES = /^(PUT \/v2\/groups|POST \/v2\/definitions)/;
const WARNED_FIELDS_MAX = 10;
const WARNING_CHARACTERS_MAX = 1_000;

/** Returns HTTP 400 if ignoring a parameter would change what the request does. */
export function validateQuery(
  { method, path }: { readonly method: string; readonly path: string },
  query: URLSearchParams,
): Reply | undefined {
  if (method === "GET" || method === "HEAD") return undefined;
  for (const [name, rawValue] of query) {
    const canonical = BOOLEANS.find(
      (each) => each.toLowerCase() === name.toLowerCase().replaceAll(/[-_]/g, ""),
    );
    const value = rawValue.trim().toLowerCase();
    if (path === "/v2/leader" && ["backup", "restore"].includes(name))
      return message(400, `${name} is not supported: back up the masters instead`);
    if (canonical === undefined) continue;
    if (canonical !== name)
      return message(400, `Unknown query parameter ${name}; did you mean ${canonical}?`);
    if (value !== "true" && value !== "false") return message(400, `${name} must be true or false`);
    if (name === "dryRun" && value === "true" && !DRY_RUN_ROUTES.test(`${method} ${path}`))
      return message(400, "dryRun is only supported by PUT /v2/groups and POST /v2/definitions");
  }
  return undefined;
}

export function withWarning(reply: Reply, { ignoredFields }: Edit): Reply {
  const paths = toFieldWarnings(ignoredFields.slice(0, WARNED_FIELDS_MAX)).map(({ path }) => path);
  if (paths.length === 0) return reply;
  const text = paths
    .join(" ")
    .slice(0, WARNING_CHARACTERS_MAX)
    .replaceAll(/[^\w/(). -]/g, "?");
  return { ...reply, headers: { ...reply.headers, Warning: `299 - "ignored fields: ${text}"` } };
}
