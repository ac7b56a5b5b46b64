// A cache of the cluster's secrets, for apps, pods and jobs. Tasks carry references, which the masters
// resolve at launch.

import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { SECRET_VERSIONS_SINCE, secretVersionOf } from "../../../kernel/secret-versions.ts";
import type { KeyStore, StoreEntry, StoreWatchEvent } from "../../sdk/index.ts";
import {
  type FindSecret,
  type FindSecretVersion,
  referenceTo,
  SECRET_PREFIX,
  secretNameOf,
} from "../tasks/secrets.ts";
import { SECRET_CACHE_WAIT_MS_MAX } from "./limits.ts";

const RETRY_MS = 1_000;
const POLL_MS = 5;

export interface SecretCacheOptions {
  readonly store: KeyStore;
  readonly clock: Pick<Clock, "after">;
  readonly logger: Logger;
}

export class SecretCache {
  /** Resolves after the first listing, or on `stop`. */
  readonly ready: Promise<void>;
  readonly #options: SecretCacheOptions;
  readonly #entries = new Map<string, StoreEntry>();
  readonly #stopped = new AbortController();
  readonly #listeners = new Set<() => void>();
  #revision = 0;
  /** False until the upgrade is finalized, because the masters would not keep a pinned value. */
  #hasVersions = false;
  #onReady: () => void = () => undefined;

  constructor(options: SecretCacheOptions) {
    this.#options = options;
    const listed = new Promise<void>((resolve) => {
      this.#onReady = resolve;
    });
    const isFormatRead = new Promise<void>((resolve) => void this.#followFormat(resolve));
    this.ready = isFormatRead.then(() => listed);
    void this.#watch();
  }

  readonly find: FindSecret = (source) => {
    const entry = this.#entries.get(secretNameOf(source));
    return entry && referenceTo(entry.key);
  };

  /** Undefined if the secret does not exist. */
  readonly read = (source: string): string | undefined => this.#entries.get(secretNameOf(source))?.value;

  readonly versionOf: FindSecretVersion = (name) => {
    const entry = this.#entries.get(name);
    // `store put` may have written the name with a leading slash, which no pin can name.
    return this.#hasVersions && entry?.key === SECRET_PREFIX + name ? secretVersionOf(entry) : undefined;
  };

  /** Resolves when the cache has the change of this revision, so that a restart after it pins the new value. */
  async reach(revision: number): Promise<boolean> {
    for (let waited = 0; this.#revision < revision && waited < SECRET_CACHE_WAIT_MS_MAX; waited += POLL_MS)
      await this.#sleep(POLL_MS);
    return this.#revision >= revision;
  }

  /** Calls the listener whenever a secret may have got its first version. @returns a function that removes it */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  stop(): void {
    this.#stopped.abort();
    this.#onReady();
  }

  async #watch(): Promise<void> {
    const { store, logger } = this.#options;
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        for await (const event of store.watch(SECRET_PREFIX, undefined, signal)) this.#apply(event);
      } catch (error) {
        logger.warn("cannot read the secrets", {
          error: errorMessage(error),
        });
      }
      if (!signal.aborted) await this.#sleep(RETRY_MS);
    }
  }

  async #followFormat(onRead: () => void): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      // The watch reports the same errors.
      const format = await this.#options.store.logFormat?.().catch(() => null);
      this.#hasVersions = (format ?? 0) >= SECRET_VERSIONS_SINCE;
      if (format === undefined || this.#hasVersions) break;
      if (format !== null) onRead();
      await this.#sleep(RETRY_MS);
    }
    onRead();
    this.#notify();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#options.clock.after(ms, resolve));
  }

  #apply(event: StoreWatchEvent): void {
    if (event.kind === "listing") this.#entries.clear();
    const [put, deleted] = event.kind === "listing" ? [event.entries, []] : [event.put, event.deleted];
    for (const key of deleted) this.#entries.delete(secretNameOf(key.slice(SECRET_PREFIX.length)));
    const known = this.#entries.size;
    for (const entry of put) this.#entries.set(secretNameOf(entry.key.slice(SECRET_PREFIX.length)), entry);
    this.#revision = event.revision;
    this.#onReady();
    if (this.#entries.size > known) this.#notify();
  }

  #notify(): void {
    if (this.#hasVersions) for (const listener of this.#listeners) listener();
  }
}
