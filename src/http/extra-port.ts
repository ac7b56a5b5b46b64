// Lets an HTTP server accept connections on a second port, with the same limits, TLS and handlers.
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { TCP_KEEPALIVE_DELAY_MS } from "../contract/limits.ts";

/** @returns the listener, which the caller must close @throws Error if the port is in use */
export async function listenAlso(server: Server, host: string, port: number): Promise<Server> {
  const listener = createServer(
    { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS },
    (socket) => server.emit("connection", socket),
  );
  await once(listener.listen(port, host), "listening");
  return listener.on("error", (error) => server.emit("error", error));
}
