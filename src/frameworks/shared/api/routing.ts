// Matches a request to a route.
import type { Method, MountedRoute } from "./route.ts";

export type RouteMatch =
  | {
      readonly kind: "found";
      readonly route: MountedRoute;
      readonly params: Readonly<Record<string, string>>;
    }
  | { readonly kind: "other-methods"; readonly methods: readonly Method[] }
  | { readonly kind: "unknown" };

/** @param path percent-decoded, without the query */
export type Router = (method: string, path: string) => RouteMatch;

export function createRouter(routes: readonly MountedRoute[]): Router {
  const patterns = routes.map((route) => ({ route, pattern: patternOf(route.path) }));
  return (method, path) => {
    const matches = patterns.flatMap(({ route, pattern }) => {
      const match = pattern.exec(path);
      return match === null ? [] : { route, params: { ...match.groups } };
    });
    if (matches.length === 0) return { kind: "unknown" };
    const methods = [...new Set(matches.map(({ route }) => route.method))];
    const found =
      matches.find(({ route }) => route.method === method) ??
      matches.find(({ route }) => method === "HEAD" && route.method === "GET");
    return found === undefined ? { kind: "other-methods", methods } : { kind: "found", ...found };
  };
}

/** Trailing slashes are ignored. */
function patternOf(path: string): RegExp {
  const inner = path
    .replace(/\/$/, "")
    .replaceAll(/\{(\w+)\+\}/g, "(?<$1>.+?)")
    .replaceAll(/\{(\w+)\}/g, "(?<$1>[^/]+)");
  return new RegExp(`^${inner}/*$`);
}
