// A cache of the secrets in the services' store, for apps, pods and jobs. Tasks carry references, which the masters
// resolve at launch. While any master runs an older release, tasks carry the values instead.
import type { Clock, Tracer } from "../../../kernel/ports.ts";
import type { KeyStore, StoreEntry, StoreNews } from "../../sdk/index.ts";
import { type FindSecret, SECRET_PREFIX as PREFIX, referenceTo, secretNameOf } from "../placement/secrets.ts";

const RETRY_MS = 1_000;

export interface SecretsOptions {
  readonly store: KeyStore;
  readonly clock: Clock;
  readonly tracer: Tracer;
  /** Whether all masters resolve references. Once true, it stays true. */
  readonly resolvesReferences: () => Promise<boolean>;
}

export class Secrets {
  /** Resolves after the first listing, or on `stop`. */
  readonly known: Promise<void>;
  readonly #options: SecretsOptions;
  readonly #entries = new Map<string, StoreEntry>();
  #usesReferences = false;
  readonly #stopped = new AbortController();
  #onKnown: () => void = () => undefined;

  constructor(options: SecretsOptions) {
    this.#options = options;
    this.known = new Promise((resolve) => {
      this.#onKnown = resolve;
    });
    void this.#start();
  }

  readonly find: FindSecret = (source) => {
    const entry = this.#entries.get(secretNameOf(source));
    if (entry === undefined) return undefined;
    if (this.#usesReferences) return referenceTo(entry.key);
    return { type: "VALUE", value: { data: new TextEncoder().encode(entry.value) } };
  };

  stop(): void {
    this.#stopped.abort();
    this.#onKnown();
  }

  /** Queries the masters before the first launch, so that no secret value is sent unnecessarily. */
  async #start(): Promise<void> {
    await this.#askMasters();
    void this.#follow();
    while (!this.#usesReferences && !this.#stopped.signal.aborted) {
      await new Promise<void>((resolve) => this.#options.clock.after(RETRY_MS, resolve));
      await this.#askMasters();
    }
  }

  async #askMasters(): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    this.#usesReferences = await this.#options.resolvesReferences().catch(() => false);
  }

  async #follow(): Promise<void> {
    const { store, clock, tracer } = this.#options;
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        for await (const news of store.watch(PREFIX, undefined, signal)) this.#take(news);
      } catch (error) {
        tracer.warn("cannot read the secrets", {
          error: error instanceof Error ? error.message : String(error),
        });
      }
      if (!signal.aborted) await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
  }

  #take(news: StoreNews): void {
    if (news.kind === "listing") this.#entries.clear();
    const [put, deleted] = news.kind === "listing" ? [news.entries, []] : [news.put, news.deleted];
    for (const key of deleted) this.#entries.delete(secretNameOf(key.slice(PREFIX.length)));
    for (const entry of put) this.#entries.set(secretNameOf(entry.key.slice(PREFIX.length)), entry);
    this.#onKnown();
  }
}
