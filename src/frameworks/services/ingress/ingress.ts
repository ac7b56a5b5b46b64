// Listens on the ports of services and passes connections on to their instances, to one after the other. It knows nothing of what is
// said there, so everything that speaks TCP will do.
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
  /** Of the next connection. */
  next: number;
}

/** Whoever went without a word would hold a place for ever. */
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

  /** Connections that are under way go on, wherever they lead. */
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

  /** A port that is taken is tried again with the next look. */
  #listen(port: number, targets: readonly Target[]): void {
    const server = createServer(
      { allowHalfOpen: true, pauseOnConnect: true, ...ASKED_WHEN_SILENT },
      (client) => {
        // Before it is passed on: whoever leaves then has no fault of ours.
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
    // One that takes its place may begin before it ends.
    server.listen({ host: this.#host, port, reusePort: true }, () =>
      this.#tracer.info("ingress.port-opened", { port, instances: targets.length }),
    );
  }
}

/** Where no instance takes the connection, those of the next look may. */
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

/** To the first that takes the connection. @param onNone there is none */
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

/** All that comes from one goes to the other. */
export function join(from: Duplex, to: Duplex): void {
  from.on("error", () => to.destroy());
  // What has said all may go while the other side still takes it.
  from.on("close", () => {
    if (!from.readableEnded) to.destroy();
  });
  from.pipe(to);
}
