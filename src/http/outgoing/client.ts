// The HTTP client for servers outside the cluster: registries, files to fetch and the OpenID Connect provider. It uses
// the proxy variables and the system's CAs. Traffic inside the cluster uses ../client.ts, which does neither.
import type { IncomingMessage } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { createSecureContext } from "node:tls";
import { errorMessage } from "../../kernel/errors.ts";
import { Agent } from "../node-http.ts";
import { connectionError, OutgoingError } from "./errors.ts";
import { OUTGOING_IDLE_MS, OUTGOING_TLS_CONFIGS_MAX } from "./limits.ts";
import { type ProxyServer, proxyFor } from "./proxy.ts";
import { type Message, send, type TlsPool } from "./transport.ts";
import { loadTrustStore, type TrustStore } from "./trust-store.ts";

/** Certificates and keys are PEM. */
export interface TlsSettings {
  readonly rejectUnauthorized?: boolean;
  /** Trusted in addition to the system's CAs. */
  readonly ca?: readonly string[];
  readonly cert?: readonly string[];
  readonly key?: readonly string[];
}

export interface OutgoingRequest extends Message {
  readonly tls?: TlsSettings;
  /** If omitted, a redirect is returned like any other response. */
  readonly redirectsMax?: number;
}

const REDIRECTS: ReadonlySet<number | undefined> = new Set([301, 302, 303, 307, 308]);
const KEEP_ALIVE = { keepAlive: true, timeout: OUTGOING_IDLE_MS };

export class OutgoingClient {
  readonly #environment: NodeJS.ProcessEnv;
  readonly #plain = new Agent(KEEP_ALIVE);
  /** Keyed by the TlsSettings, so that no connection is reused with other settings. */
  readonly #pools = new Map<string, TlsPool>();
  #trustStore: Promise<TrustStore> | undefined;

  /** @param environment the source of the proxy and CA variables */
  constructor(environment: NodeJS.ProcessEnv) {
    this.#environment = environment;
  }

  /**
   * Resolves for any status, and does not decode the body. Credentials in the URL or in the Authorization header are
   * forwarded only to the same origin. Rejects with an OutgoingError.
   */
  async request(first: URL, request: OutgoingRequest): Promise<IncomingMessage> {
    const { redirectsMax } = request;
    let url = first;
    let headers: Message["headers"] = { "user-agent": "tepui", ...request.headers };
    for (let redirects = 0; redirects <= (redirectsMax ?? 0); redirects++) {
      const response = await this.#send(url, { ...request, headers });
      const { location } = response.headers;
      if (redirectsMax === undefined || !REDIRECTS.has(response.statusCode) || location === undefined)
        return response;
      response.destroy();
      const next = redirectTarget(url, location);
      if (next.origin !== url.origin)
        headers = Object.fromEntries(
          Object.entries(headers).filter(([name]) => !/^authorization$/i.test(name)),
        );
      url = next;
    }
    throw new OutgoingError(`${first.host} redirected more than ${redirectsMax} times`, false);
  }

  async #send(url: URL, request: OutgoingRequest): Promise<IncomingMessage> {
    const proxy = this.#proxyFor(url);
    const serverTls = () => this.#pool(request.tls ?? {});
    try {
      return await send(url, request, {
        proxy,
        plain: this.#plain,
        serverTls,
        proxyTls: () => this.#pool({}),
      });
    } catch (error) {
      throw connectionError(url, proxy, error, (await this.#trustStore)?.problems ?? []);
    }
  }

  #proxyFor(url: URL): ProxyServer | null {
    try {
      return proxyFor(url, this.#environment);
    } catch (error) {
      throw new OutgoingError(errorMessage(error), false);
    }
  }

  async #pool(settings: TlsSettings): Promise<TlsPool> {
    this.#trustStore ??= loadTrustStore(this.#environment);
    const { certificates } = await this.#trustStore;
    const id = JSON.stringify(settings);
    const pool = this.#pools.get(id) ?? createPool(certificates, settings);
    this.#pools.set(id, pool);
    // An evicted pool closes its connections when they become idle.
    for (const oldest of [...this.#pools.keys()].slice(0, -OUTGOING_TLS_CONFIGS_MAX))
      this.#pools.delete(oldest);
    return pool;
  }
}

function createPool(trusted: readonly string[], settings: TlsSettings): TlsPool {
  const { ca = [], cert = [], key = [], rejectUnauthorized = true } = settings;
  try {
    const secureContext = createSecureContext({ ca: [...trusted, ...ca], cert: [...cert], key: [...key] });
    return { agent: new HttpsAgent(KEEP_ALIVE), secureContext, rejectUnauthorized };
  } catch (error) {
    throw new OutgoingError(`invalid client certificate or key: ${errorMessage(error)}`, false);
  }
}

function redirectTarget(from: URL, location: string): URL {
  if (!URL.canParse(location, from.href))
    throw new OutgoingError(`${from.host} redirected to an invalid URL`, false);
  const to = new URL(location, from.href);
  if (to.protocol !== "http:" && to.protocol !== "https:")
    throw new OutgoingError(
      `${from.host} redirected to the unsupported scheme "${to.protocol.slice(0, -1)}"`,
      false,
    );
  if (to.origin === from.origin && to.username === "" && to.password === "") {
    to.username = from.username;
    to.password = from.password;
  }
  return to;
}
