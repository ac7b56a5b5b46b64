// The request and handler types of the endpoints.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { KnownCallType } from "../../contract/calls/master-calls.ts";
import type { ParameterOf, ResponseOf, SegmentOf } from "../../contract/calls/route.ts";
import type { MasterCall, MasterCallType } from "../../contract/types.ts";
import type { Result } from "../../kernel/result.ts";
import type { ApiContext } from "../context.ts";
import type { Reply } from "../http/reply.ts";
import type { ParsedBody, RouteName, Routes } from "../routes/index.ts";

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

/** A request to one of Tepui's own routes, with the types of its declaration. */
export interface RouteRequest<Name extends RouteName> extends PathRequest {
  readonly query: Query<ParameterOf<Routes[Name], "required"> | ParameterOf<Routes[Name], "query">>;
  /** The decoded values of the path's braces. */
  readonly params: Readonly<Record<SegmentOf<Name>, string>>;
  /** Validates the body. The handler calls it, so that it can authorize the client first. */
  parse(): Result<ParsedBody<Name>, Reply>;
}

interface Query<Name extends string> extends URLSearchParams {
  get(name: Name): string | null;
}

export type RouteReply<Name extends RouteName> = Reply<ResponseOf<Routes[Name]>>;

type Serves<Request, Result> = (
  context: ApiContext,
  request: Request,
  exchange: { readonly request: IncomingMessage; readonly response: ServerResponse },
) => Result | Promise<Result>;

/** Returns null if the handler has written the response itself. */
export type EndpointHandler = Serves<PathRequest, Reply | null>;

/** @param None null if the handler may write the response itself */
export type Handler<Name extends RouteName, None extends null = never> = Serves<
  RouteRequest<Name>,
  RouteReply<Name> | None
>;

/** Returns the operator call that a request maps to, or an error reply. */
export type CallParser<Type extends KnownCallType<MasterCallType>> = (
  request: PathRequest,
) => (MasterCall & { readonly type: Type }) | Reply;
