// The Engine API's rules for matching a request to a route.
import { createRouter as createSharedRouter } from "../../shared/api/routing.ts";
import { EngineError, invalid } from "./errors.ts";
import type { Route } from "./route.ts";

interface RouteMatch {
  readonly route: Route;
  readonly params: Readonly<Record<string, string>>;
}

/** @throws EngineError if no route matches */
export type Router = (method: string, path: string) => RouteMatch;

/** If several routes match, the one with the longest literal text wins, as `/containers/json` over `/containers/:id`. */
export function createRouter(routes: readonly Route[]): Router {
  const router = createSharedRouter(
    routes.toSorted((a, b) => literalLength(b) - literalLength(a)),
    patternOf,
  );
  return (method, path) => {
    const match = router(method, path);
    // Docker serves HEAD only where a route declares it.
    if (match.kind !== "found" || match.route.method !== method) throw new EngineError(404, "page not found");
    return { route: match.route, params: decodeParams(match.params) };
  };
}

function literalLength({ path }: Route): number {
  return path.replaceAll(/:\w+\+?/g, "").length;
}

/** Clients pass a container's name as they got it from a list, with a leading slash. */
function patternOf(path: string): RegExp {
  const source = path.replaceAll(/:(\w+)(\+?)/g, (_, name: string, plus: string) =>
    plus === "" ? `/?(?<${name}>[^/]+)` : `(?<${name}>.+)`,
  );
  return new RegExp(`^${source}/?$`);
}

function decodeParams(groups: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  try {
    return Object.fromEntries(Object.entries(groups).map(([name, text]) => [name, decodeURIComponent(text)]));
  } catch {
    throw invalid("the path has invalid percent-encoding");
  }
}
