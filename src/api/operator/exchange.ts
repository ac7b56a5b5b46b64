// The request context that the handler of an operator call receives.
import type { ServerResponse } from "node:http";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { MasterCall } from "../../contract/types.ts";
import type { ApiContext } from "../context.ts";
import type { Format } from "../http/formats.ts";
import type { Reply } from "../http/reply.ts";
import type { OperatorStreams } from "./subscribers.ts";

export interface OperatorExchange {
  readonly context: ApiContext;
  readonly streams: OperatorStreams;
  readonly response: ServerResponse;
  /** Path and query, for redirects. */
  readonly target: string;
  readonly principal: Principal | null;
  /** The format of the response. */
  readonly format: Format;
}

/** Returns null if the response is a stream. */
export type CallHandler = (
  exchange: OperatorExchange,
  call: MasterCall,
) => Reply | null | Promise<Reply | null>;
