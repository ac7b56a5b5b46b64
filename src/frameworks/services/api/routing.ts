// Matches a request to a route.
import type { Method } from "../../shared/api/route.ts";
import { ROUTES, type Route } from "./routes.ts";

export type RouteMatch =
  | {
      readonly kind: "found";
      readonly route: Route;
      readonly params: Readonly<Record<string, string>>;
      /** All methods that the path supports. */
      readonly methods: readonly Method[];
    }
  | { readonly kind: "other-methods"; readonly methods: readonly Method[] }
  | { readonly kind: "unknown" };

const patterns = ROUTES.map((route) => ({ route, pattern: patternOf(route.path) }));

/** @param path percent-decoded, without the query */
export function matchRoute(method: string, path: string): RouteMatch {
  const matches = patterns.flatMap(({ route, pattern }) => {
    const match = pattern.exec(path);
    return match === null ? [] : { route, params: { ...match.groups } };
  });
  if (matches.length === 0) return { kind: "unknown" };
  const methods = [...new Set(matches.map(({ route }) => route.method))];
  const found =
    matches.find(({ route }) => route.method === method) ??
    matches.find(({ route }) => method === "HEAD" && route.method === "GET");
  return found === undefined ? { kind: "other-methods", methods } : { kind: "found", ...found, methods };
}

/** Trailing slashes are ignored. */
function patternOf(path: string): RegExp {
  const inner = path
    .replace(/\/$/, "")
    .replaceAll(/\{(\w+)\+\}/g, "(?<$1>.+?)")
    .replaceAll(/\{(\w+)\}/g, "(?<$1>[^/]+)");
  return new RegExp(`^${inner}/*$`);
}
