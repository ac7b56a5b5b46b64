// A TCP proxy that listens on service ports and balances connections round-robin across instances.
import { createServer, type Server, type Socket } from "node:net";
import { pipeSocket } from "../../../http/port-connection.ts";
import { formatAddress } from "../../../kernel/address.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { throttledWarnings, type Warn } from "../throttled-warnings.ts";
import { INGRESS_CONNECTIONS_MAX, INGRESS_POLL_MS, INGRESS_ROUNDS } from "./limits.ts";
import { KEEPALIVE_OPTIONS, TargetPool } from "./pool.ts";
import type { Target, Targets } from "./targets.ts";

interface Listener {
  readonly port: number;
  readonly server: Server;
  readonly warn: Warn;
  readonly pool: TargetPool;
}

export class Ingress {
  readonly #host: string;
  readonly #logger: Logger;
  readonly #warn: Warn;
  readonly #listeners = new Map<number, Listener>();

  constructor(host: string, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
    this.#warn = throttledWarnings(logger, () => performance.now());
  }

  /** Updates the listening ports and their targets. Established connections are not affected. */
  setTargets(targets: Targets): void {
    for (const [port, { pool, server }] of this.#listeners) {
      if (targets.has(port)) continue;
      server.close();
      pool.setTargets([]);
      this.#listeners.delete(port);
      this.#logger.info("ingress.port-closed", { port });
    }
    for (const [port, portTargets] of targets) {
      const existing = this.#listeners.get(port);
      if (existing === undefined) this.#listen(port, portTargets);
      else existing.pool.setTargets(portTargets);
    }
  }

  close(): void {
    this.setTargets(new Map());
  }

  /** If the port is in use, the next update retries it. */
  #listen(port: number, targets: readonly Target[]): void {
    const server = createServer(
      { allowHalfOpen: true, pauseOnConnect: true, ...KEEPALIVE_OPTIONS },
      (client) => {
        // A client can disconnect before it is proxied.
        client.on("error", () => client.destroy());
        handleConnection(listener, client, INGRESS_ROUNDS);
      },
    );
    const listener: Listener = { port, server, warn: this.#warn, pool: new TargetPool() };
    listener.pool.setTargets(targets);
    this.#listeners.set(port, listener);
    server.maxConnections = INGRESS_CONNECTIONS_MAX;
    server.on("error", (error: NodeJS.ErrnoException) => {
      this.#warn(`listen ${port}`, "ingress.port-not-opened", { port, error: error.message });
      listener.pool.setTargets([]);
      this.#listeners.delete(port);
    });
    // `reusePort` lets a replacement ingress start before this one exits.
    server.listen({ host: this.#host, port, reusePort: true }, () =>
      this.#logger.info("ingress.port-opened", { port, instances: targets.length }),
    );
  }
}

/** Tries all targets, starting with the next in turn. If all fail, retries after the next poll. */
function handleConnection(listener: Listener, client: Socket, rounds: number): void {
  const { pool, port } = listener;
  proxyToFirst(listener, client, pool.candidates(), () => {
    if (rounds > 1) setTimeout(() => handleConnection(listener, client, rounds - 1), INGRESS_POLL_MS);
    else {
      listener.warn(`none ${port}`, "ingress.no-instance", { port, instances: pool.size });
      client.destroy();
    }
  });
}

/**
 * Proxies the client to the first target that accepts the connection.
 * @param onAllFailed called if no target does
 */
function proxyToFirst(
  listener: Listener,
  client: Socket,
  [target, ...others]: readonly Target[],
  onAllFailed: () => void,
): void {
  if (client.destroyed) return;
  if (target === undefined) {
    onAllFailed();
    return;
  }
  const onConnected = (upstream: Socket): void => {
    pipeSocket(client, upstream);
    pipeSocket(upstream, client);
  };
  listener.pool.connect(target, onConnected, (error) => {
    const address = formatAddress(target);
    listener.warn(address, "ingress.connect-failed", { port: listener.port, address, error });
    proxyToFirst(listener, client, others, onAllFailed);
  });
}
