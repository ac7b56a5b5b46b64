// Follows a collection: lists it, watches it from that version, and lists it again if the version has been compacted.
import { setTimeout as sleep } from "node:timers/promises";
import { hasStatus, type KubernetesClient, KubernetesError, withQuery } from "./client.ts";
import {
  REQUEST_TIMEOUT_MS,
  WATCH_RETRY_MS_MAX,
  WATCH_RETRY_MS_MIN,
  WATCH_TIMEOUT_SECONDS,
} from "./limits.ts";
import type { KubernetesObject } from "./types.ts";

export interface InformerHandlers<Item> {
  /** An object was added or modified. Each list calls it for every object. */
  changed(item: Item): void;
  /** Also called for an object that a new list lacks. */
  deleted(item: Item): void;
  /** Called after each list. */
  synced?(): void;
  /** The informer retries by itself. */
  failed?(error: unknown): void;
}

type WatchEvent<Item> =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK"; readonly object: Item }
  | { readonly type: "ERROR"; readonly object: { readonly code: number; readonly message: string } };

export class Informer<Item extends KubernetesObject> {
  /** By UID. */
  readonly items = new Map<string, Item>();
  readonly #client: KubernetesClient;
  readonly #collection: string;
  readonly #handlers: InformerHandlers<Item>;
  readonly #stopping = new AbortController();
  #version: string | undefined;

  /** Starts at once. `collection` is a path such as `/api/v1/pods?fieldSelector=spec.nodeName%3Da`. */
  constructor(client: KubernetesClient, collection: string, handlers: InformerHandlers<Item>) {
    this.#client = client;
    this.#collection = collection;
    this.#handlers = handlers;
    void this.#run();
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    let delayMs = WATCH_RETRY_MS_MIN;
    while (!signal.aborted) {
      try {
        this.#version ??= await this.#list();
        await this.#watch(this.#version);
        delayMs = WATCH_RETRY_MS_MIN;
      } catch (error) {
        // 504 means that the version is ahead of the server's.
        if (hasStatus(error, 410, 504)) this.#version = undefined;
        else if (!signal.aborted) this.#handlers.failed?.(error);
        delayMs = Math.min(2 * delayMs, WATCH_RETRY_MS_MAX);
      }
      await sleep(delayMs, undefined, { signal }).catch(() => {});
    }
  }

  async #list(): Promise<string> {
    const { items, resourceVersion } = await this.#client.list<Item>(this.#collection, this.#stopping.signal);
    const listed = new Set(items.map((item) => item.metadata.uid));
    for (const [uid, item] of this.items) if (!listed.has(uid)) this.#delete(item);
    for (const item of items) this.#change(item);
    this.#handlers.synced?.();
    return resourceVersion;
  }

  async #watch(resourceVersion: string): Promise<void> {
    const path = withQuery(this.#collection, {
      watch: "true",
      allowWatchBookmarks: "true",
      timeoutSeconds: String(WATCH_TIMEOUT_SECONDS),
      resourceVersion,
    });
    const response = await this.#client.open("GET", path, {
      signal: this.#stopping.signal,
      timeoutMs: WATCH_TIMEOUT_SECONDS * 1000 + REQUEST_TIMEOUT_MS,
    });
    let partial = "";
    for await (const chunk of response.setEncoding("utf8")) {
      const lines = `${partial}${chunk}`.split("\n");
      partial = lines.pop() ?? "";
      for (const line of lines) this.#handle(JSON.parse(line));
    }
  }

  #handle(event: WatchEvent<Item>): void {
    if (event.type === "ERROR") throw new KubernetesError(event.object.code, event.object.message);
    this.#version = event.object.metadata.resourceVersion;
    if (event.type === "DELETED") this.#delete(event.object);
    else if (event.type !== "BOOKMARK") this.#change(event.object);
  }

  #change(item: Item): void {
    this.items.set(item.metadata.uid, item);
    this.#handlers.changed(item);
  }

  #delete(item: Item): void {
    this.items.delete(item.metadata.uid);
    this.#handlers.deleted(item);
  }
}
