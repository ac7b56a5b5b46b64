// A master's routing table: maps a path and method to an endpoint.
import { MASTER_PATHS, type PathSpec } from "../../contract/calls/master-calls.ts";
import { matchRoute, type RouteMatch } from "../../http/routes.ts";
import { tryDecodeUri } from "../../kernel/uri.ts";
import type { MasterRoute } from "../routes/fields.ts";
import { ROUTES, type RouteName } from "../routes/index.ts";

type DeclaredName = keyof typeof MASTER_PATHS | RouteName;
type Prefix<Name> = Name extends `${infer Start}/{${string}` ? Start : Name;
/** A method and a path up to its first braces. Authentication, ACLs and metrics know only these endpoints. */
export type PathName = Prefix<DeclaredName>;

export interface Declaration {
  readonly name: DeclaredName;
  readonly spec: PathSpec & Pick<MasterRoute, "body">;
  /** Matches the rest of the path, after the endpoint. */
  readonly pattern: RegExp;
}

export const DECLARATIONS = [...Object.entries(MASTER_PATHS), ...Object.entries(ROUTES)].map(
  ([name, spec]) =>
    ({ name, spec: { servedBy: "leader", needs: [], ...spec }, pattern: patternOf(name) }) as Declaration,
);
const BY_ENDPOINT = Map.groupBy(DECLARATIONS, ({ name }) => name.split("/{")[0] as PathName);
export const PATH_NAMES: readonly PathName[] = [...BY_ENDPOINT.keys()];

/** One of the two v1 APIs, or a path with its methods. */
export type Route = "scheduler" | "operator" | PathRoute;

export interface PathRoute {
  readonly byMethod: ReadonlyMap<string, PathName>;
  /** Which masters serve the path. The same for all of its methods. */
  readonly servedBy: PathSpec["servedBy"];
}

const BY_PATH = buildRoutes();

/**
 * Returns null if no route is a prefix of the path. As in Mesos, every path may start with `/master`.
 * @param target path and query
 */
export function findRoute(target: string): RouteMatch<Route> | null {
  const query = target.indexOf("?");
  const path = query < 0 ? target : target.slice(0, query);
  return matchRoute(BY_PATH, path.startsWith("/master/") ? path.slice("/master".length) : path);
}

/** Returns undefined if the path does not support the method. */
export function findEndpoint({ byMethod }: PathRoute, method: string): PathName | undefined {
  return byMethod.get(method) ?? byMethod.get("ANY");
}

/** As in Mesos, an endpoint ignores the rest of the path, unless it has routes with braces. */
export function findDeclaration(name: PathName, rest: string): Declaration | undefined {
  const all = BY_ENDPOINT.get(name) ?? [];
  return all.length === 1 && all[0]?.name === name ? all[0] : all.find(({ pattern }) => pattern.test(rest));
}

export function paramsOf({ pattern }: Declaration, rest: string): Readonly<Record<string, string>> {
  const groups = pattern.exec(rest)?.groups;
  if (groups === undefined) return {};
  const params = Object.entries(groups);
  return Object.fromEntries(params.map(([name, value]) => [name, tryDecodeUri(value) ?? value]));
}

/** Whether the endpoint is served without authentication. */
export function isPublicRoute(route: Route, method = "GET"): boolean {
  const name = typeof route === "string" ? undefined : findEndpoint(route, method);
  return name !== undefined && BY_ENDPOINT.get(name)?.every(({ spec }) => spec.isPublic) === true;
}

function patternOf(name: string): RegExp {
  const template = /\/\{.*/.exec(name)?.[0] ?? "";
  return new RegExp(
    `^${template.replaceAll(/\{(\w+)(\+?)\}/g, (_, key, isRest) => `(?<${key}>${isRest ? "." : "[^/]"}+)`)}/?$`,
  );
}

function buildRoutes(): ReadonlyMap<string, Route> {
  const routes = new Map<string, Route>([
    ["/api/v1/scheduler", "scheduler"],
    ["/api/v1", "operator"],
  ]);
  for (const [path, endpoints] of Map.groupBy(BY_ENDPOINT, ([name]) => name.split(" ")[1] ?? "")) {
    const byMethod = new Map(endpoints.map(([name]) => [name.split(" ")[0] ?? "", name]));
    routes.set(path, { byMethod, servedBy: endpoints[0]?.[1][0]?.spec.servedBy ?? "leader" });
  }
  return routes;
}
