// Rejects query parameters that Marathon would ignore silently.
import { message, type Reply } from "./reply.ts";

const BOOLEANS = [
  "deployment",
  "dropVolumes",
  "dryRun",
  "force",
  "partialUpdate",
  "prune",
  "scale",
  "scoped",
  "stopCurrentJobRuns",
  "strict",
  "volumes",
  "wipe",
];
const DRY_RUN_ROUTES =
  /^POST \/v2\/(rebalance|releases)$|^(PUT \/v2\/groups|POST \/v2\/definitions|\w+ \/v2\/applications)/;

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
      return message(
        400,
        "dryRun is only supported by PUT /v2/groups, POST /v2/definitions, POST /v2/rebalance, POST /v2/releases and /v2/applications",
      );
  }
  return undefined;
}
