// Node fails a request with "socket hang up" if its connected socket has unread bytes, because on a reused socket they would
// be a stray response. On a new TLS connection they are the server's handshake or its session tickets.
import type { Duplex } from "node:stream";

interface Handle {
  hasPendingRead?: () => boolean;
}

/** Exempts a socket that was opened for one request from that check, until the request has taken it. */
export function asFreshSocket<Socket extends Duplex>(socket: Socket): Socket {
  const { _handle: handle } = socket as Socket & { readonly _handle?: Handle | null };
  if (!handle) return socket;
  Object.defineProperty(handle, "hasPendingRead", { configurable: true, value: () => false });
  setImmediate(() => delete handle.hasPendingRead);
  return socket;
}
