// An entry of the API's route table.
import type { Permission } from "../auth/rights.ts";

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
}
