// A TCP proxy that listens on service ports and balances connections round-robin across instances.
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { addressText } from "../../../kernel/address.ts";
import type { Tracer } from "../../../kernel/ports.ts";
import { throttledWarnings, type Warn } from "../throttled-warnings.ts";
import {
  INGRESS_CONNECT_MS_MAX,
  INGRESS_CONNECTIONS_MAX,
  INGRESS_LOOK_MS,
  INGRESS_ROUNDS,
  INGRESS_SILENCE_MS_MAX,
} from "./limits.ts";
import type { Target, Targets } from "./targets.ts";

interface OpenPort {
  readonly port: number;
  readonly server: Server;
  readonly warn: Warn;
  targets: readonly Target[];
  /** Round-robin counter. */
  next: number;
}

/** Without TCP keepalive, a peer that vanished would occupy a connection slot forever. */
const ASKED_WHEN_SILENT = { keepAlive: true, keepAliveInitialDelay: INGRESS_SILENCE_MS_MAX };

export class Ingress {
  readonly #host: string;
  readonly #tracer: Tracer;
  readonly #warn: Warn;
  readonly #open = new Map<number, OpenPort>();

  constructor(host: string, tracer: Tracer) {
    this.#host = host;
    this.#tracer = tracer;
    this.#warn = throttledWarnings(tracer, () => performance.now());
  }

  /** Updates the listening ports and their targets. Established connections are not affected. */
  lead(targets: Targets): void {
    for (const [port, { server }] of this.#open) {
      if (targets.has(port)) continue;
      server.close();
      this.#open.delete(port);
      this.#tracer.info("ingress.port-closed", { port });
    }
    for (const [port, places] of targets) {
      const known = this.#open.get(port);
      if (known === undefined) this.#listen(port, places);
      else known.targets = places;
    }
  }

  close(): void {
    this.lead(new Map());
  }

  /** If the port is in use, the next update retries it. */
  #listen(port: number, targets: readonly Target[]): void {
    const server = createServer(
      { allowHalfOpen: true, pauseOnConnect: true, ...ASKED_WHEN_SILENT },
      (client) => {
        // A client can disconnect before it is proxied.
        client.on("error", () => client.destroy());
        takeOn(open, client, INGRESS_ROUNDS);
      },
    );
    const open: OpenPort = { port, server, warn: this.#warn, targets, next: 0 };
    this.#open.set(port, open);
    server.maxConnections = INGRESS_CONNECTIONS_MAX;
    server.on("error", (error: NodeJS.ErrnoException) => {
      this.#warn(`listen ${port}`, "ingress.port-not-opened", { port, error: error.message });
      this.#open.delete(port);
    });
    // `reusePort` lets a replacement ingress start before this one exits.
    server.listen({ host: this.#host, port, reusePort: true }, () =>
      this.#tracer.info("ingress.port-opened", { port, instances: targets.length }),
    );
  }
}

/** Tries all targets, starting with the next in turn. If all fail, retries after the next poll. */
function takeOn(open: OpenPort, client: Socket, rounds: number): void {
  const { port, targets, next } = open;
  open.next++;
  const first = targets.length === 0 ? 0 : next % targets.length;
  passOn(open, client, [...targets.slice(first), ...targets.slice(0, first)], () => {
    if (rounds > 1) setTimeout(() => takeOn(open, client, rounds - 1), INGRESS_LOOK_MS);
    else {
      open.warn(`none ${port}`, "ingress.no-instance", { port, instances: targets.length });
      client.destroy();
    }
  });
}

/**
 * Proxies the client to the first target that accepts the connection.
 * @param onAllFailed called if no target does
 */
function passOn(
  open: OpenPort,
  client: Socket,
  [target, ...others]: readonly Target[],
  onNone: () => void,
): void {
  if (client.destroyed) return;
  if (target === undefined) {
    onNone();
    return;
  }
  const instance = connect({ ...target, allowHalfOpen: true, ...ASKED_WHEN_SILENT });
  const failed = (error: string): void => {
    const address = addressText(target);
    open.warn(address, "ingress.connect-failed", { port: open.port, address, error });
    instance.destroy();
    passOn(open, client, others, onNone);
  };
  const timer = setTimeout(
    () => failed(`timeout after ${INGRESS_CONNECT_MS_MAX} ms`),
    INGRESS_CONNECT_MS_MAX,
  );
  const giveUp = (error: Error): void => {
    clearTimeout(timer);
    failed(error.message);
  };
  instance.once("error", giveUp);
  instance.once("connect", () => {
    clearTimeout(timer);
    instance.off("error", giveUp);
    join(client, instance);
    join(instance, client);
  });
}

/** Pipes one direction of a connection, and propagates errors and aborts. */
export function join(from: Duplex, to: Duplex): void {
  from.on("error", () => to.destroy());
  // After a clean end of stream, the other side must be allowed to flush.
  from.on("close", () => {
    if (!from.readableEnded) to.destroy();
  });
  from.pipe(to);
}
