// A request as handlers see it: what its path named, its query, its body.
import type { IncomingMessage } from "node:http";
import { textOf } from "../../../contract/text-bytes.ts";
import type { Result } from "../../../kernel/result.ts";
import { absolutePath, parseBody, type Refusal } from "../definitions/index.ts";
import type { PathId } from "../definitions/types.ts";

export interface ApiRequest {
  readonly method: string;
  /** Without query, as it came. */
  readonly path: string;
  /** What the route's pattern names. */
  readonly named: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** Empty where there is none. */
  readonly body: Uint8Array;
  readonly clientIp: string;
  /** By which the client has called: `http://host:port`. */
  readonly origin: string;
}

/** Also `True` and `TRUE`, which clients in Python send; all else is false. */
export function flag({ query }: ApiRequest, name: string, otherwise = false): boolean {
  const value = query.get(name);
  return value === null ? otherwise : value.trim().toLowerCase() === "true";
}

/** Also `/v2/apps//id`: a path has no relative ids. */
export function idIn({ named }: ApiRequest): PathId {
  return absolutePath(`/${named.id ?? ""}`);
}

export function bodyOf({ body }: ApiRequest): Result<unknown, Refusal> {
  return parseBody(textOf(body));
}

export function clientIpOf({ socket }: IncomingMessage): string {
  return (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
}

/** Marathon's: the id, below the address by which the client came. */
export function locationOf({ origin }: ApiRequest, id: string): Readonly<Record<string, string>> {
  return { Location: `${origin}/${id.replace(/^\//, "")}` };
}

/** What is spoken on its connection. */
export function schemeOf({ socket }: IncomingMessage): "http" | "https" {
  return "encrypted" in socket && socket.encrypted === true ? "https" : "http";
}
