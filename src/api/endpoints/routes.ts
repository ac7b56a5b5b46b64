// A master's routing table: maps a path and method to an endpoint.
import { MASTER_PATHS, type PathName, type PathSpec } from "../../contract/calls/master-calls.ts";
import { matchRoute, type RouteMatch } from "../../http/routes.ts";

/** One of the two v1 APIs, or a path with its methods. */
export type Route = "scheduler" | "operator" | PathRoute;

export interface PathRoute {
  readonly byMethod: ReadonlyMap<string, PathName>;
  /** Which masters serve the path. The same for all of its methods. */
  readonly servedBy: PathSpec["servedBy"];
}

const ROUTES = buildRoutes(Object.keys(MASTER_PATHS) as readonly PathName[]);

/**
 * Returns null if no route is a prefix of the path. As in Mesos, every path may start with `/master`.
 * @param target path and query
 */
export function findRoute(target: string): RouteMatch<Route> | null {
  const query = target.indexOf("?");
  const path = query < 0 ? target : target.slice(0, query);
  return matchRoute(ROUTES, path.startsWith("/master/") ? path.slice("/master".length) : path);
}

/** Returns undefined if the path does not support the method. */
export function findEndpoint({ byMethod }: PathRoute, method: string): PathName | undefined {
  return byMethod.get(method) ?? byMethod.get("ANY");
}

/** Whether the endpoint is served without authentication. */
export function isPublicRoute(route: Route, method = "GET"): boolean {
  const name = typeof route === "string" ? undefined : findEndpoint(route, method);
  const spec: PathSpec | undefined = name === undefined ? undefined : MASTER_PATHS[name];
  return spec?.isPublic === true;
}

function buildRoutes(names: readonly PathName[]): ReadonlyMap<string, Route> {
  const paths = new Map<string, Map<string, PathName>>();
  for (const name of names) {
    const [method = "", path = ""] = name.split(" ");
    paths.set(path, (paths.get(path) ?? new Map<string, PathName>()).set(method, name));
  }
  const routes = new Map<string, Route>([
    ["/api/v1/scheduler", "scheduler"],
    ["/api/v1", "operator"],
  ]);
  for (const [path, byMethod] of paths) {
    const [first] = byMethod.values();
    if (first !== undefined) routes.set(path, { byMethod, servedBy: MASTER_PATHS[first].servedBy });
  }
  return routes;
}
