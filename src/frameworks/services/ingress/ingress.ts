// A TCP proxy that listens on service ports and balances connections round-robin across instances.
import type { Server, Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connectToFirst, listenAndProxy } from "../../../http/tcp-proxy.ts";
import { throttledWarnings, type Warn } from "../../../http/throttled-warnings.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { ENDED_TASK_IDLE_MS, INGRESS_POLL_MS, INGRESS_ROUNDS } from "./limits.ts";
import { TargetPool } from "./pool.ts";
import type { LiveTasks, Target, Targets } from "./targets.ts";

interface Listener {
  /** Undefined if the port could not be opened. */
  readonly server: Promise<Server | undefined>;
  readonly pool: TargetPool;
}

export class Ingress {
  readonly #host: string;
  readonly #logger: Logger;
  readonly #warn: Warn;
  readonly #listeners = new Map<number, Listener>();
  readonly #upstreams = new Map<Socket, NonNullable<Target["task"]>>();

  constructor(host: string, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
    this.#warn = throttledWarnings(logger, () => performance.now());
  }

  /** Updates the listening ports and their targets. Established connections are not affected. */
  setTargets(targets: Targets): void {
    for (const [port, { pool, server }] of this.#listeners) {
      if (targets.has(port)) continue;
      void server.then(closeServer);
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

  /**
   * A task that was declared gone may still run, and must get no more requests. The connection is only half-closed,
   * because a slow client may still be reading the last response of a task that has exited.
   */
  disconnectEndedTasks(live: LiveTasks): void {
    for (const [upstream, { appId, id }] of this.#upstreams) {
      // An app that is no longer listed may still be running.
      if (live.get(appId)?.has(id) !== false) continue;
      this.#upstreams.delete(upstream);
      // The timeout repeats after the next activity.
      upstream.setTimeout(ENDED_TASK_IDLE_MS).on("timeout", () => upstream.isPaused() || upstream.destroy());
      upstream.end();
    }
  }

  close(): void {
    this.setTargets(new Map());
  }

  /** Stops listening, and resolves when the established connections have ended. Do not set targets afterwards. */
  async drain(): Promise<void> {
    await Promise.all([...this.#listeners.values()].map(({ server }) => server.then(closeServer)));
  }

  /** If the port is in use, the next update retries it. */
  #listen(port: number, targets: readonly Target[]): void {
    const pool = new TargetPool();
    pool.setTargets(targets);
    // `reusePort` lets a replacement ingress start before this one exits.
    const server = listenAndProxy(
      { host: this.#host, port, reusePort: true },
      (client) => this.#connect(client, port, pool),
      () => pool.namespace,
    ).then(
      (opened) => {
        this.#logger.info("ingress.port-opened", { port, instances: targets.length });
        return opened;
      },
      (error: unknown) => {
        this.#warn(`listen ${port}`, "ingress.port-not-opened", { port, error: errorMessage(error) });
        if (this.#listeners.get(port)?.pool === pool) this.#listeners.delete(port);
        return undefined;
      },
    );
    this.#listeners.set(port, { server, pool });
  }

  #track(upstream: Socket, { task }: Target): Socket {
    if (task !== undefined) this.#upstreams.set(upstream, task);
    return upstream.once("close", () => this.#upstreams.delete(upstream));
  }

  /** Tries all targets, starting with the next in turn. If all fail, retries when new routes may have arrived. */
  async #connect(client: Socket, port: number, pool: TargetPool): Promise<Socket | undefined> {
    const connectTo = (target: Target) =>
      pool.connect(target).then(
        (upstream) => this.#track(upstream, target),
        (error: unknown) => {
          const address = formatAddress(target);
          this.#warn(address, "ingress.connect-failed", { port, address, error: errorMessage(error) });
          return undefined;
        },
      );
    for (let round = 0; round < INGRESS_ROUNDS; round++) {
      if (round > 0) await sleep(INGRESS_POLL_MS);
      const upstream = await connectToFirst(client, pool.candidates(), connectTo);
      if (upstream !== undefined || client.destroyed) return upstream;
    }
    this.#warn(`none ${port}`, "ingress.no-instance", { port, instances: pool.size });
    return undefined;
  }
}

/** Resolves when its connections have ended. */
async function closeServer(server: Server | undefined): Promise<void> {
  if (server !== undefined) await new Promise((resolve) => server.close(resolve));
}
