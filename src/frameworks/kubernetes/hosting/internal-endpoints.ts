// Terminates TLS for the etcd and extender endpoints of a cluster. Only its control plane has a client certificate for them.

import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket, type TlsOptions } from "node:tls";
import { sharedOwner } from "../../../http/connections/owners.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import type { InternalEndpoint } from "./gateway.ts";

type Handlers = Readonly<Record<InternalEndpoint, (socket: TLSSocket) => void>>;

export class InternalEndpoints {
  readonly #servers: Readonly<Record<InternalEndpoint, Server>>;
  readonly #sockets = new Set<Socket>();

  constructor(cluster: string, tls: TlsOptions, handlers: Handlers) {
    const serve = (protocol: string, handle: (socket: TLSSocket) => void) =>
      createServer({ ...tls, ALPNProtocols: [protocol] }, (socket) => {
        connections.assign(socket, sharedOwner(`control plane of Kubernetes cluster ${cluster}`));
        handle(socket.on("error", () => socket.destroy()));
      }).on("tlsClientError", (_error, socket) => socket.destroy());
    this.#servers = { etcd: serve("h2", handlers.etcd), extender: serve("http/1.1", handlers.extender) };
  }

  accept(endpoint: InternalEndpoint, socket: Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    this.#servers[endpoint].emit("connection", socket);
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
