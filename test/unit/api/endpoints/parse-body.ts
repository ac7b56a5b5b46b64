// Validates a body as the handler of its route does.
import { readJson } from "../../../../src/api/routes/fields.ts";
import { type ParsedBody, ROUTES, type RouteName } from "../../../../src/api/routes/index.ts";
import type { Result } from "../../../../src/kernel/result.ts";

/** @param next the handler's further check */
export function parseBody<Name extends RouteName, Value = ParsedBody<Name>>(
  name: Name,
  body: unknown,
  next?: (body: ParsedBody<Name>) => Result<Value, string>,
): Result<Value | ParsedBody<Name>, string> {
  const parsed = readJson<ParsedBody<Name>>(ROUTES[name] as object, JSON.stringify(body));
  return parsed.ok ? (next?.(parsed.value) ?? parsed) : parsed;
}
