// Chooses the container for each connection to a published port, in turn. Unlike the ingress, it never probes a
// container, because a program that serves a single connection would exit.
import { EventEmitter, once } from "node:events";
import type { Duplex } from "node:stream";
import { connectToFirst, inTurn } from "../../../http/tcp-proxy.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { PlatformClock } from "../../sdk/index.ts";
import type { PortBackend } from "../engine.ts";
import type { PublishedPort } from "../model.ts";
import { AgentUnavailable, type Dial } from "./dialer.ts";
import {
  AGENT_RESTART_RETRY_MS,
  AGENT_RESTART_WAIT_MS,
  FAILED_BACKEND_MS,
  NO_BACKEND_WAIT_MS,
} from "./limits.ts";

export class Backends {
  /** Undefined until a record has the port. */
  namespace: string | undefined;
  readonly #dial: Dial;
  readonly #clock: PlatformClock;
  readonly #changes = new EventEmitter().setMaxListeners(0);
  /** By container id, until when it is tried last. */
  readonly #failed = new Map<string, number>();
  #port: PublishedPort;
  #backends: readonly PortBackend[] = [];
  #next = 0;

  constructor(port: PublishedPort, dial: Dial, clock: PlatformClock) {
    this.#port = port;
    this.#dial = dial;
    this.#clock = clock;
  }

  set(port: PublishedPort, backends: readonly PortBackend[]): void {
    this.#port = port;
    this.#backends = backends;
    for (const id of this.#failed.keys()) if (!this.has(id)) this.#failed.delete(id);
    if (backends.length > 0) this.#changes.emit("available");
  }

  has(containerId: string): boolean {
    return this.#backends.some((each) => each.containerId === containerId);
  }

  /** Resolves to undefined if no backend accepts the connection. */
  async connect(
    client: Pick<Duplex, "destroyed">,
  ): Promise<{ readonly stream: Duplex; readonly containerId: string } | undefined> {
    const deadline = this.#clock.monotonicMs() + AGENT_RESTART_WAIT_MS;
    for (;;) {
      if (this.#backends.length === 0) {
        const signal = AbortSignal.timeout(NO_BACKEND_WAIT_MS);
        await once(this.#changes, "available", { signal }).catch(() => undefined);
      }
      const errors: unknown[] = [];
      const connection = await this.#tryEach(client, errors);
      const mayRecover = errors.some((error) => error instanceof AgentUnavailable);
      if (connection !== undefined || !mayRecover || this.#clock.monotonicMs() >= deadline) return connection;
      await delay(this.#clock, AGENT_RESTART_RETRY_MS);
    }
  }

  #tryEach(client: Pick<Duplex, "destroyed">, errors: unknown[]): ReturnType<Backends["connect"]> {
    return connectToFirst(client, this.#candidates(), async (backend) => {
      const { containerId } = backend;
      try {
        return { stream: await this.#dial(backend, this.#port), containerId };
      } catch (error) {
        errors.push(error);
        this.#failed.set(containerId, this.#clock.monotonicMs() + FAILED_BACKEND_MS);
        return undefined;
      }
    });
  }

  #candidates(): readonly PortBackend[] {
    const now = this.#clock.monotonicMs();
    const hasFailed = ({ containerId }: PortBackend) => (this.#failed.get(containerId) ?? now) > now;
    const live = this.#backends.filter((each) => !hasFailed(each));
    return [...inTurn(live, this.#next++), ...this.#backends.filter(hasFailed)];
  }
}
