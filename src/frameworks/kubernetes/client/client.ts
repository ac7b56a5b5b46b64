// A client of the Kubernetes API: JSON over TLS, with keep-alive and failover between API servers.
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";
import {
  CONNECT_TIMEOUT_MS,
  CONNECTIONS_PER_SERVER_MAX,
  LIST_PAGE_SIZE,
  REQUEST_TIMEOUT_MS,
} from "./limits.ts";
import type { KubernetesObject, Manifest } from "./types.ts";

/** PEM. */
export interface ClientCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface ClientOptions {
  /** `host:port` of each API server. Called for every request. */
  servers(): readonly string[];
  /** Called for every request, so that a renewed certificate takes effect. */
  credentials(): ClientCredentials;
  /** The name to verify in the server's certificate. The default is `kubernetes`. */
  readonly serverName?: string;
}

export interface RequestOptions {
  readonly body?: unknown;
  readonly contentType?: string;
  readonly signal?: AbortSignal;
  /** How long the connection may be silent. */
  readonly timeoutMs?: number;
}

/** A response with an error status. */
export class KubernetesError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function hasStatus(error: unknown, ...statuses: readonly number[]): boolean {
  return error instanceof KubernetesError && statuses.includes(error.status);
}

export function podPath(pod: { readonly namespace: string; readonly name: string }): string {
  return `/api/v1/namespaces/${pod.namespace}/pods/${pod.name}`;
}

export function withQuery(path: string, query: Readonly<Record<string, string>>): string {
  return `${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams(query)}`;
}

interface Page<Item> {
  readonly items: readonly Item[];
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
}

/** Methods reject with a `KubernetesError`, or with the last connection error if no server responds. */
export class KubernetesClient {
  readonly #options: ClientOptions;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS_PER_SERVER_MAX });
  /** The server that responded last. */
  #preferred: string | undefined;

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /** Undefined if the object does not exist. */
  get<Item>(path: string): Promise<Item | undefined> {
    return this.request<Item>("GET", path).catch(ignoreNotFound);
  }

  create<Item>(collection: string, body: unknown): Promise<Item> {
    return this.request("POST", collection, { body });
  }

  /** A JSON merge patch. */
  patch<Item>(path: string, body: unknown): Promise<Item> {
    return this.request("PATCH", path, { body, contentType: "application/merge-patch+json" });
  }

  /** Server-side apply: creates the object, or sets the manifest's fields. */
  apply<Item>(manifest: Manifest): Promise<Item> {
    const path = withQuery(pathOf(manifest), { fieldManager: "tepui", force: "true" });
    return this.request("PATCH", path, { body: manifest, contentType: "application/apply-patch+yaml" });
  }

  /** Succeeds if the object does not exist. `options` are Kubernetes' DeleteOptions. */
  async delete(path: string, options?: object): Promise<void> {
    await this.request("DELETE", path, { body: options }).catch(ignoreNotFound);
  }

  /** `collection` may have a query, such as a field selector. */
  async list<Item extends KubernetesObject>(
    collection: string,
    signal?: AbortSignal,
  ): Promise<{ items: Item[]; resourceVersion: string }> {
    const items: Item[] = [];
    let token = "";
    for (;;) {
      const path = withQuery(collection, { limit: String(LIST_PAGE_SIZE), continue: token });
      const page = await this.request<Page<Item>>("GET", path, signal ? { signal } : {});
      for (const item of page.items) items.push(item);
      token = page.metadata.continue ?? "";
      if (token === "") return { items, resourceVersion: page.metadata.resourceVersion };
    }
  }

  async request<Result>(method: string, path: string, options: RequestOptions = {}): Promise<Result> {
    return JSON.parse(await text(await this.open(method, path, options)));
  }

  /** Resolves with a successful response, whose body the caller must read. After a failover, a write may have been applied twice. */
  async open(method: string, path: string, options: RequestOptions = {}): Promise<IncomingMessage> {
    let failure: unknown = new Error("no Kubernetes API server is running");
    for (const server of this.#serversInOrder()) {
      try {
        const response = await this.#send(server, method, path, options);
        const status = response.statusCode ?? 0;
        if (status < 500) this.#preferred = server;
        if (status < 300) return response;
        failure = new KubernetesError(status, messageOf(await text(response)));
        if (status < 500) break;
      } catch (error) {
        failure = error;
        if (options.signal?.aborted) break;
      }
    }
    throw failure;
  }

  close(): void {
    this.#agent.destroy();
  }

  #serversInOrder(): readonly string[] {
    return this.#options
      .servers()
      .toSorted((a, b) => Number(b === this.#preferred) - Number(a === this.#preferred));
  }

  #send(server: string, method: string, path: string, options: RequestOptions): Promise<IncomingMessage> {
    const body = options.body === undefined ? "" : JSON.stringify(options.body);
    return new Promise((resolve, reject) => {
      const outgoing = request(`https://${server}${path}`, {
        ...this.#options.credentials(),
        method,
        agent: this.#agent,
        servername: this.#options.serverName ?? "kubernetes",
        signal: options.signal,
        timeout: CONNECT_TIMEOUT_MS,
        headers: {
          accept: "application/json",
          "content-type": options.contentType ?? "application/json",
          "content-length": Buffer.byteLength(body),
          "user-agent": "tepui",
        },
      });
      // This timeout replaces the one above when the socket is connected.
      outgoing.setTimeout(options.timeoutMs ?? REQUEST_TIMEOUT_MS);
      outgoing.on("timeout", () => outgoing.destroy(new Error(`the API server at ${server} timed out`)));
      outgoing.on("error", (error: NodeJS.ErrnoException) => {
        const closedWhileIdle = outgoing.reusedSocket && error.code === "ECONNRESET" && !responded;
        if (closedWhileIdle) resolve(this.#send(server, method, path, options));
        else reject(error);
      });
      let responded = false;
      outgoing.on("response", (response) => {
        responded = true;
        resolve(response);
      });
      outgoing.end(body);
    });
  }
}

function ignoreNotFound(error: unknown): undefined {
  if (!hasStatus(error, 404)) throw error;
}

function messageOf(body: string): string {
  try {
    return JSON.parse(body).message ?? body;
  } catch {
    return body;
  }
}

export function pathOf({ apiVersion, kind, metadata }: Manifest): string {
  const group = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
  const namespace = metadata.namespace === undefined ? "" : `/namespaces/${metadata.namespace}`;
  const plural = `${kind.toLowerCase().replace(/y$/, "ie").replace(/ss$/, "sse").replace(/ts$/, "t")}s`;
  return `${group}${namespace}/${plural}/${metadata.name}`;
}
