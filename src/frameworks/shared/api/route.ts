// Routes of the API server, and how a framework adds its own.
import type { Permission, Rights } from "../auth/rights.ts";
import type { Namespaces } from "../definitions/namespaces.ts";
import type { Reply } from "./reply.ts";
import type { ApiRequest } from "./request.ts";

export type Method = "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE";

export interface RouteSpec {
  readonly method: Method;
  /** `{name}` matches one path segment and `{name+}` one or more. The first matching route wins. */
  readonly path: string;
  readonly permission: Permission;
  /** With `any`, the body is parsed as JSON regardless of its Content-Type, as in Marathon. */
  readonly body?: "json" | "any";
  /** The response's media type. Defaults to JSON. */
  readonly type?: "text";
  /**
   * The client needs the permission for all paths. Otherwise permission for any path admits it, and the handler must
   * check `RequestScope.rights`.
   */
  readonly isGlobal?: true;
  /** The handler sees the latest namespaces, as it does on every route that needs the `change` permission. */
  readonly refreshesNamespaces?: true;
}

export interface RequestScope {
  /** Undefined if the client may do everything. */
  readonly rights: Rights | undefined;
  /** A function, because a change can be applied after a further refresh. */
  readonly namespaces: () => Namespaces;
}

export type RequestHandler = (request: ApiRequest, scope: RequestScope) => Reply | Promise<Reply>;

export interface MountedRoute extends RouteSpec {
  /** The framework's name, for error messages. */
  readonly framework: string;
  /** Returns undefined while the framework is not active in this process. */
  handler(): RequestHandler | undefined;
  /** Serves a request that has waited for the framework in vain. */
  readonly fallback?: RequestHandler;
}

/**
 * Binds routes to a framework. A request waits only for the framework of its route.
 * @param current returns the framework's core while it is active in this process
 */
export function mount<Core, Route extends RouteSpec>(
  framework: string,
  current: () => Core | undefined,
  routes: readonly Route[],
  handle: (core: Core, route: Route, request: ApiRequest, scope: RequestScope) => Reply | Promise<Reply>,
): readonly MountedRoute[] {
  return routes.map((route) => ({
    ...route,
    framework,
    handler() {
      const core = current();
      return core === undefined ? undefined : (request, scope) => handle(core, route, request, scope);
    },
  }));
}
