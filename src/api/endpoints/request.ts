// The request and handler types of the endpoints.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { KnownCallType } from "../../contract/calls/master-calls.ts";
import type { MasterCall, MasterCallType } from "../../contract/types.ts";
import type { ApiContext } from "../context.ts";
import type { Reply } from "../http/reply.ts";

export interface PathRequest {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly query: URLSearchParams;
  /** The JSONP callback to wrap the response in. */
  readonly jsonp: string | null;
  readonly body: string;
  /** Null for an anonymous client. */
  readonly principal: Principal | null;
  /** The part of the path after the route: empty, or starting with a slash. */
  readonly rest: string;
}

/** Returns null if the handler has written the response itself. */
export type EndpointHandler = (
  context: ApiContext,
  request: PathRequest,
  exchange: { readonly request: IncomingMessage; readonly response: ServerResponse },
) => Reply | null | Promise<Reply | null>;

/** Returns the operator call that a request maps to, or an error reply. */
export type CallParser<Type extends KnownCallType<MasterCallType>> = (
  request: PathRequest,
) => (MasterCall & { readonly type: Type }) | Reply;
