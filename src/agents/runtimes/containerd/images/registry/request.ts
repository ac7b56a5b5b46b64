// The HTTP client for registries: follows redirects, enforces an idle timeout and streams response bodies.
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { request as requestHttps } from "node:https";
import { rootCertificates } from "node:tls";
import { request as requestHttp } from "../../../../../http/node-http.ts";
import { REGISTRY_REDIRECTS_MAX, REGISTRY_STALL_MS } from "../../../limits.ts";
import type { TlsSettings } from "./endpoints.ts";
import { RegistryFailure } from "./failure.ts";

export interface RegistryRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  /** If set, the request is a POST. */
  readonly form?: URLSearchParams;
  readonly tls: TlsSettings;
  readonly signal: AbortSignal;
}

export interface RegistryResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Body;
}

/** Resolves for any HTTP status. Rejects with a RegistryFailure if there is no response. */
export async function sendRequest(request: RegistryRequest): Promise<RegistryResponse> {
  let { url, headers } = request;
  for (let redirects = 0; redirects <= REGISTRY_REDIRECTS_MAX; redirects++) {
    const response = await send({ ...request, url, headers });
    const { statusCode: status = 0, headers: responseHeaders } = response;
    const isRedirect = status >= 300 && status < 400 && responseHeaders.location !== undefined;
    if (!isRedirect) return { status, headers: responseHeaders, body: new Body(response, hostOf(url)) };
    response.destroy();
    const next = nextUrl(responseHeaders.location ?? "", url);
    // Do not forward credentials to another origin. Blobs are often served by a different host.
    if (next.origin !== new URL(url).origin) headers = without(headers, "authorization");
    url = next.href;
  }
  throw new RegistryFailure(`too many redirects from ${hostOf(request.url)}`, false);
}

function nextUrl(location: string, from: string): URL {
  const next = URL.canParse(location, from) ? new URL(location, from) : null;
  const isHttp = next?.protocol === "https:" || next?.protocol === "http:";
  if (next === null || !isHttp)
    throw new RegistryFailure(`${hostOf(from)} redirected to an invalid URL`, false);
  return next;
}

function without(headers: RegistryRequest["headers"], name: string): RegistryRequest["headers"] {
  return Object.fromEntries(Object.entries(headers).filter(([each]) => each.toLowerCase() !== name));
}

function send({ url, headers, form, tls, signal }: RegistryRequest): Promise<IncomingMessage> {
  const host = hostOf(url);
  const text = form?.toString();
  return new Promise((resolve, reject) => {
    const { ca, cert, key, rejectUnauthorized = true } = tls;
    const options = {
      method: text === undefined ? "GET" : "POST",
      headers: {
        ...Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, mutable(value)])),
        "user-agent": "tepui",
        ...(text === undefined ? {} : { "content-type": "application/x-www-form-urlencoded" }),
      },
      signal,
      rejectUnauthorized,
      ...(ca === undefined ? {} : { ca: [...rootCertificates, ...ca] }),
      ...(cert === undefined || key === undefined ? {} : { cert: [...cert], key: [...key] }),
    };
    const request = url.startsWith("https:") ? requestHttps(url, options) : requestHttp(url, options);
    request.setTimeout(REGISTRY_STALL_MS, () => request.destroy(stalled(host)));
    request.once("error", (error) => reject(asFailure(error, host)));
    request.once("response", (response) => {
      // Body enforces the timeout from here on, so that a slow consumer is not mistaken for a stalled server.
      request.setTimeout(0);
      resolve(response);
    });
    request.end(text);
  });
}

function mutable(value: string | readonly string[]): string | string[] {
  return typeof value === "string" ? value : [...value];
}

/** A response body with a single consumer. */
export class Body {
  readonly #response: IncomingMessage;
  readonly #host: string;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #pushedBack: Uint8Array | null = null;

  constructor(response: IncomingMessage, host: string) {
    this.#response = response;
    this.#host = host;
    this.#chunks = response[Symbol.asyncIterator]();
  }

  /** Returns null at the end. Rejects with a RegistryFailure on a connection error or idle timeout. */
  async next(): Promise<Uint8Array | null> {
    const pushedBack = this.#pushedBack;
    this.#pushedBack = null;
    if (pushedBack !== null) return pushedBack;
    const timer = setTimeout(() => this.#response.destroy(stalled(this.#host)), REGISTRY_STALL_MS);
    try {
      const { done, value } = await this.#chunks.next();
      return done === true ? null : value;
    } catch (error) {
      throw asFailure(error as Error, this.#host);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Pushes back unconsumed bytes for the next call of `next`. */
  unshift(chunk: Uint8Array): void {
    this.#pushedBack = chunk;
  }

  /** @returns null if the body exceeds `bytesMax` */
  async readAll(bytesMax: number): Promise<Buffer | null> {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for (let chunk = await this.next(); chunk !== null; chunk = await this.next()) {
      bytes += chunk.length;
      if (bytes > bytesMax) {
        this.drop();
        return null;
      }
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  }

  drop(): void {
    this.#response.on("error", () => undefined);
    // Drain a complete response, so that its connection can be reused.
    if (this.#response.complete) void this.#chunks.next().catch(() => undefined);
    else this.#response.destroy();
  }
}

function stalled(host: string): RegistryFailure {
  return new RegistryFailure(`${host} timed out: no data for ${REGISTRY_STALL_MS / 1_000} s`, true);
}

function asFailure(error: Error, host: string): Error {
  if (error instanceof RegistryFailure) return error;
  // An AggregateError has one error per address tried.
  const reasons = error instanceof AggregateError ? error.errors.map((each: Error) => each.message) : [];
  const reason = reasons.length === 0 ? error.message : reasons.join(", ");
  return new RegistryFailure(`cannot connect to ${host}: ${reason}`, true, { cause: error });
}

export function hostOf(url: string): string {
  return new URL(url).host;
}
