// Routes by longest prefix of path components, as Mesos does. So `/api/v1/operator` matches `/api/v1`, and `/slaves/ID`
// matches `/slaves`.

export interface RouteMatch<Route> {
  readonly route: Route;
  /** The rest of the path after the route: empty, or starting with a slash. */
  readonly rest: string;
}

/** @param path without query */
export function matchRoute<Route>(
  routes: ReadonlyMap<string, Route>,
  path: string,
): RouteMatch<Route> | null {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
    const route = routes.get(path.slice(0, end));
    if (route !== undefined) return { route, rest: path.slice(end) };
  }
  return null;
}
