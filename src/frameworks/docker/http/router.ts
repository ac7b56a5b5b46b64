// Matches a request to a route.
import { EngineError } from "./errors.ts";
import type { Route } from "./route.ts";

export interface RouteMatch {
  readonly route: Route;
  readonly params: Readonly<Record<string, string>>;
}

/** @throws EngineError if no route matches */
export type Router = (method: string, path: string) => RouteMatch;

/** If several routes match, the one with the longest literal text wins, as `/containers/json` over `/containers/:id`. */
export function createRouter(routes: readonly Route[]): Router {
  const patterns = routes
    .toSorted((a, b) => literalLength(b) - literalLength(a))
    .map((route) => ({ route, pattern: patternOf(route.path) }));
  return (method, path) => {
    for (const { route, pattern } of patterns) {
      const match = route.method === method ? pattern.exec(path) : null;
      if (match !== null) return { route, params: decodeParams(match.groups ?? {}) };
    }
    throw new EngineError(404, "page not found");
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
    throw new EngineError(400, "the path has invalid percent-encoding");
  }
}
