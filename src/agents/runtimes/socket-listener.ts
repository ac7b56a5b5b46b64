// Holds the connections to a container's Docker socket until its framework collects them.

import type { Server, Socket } from "node:net";
import { sharedOwner } from "../../http/connections/owners.ts";
import { connections } from "../../http/connections/process-pool.ts";
import { SOCKET_CLIENT_WAIT_MS_MAX } from "./limits.ts";

export class SocketListener {
  readonly #server: Server;
  readonly #open = new Set<Socket>();
  /** With the timers that disconnect them. */
  readonly #queued = new Map<Socket, NodeJS.Timeout>();
  readonly #waiters: ((client: Socket | undefined) => void)[] = [];

  constructor(server: Server, containerId: string) {
    this.#server = server.on("error", () => undefined);
    server.on("connection", (client) => {
      connections.admit(client, sharedOwner("Docker sockets"), containerId);
      this.#add(client);
    });
  }

  /** Resolves to undefined if the signal is aborted or the container ends first. */
  accept(signal: AbortSignal): Promise<Socket | undefined> {
    return new Promise((resolve) => {
      const finish = (client?: Socket): void => {
        signal.removeEventListener("abort", cancel);
        this.#waiters.splice(this.#waiters.indexOf(finish), 1);
        resolve(client);
      };
      const cancel = (): void => finish();
      this.#waiters.push(finish);
      signal.addEventListener("abort", cancel);
      if (signal.aborted) cancel();
      else this.#handOver();
    });
  }

  close(): void {
    this.#server.close();
    for (const client of this.#open) client.destroy();
    for (const waiter of [...this.#waiters]) waiter(undefined);
  }

  #add(client: Socket): void {
    this.#open.add(client.on("error", () => client.destroy()));
    this.#queued.set(client, setTimeout(() => client.destroy(), SOCKET_CLIENT_WAIT_MS_MAX).unref());
    client.once("close", () => {
      this.#open.delete(client);
      this.#dequeue(client);
    });
    this.#handOver();
  }

  /** The newest waiter comes first, because an older one may be a former leader that is no longer reachable. */
  #handOver(): void {
    const [client] = this.#queued.keys();
    const waiter = this.#waiters.at(-1);
    if (client === undefined || waiter === undefined) return;
    this.#dequeue(client);
    waiter(client);
  }

  #dequeue(client: Socket): void {
    clearTimeout(this.#queued.get(client));
    this.#queued.delete(client);
  }
}
