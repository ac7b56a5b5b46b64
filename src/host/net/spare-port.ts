// A second port of an API, which the API has only while no workload publishes it.
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { TCP_KEEPALIVE_DELAY_MS } from "../../contract/limits.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";

/** As an HTTP server sets them. */
const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS,
};

export interface SparePortOptions {
  readonly host: string;
  readonly port: number;
  readonly logger: Logger;
  accept(socket: Socket): void;
}

/** Resolves when the change is in effect. Never rejects. */
export type SetPublished = (isPublished: boolean) => Promise<void>;

export class SparePort {
  readonly port: number;
  readonly #options: SparePortOptions;
  /** The publishers that have the port, or have not reported yet. */
  readonly #holders = new Set<object>();
  #server: Server | undefined;
  #queue: Promise<void> = Promise.resolve();

  constructor(options: SparePortOptions) {
    this.port = options.port;
    this.#options = options;
  }

  /** The port opens when every publisher has reported that it does not publish it. */
  addPublisher(): SetPublished {
    const holder = {};
    this.#holders.add(holder);
    return (isPublished) => {
      if (isPublished === this.#holders.has(holder)) return this.#queue;
      if (isPublished) this.#holders.add(holder);
      else this.#holders.delete(holder);
      return this.#update();
    };
  }

  close(): Promise<void> {
    this.#holders.add(this);
    return this.#update();
  }

  #update(): Promise<void> {
    this.#queue = this.#queue.then(() => (this.#holders.size === 0 ? this.#listen() : this.#release()));
    return this.#queue;
  }

  /** Does not retry, because it would take the port from another program while that restarts. */
  async #listen(): Promise<void> {
    if (this.#server !== undefined) return;
    const { host, port, logger, accept } = this.#options;
    const server = createServer(SOCKET_OPTIONS, accept);
    server.on("error", (error) =>
      logger.warn("cannot serve the API on the spare port", { port, error: errorMessage(error) }),
    );
    this.#server = await once(server.listen(port, host), "listening").then(
      () => server,
      () => undefined,
    );
  }

  /** Established connections continue. */
  #release(): void {
    if (this.#server === undefined) return;
    this.#server.close();
    this.#server = undefined;
    this.#options.logger.info("the API has released its spare port", { port: this.port });
  }
}
