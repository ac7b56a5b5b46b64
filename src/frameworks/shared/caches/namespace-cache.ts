// A cache of the cluster's namespaces, for services and jobs. It is refreshed when they change, and before each request
// that changes something.

import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../../kernel/ports.ts";
import { type Namespaces, NO_NAMESPACES } from "../definitions/namespaces.ts";
import { NAMESPACES_POLL_MS } from "./limits.ts";

export interface NamespaceCacheOptions {
  /** @throws Error if no master responds */
  readonly fetch: () => Promise<Namespaces>;
  /** Resolves when the list changes, or after a while. True if it still has this version. */
  readonly isUnchanged: (version: string, signal: AbortSignal) => Promise<boolean>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class NamespaceCache {
  /** Resolves after the first response, or on `stop`. */
  readonly ready: Promise<void>;
  readonly #options: NamespaceCacheOptions;
  readonly #listeners = new Set<(namespaces: Namespaces) => void>();
  #current = NO_NAMESPACES;
  #requests = 0;
  #newestResponse = 0;
  #timer: Timer | undefined;
  readonly #stopping = new AbortController();
  #onReady: () => void = () => undefined;

  constructor(options: NamespaceCacheOptions) {
    this.#options = options;
    this.ready = new Promise((resolve) => {
      this.#onReady = resolve;
    });
  }

  start(): void {
    void this.#poll();
  }

  get current(): Namespaces {
    return this.#current;
  }

  /** Keeps the cached namespaces if no master responds. */
  async refresh(): Promise<void> {
    const request = ++this.#requests;
    const next = await this.#options.fetch().catch((error: unknown) => {
      this.#options.logger.debug("cannot list the namespaces", { error: errorMessage(error) });
    });
    if (next === undefined || request < this.#newestResponse) return;
    this.#newestResponse = request;
    const isChanged = !isDeepEqual(comparable(next), comparable(this.#current));
    this.#current = next;
    if (isChanged) for (const listener of this.#listeners) listener(next);
    this.#onReady();
  }

  /** Calls the listener now if there are namespaces, and after each change. @returns a function that unsubscribes */
  watch(listener: (namespaces: Namespaces) => void): () => void {
    this.#listeners.add(listener);
    if (this.#current.policies.size > 0) listener(this.#current);
    return () => void this.#listeners.delete(listener);
  }

  stop(): void {
    this.#stopping.abort();
    this.#timer?.cancel();
    this.#onReady();
  }

  async #poll(): Promise<void> {
    const { signal } = this.#stopping;
    const { version } = this.#current;
    const isUnchanged = version !== undefined && (await this.#options.isUnchanged(version, signal));
    if (!isUnchanged && !signal.aborted) await this.refresh();
    if (!signal.aborted) this.#timer = this.#options.clock.after(NAMESPACES_POLL_MS, () => void this.#poll());
  }
}

function comparable({ policies, since, hasClusterNetwork }: Namespaces): unknown {
  return [[...policies], [...(since ?? [])], hasClusterNetwork];
}
