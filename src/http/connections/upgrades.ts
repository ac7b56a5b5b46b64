// Lets an `upgrade` listener get the socket itself, with every byte that follows the request's headers. Node would parse the
// body first, and pass a wrapper that lacks a socket's methods if the body is incomplete. It would also parse a Docker client's
// stdin as the next request if the client sends no Upgrade header.
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

/** The result with which llhttp's `on_headers_complete` skips the body and stops the parser. */
const SKIP_BODY_AND_UPGRADE = 2;

interface Parser {
  onIncoming(request: IncomingMessage & { readonly upgrade: boolean }, keepAlive: boolean): number;
}

/** A server's `connection` listener. Node has no public option for this. */
export function releaseAfterHeaders(socket: Socket): void {
  const { parser } = socket as Socket & { readonly parser?: Parser | null };
  if (!parser) return;
  const { onIncoming } = parser;
  parser.onIncoming = (request, keepAlive) => {
    const result = onIncoming(request, keepAlive);
    return request.upgrade ? SKIP_BODY_AND_UPGRADE : result;
  };
}
