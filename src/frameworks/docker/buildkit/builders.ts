// The BuildKit daemons of one leadership term. A namespace's daemon runs while it has clients, and a little longer.
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { removeBuilder } from "../build/builder.ts";
import { authorizeLaunch } from "../containers/authorization.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import type { Call } from "../http/route.ts";
import type { BaseImages } from "./base-images.ts";
import { cacheBytesMax } from "./cache-volume.ts";
import { type Daemon, startDaemon } from "./daemon.ts";
import { type Channel, CONTROL, callStream, callUnary } from "./grpc.ts";
import { BUILDER_CHECK_INTERVAL_MS, BUILDER_CHECK_TIMEOUT_MS, BUILDER_IDLE_MS } from "./limits.ts";
import { encode } from "./protobuf.ts";

interface PruneOptions {
  /** Includes frontend images and other internal records. */
  readonly all: boolean;
  /** In bytes; 0 keeps nothing. */
  readonly maxUsedSpace?: number;
  /** Keeps the records that were used this recently. */
  readonly keepMs?: number;
}

export class Builder {
  /** The base images of the running builds, by the ids of their sessions. */
  readonly builds = new Map<string, BaseImages>();
  readonly #engine: Engine;
  readonly #namespace: string;
  readonly #daemon: Daemon;
  readonly #stopped = new AbortController();
  #clients = 0;
  #lastUsedMs: number;
  #readers = 0;

  constructor(engine: Engine, namespace: string, daemon: Daemon) {
    this.#engine = engine;
    this.#namespace = namespace;
    this.#daemon = daemon;
    this.#lastUsedMs = engine.clock.monotonicMs();
    daemon.channel.once("close", () => this.#stopped.abort());
  }

  /** Shared by all builds. */
  get channel(): Channel {
    return this.#daemon.channel;
  }

  get containerId(): string {
    return this.#daemon.containerId;
  }

  /** Keeps the daemon running until the signal is aborted. @returns false if it is stopping */
  hold(signal: AbortSignal): boolean {
    if (this.#stopped.signal.aborted) return false;
    signal.throwIfAborted();
    this.#clients++;
    signal.addEventListener("abort", () => {
      this.#clients--;
      this.#lastUsedMs = this.#engine.clock.monotonicMs();
    });
    return true;
  }

  /** Opens a connection for one client, since a call that HTTP/2 cannot carry would break those of others. */
  async connect(signal: AbortSignal): Promise<Channel> {
    const channel = await this.#daemon.connect();
    const ended = AbortSignal.any([signal, this.#stopped.signal]);
    if (ended.aborted) channel.destroy();
    else ended.addEventListener("abort", () => channel.destroy(), { once: true });
    return channel;
  }

  /** The cache is not pruned while `read` runs. */
  async readResult<Result>(read: () => Promise<Result>): Promise<Result> {
    this.#readers++;
    try {
      return await read();
    } finally {
      this.#readers--;
    }
  }

  /** Deletes the least recently used records until the cache is within its limit. Running builds keep theirs. */
  async trimCache(): Promise<void> {
    if (this.#readers > 0) return;
    const { namespaces, logger } = this.#engine;
    const maxUsedSpace = cacheBytesMax(namespaces.current.policies.get(this.#namespace)?.max?.disk);
    await this.prune({ all: true, maxUsedSpace }).catch((error: unknown) =>
      logger.warn("cannot prune a build cache", { namespace: this.#namespace, error: errorMessage(error) }),
    );
  }

  /** @returns the deleted records */
  async prune({
    all,
    maxUsedSpace = 0,
    keepMs = 0,
  }: PruneOptions): Promise<readonly { id: string; bytes: number }[]> {
    const request = encode([
      [2, Number(all)],
      [3, keepMs * 1e6],
      [5, maxUsedSpace],
    ]);
    const records = [];
    for await (const record of callStream(this.channel, `${CONTROL}/Prune`, request, this.#stopped.signal))
      records.push({ id: record.text(1), bytes: record.integer(4) });
    return records;
  }

  /** Resolves when the daemon is idle or does not respond, or the term has ended. */
  async supervise(): Promise<void> {
    const { clock, signal: term } = this.#engine;
    const signal = AbortSignal.any([term, this.#stopped.signal]);
    try {
      while (this.#clients > 0 || clock.monotonicMs() < this.#lastUsedMs + BUILDER_IDLE_MS) {
        await delay(clock, BUILDER_CHECK_INTERVAL_MS, signal);
        const timeout = AbortSignal.any([signal, AbortSignal.timeout(BUILDER_CHECK_TIMEOUT_MS)]);
        await callUnary(this.channel, `${CONTROL}/Info`, encode([]), timeout);
      }
    } catch (error) {
      if (!term.aborted)
        this.#engine.logger.warn("lost a builder", {
          namespace: this.#namespace,
          error: errorMessage(error),
        });
    }
    this.channel.destroy();
    this.#stopped.abort();
  }
}

export class Builders {
  readonly #engine: Engine;
  readonly #image: string;
  readonly #running = new Map<
    string,
    { readonly started: Promise<Builder>; readonly removed: Promise<unknown> }
  >();

  /** @param image has buildkitd and what builder.sh needs */
  constructor(engine: Engine, image: string) {
    this.#engine = engine;
    this.#image = image;
  }

  /** Starts the namespace's builder if necessary, and holds it until the request ends. */
  async use({ caller, signal }: Pick<Call, "caller" | "signal">): Promise<Builder> {
    for (;;) {
      const { started, removed } = this.#running.get(caller.namespace) ?? this.#start(caller);
      const builder = await started;
      const container = this.#engine.containers.get(builder.containerId);
      if (container !== undefined && builder.hold(signal)) {
        // Another user may have started it, or the policy has changed since.
        await authorizeLaunch(this.#engine, caller, container);
        return builder;
      }
      await removed;
    }
  }

  #start(caller: Caller) {
    const { namespace } = caller;
    const started = startDaemon(this.#engine, caller, this.#image).then(
      (daemon) => new Builder(this.#engine, namespace, daemon),
    );
    const removed = started
      .then(async (builder) => {
        await builder.supervise();
        await removeBuilder(this.#engine, { ...caller, principal: null, rights: null }, builder.containerId);
      })
      .catch(() => undefined)
      .finally(() => this.#running.delete(namespace));
    this.#running.set(namespace, { started, removed });
    return { started, removed };
  }
}
