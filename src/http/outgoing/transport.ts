// Sends one request, directly or through a proxy. HTTPS uses a CONNECT tunnel; plain HTTP is forwarded by the proxy.

import { lookup } from "node:dns";
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { type Agent as HttpsAgent, request as requestHttps } from "node:https";
import { isIP, type LookupFunction } from "node:net";
import { pipeline, type Readable } from "node:stream";
import { checkServerIdentity, type SecureContext } from "node:tls";
import { asFreshSocket } from "../connections/fresh-socket.ts";
import { type Agent, request as requestHttp } from "../node-http.ts";
import { proxyRefusal } from "./errors.ts";
import { hostnameOf, type ProxyServer } from "./proxy.ts";

export interface TlsPool {
  readonly agent: HttpsAgent;
  readonly secureContext: SecureContext;
  readonly rejectUnauthorized: boolean;
}

/** How to reach a server. The TLS pools are created on demand, because loading the CAs is slow. */
export interface Route {
  readonly proxy: ProxyServer | null;
  readonly plain: Agent;
  serverTls(): Promise<TlsPool>;
  proxyTls(): Promise<TlsPool>;
}

export interface Message {
  readonly method: string;
  readonly headers: OutgoingHttpHeaders;
  /** A stream cannot follow a redirect. */
  readonly body?: string | Readable | undefined;
  /** Also aborts the response body. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit for the response headers. */
  readonly timeoutMs?: number | undefined;
  /**
   * Throws to refuse a new connection to the server's IP address. A proxy resolves names itself, so only an address in
   * the URL is checked then.
   */
  readonly checkAddress?: ((address: string) => void) | undefined;
}

export async function send(url: URL, message: Message, route: Route): Promise<IncomingMessage> {
  const { signal, timeoutMs } = message;
  // Destroying a request does not close a tunnel that is still being established.
  const tunnel = new AbortController();
  const request = await createRequest(url, message, route, tunnel.signal);
  const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
  const onAbort = (): void => {
    request.destroy();
    tunnel.abort();
  };
  for (const each of [signal, timeout]) each?.addEventListener("abort", onAbort);
  if (signal?.aborted) onAbort();
  try {
    return await responseTo(request, message.body, route.proxy);
  } catch (error) {
    request.destroy();
    throw timeout?.aborted ? new Error(`timed out: no response for ${(timeoutMs ?? 0) / 1_000} s`) : error;
  } finally {
    for (const each of [signal, timeout]) each?.removeEventListener("abort", onAbort);
  }
}

function responseTo(
  request: ClientRequest,
  body: Message["body"],
  proxy: ProxyServer | null,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // Stays registered after the response arrives. Later errors reach the reader through the response stream.
    request.on("error", reject);
    // The agent would present the proxy's response to a failed CONNECT as the server's.
    request.once("proxyConnect", ({ statusCode }: { readonly statusCode: number }) => {
      if (proxy !== null && statusCode !== 200) reject(proxyRefusal(proxy, statusCode));
    });
    request.once("response", (response) => {
      if (proxy !== null && response.statusCode === 407) reject(proxyRefusal(proxy, 407));
      else resolve(response);
    });
    if (typeof body === "object") pipeline(body, request, () => undefined);
    else request.end(body);
  });
}

async function createRequest(
  url: URL,
  { method, headers, signal, checkAddress }: Message,
  route: Route,
  tunnelSignal: AbortSignal,
): Promise<ClientRequest> {
  const { proxy } = route;
  if (isIP(hostnameOf(url)) !== 0) checkAddress?.(hostnameOf(url));
  const checked = checkAddress === undefined || proxy !== null ? {} : { lookup: checkedLookup(checkAddress) };
  const options = { method, headers, signal, ...checked };
  if (url.protocol === "https:") {
    const tls = await route.serverTls();
    if (proxy === null) return requestHttps(url, { ...options, ...tls });
    return requestHttps(url, {
      ...options,
      ...tls,
      agent: await tunnelAgent(proxy, route, tunnelSignal),
      // In a tunnel to an IP address, Node would verify the certificate against the proxy's name.
      checkServerIdentity: (_name, certificate) => checkServerIdentity(hostnameOf(url), certificate),
    });
  }
  if (proxy === null) return requestHttp(url, { ...options, agent: route.plain });
  const hostname = hostnameOf(proxy.url);
  const forwarded = {
    ...options,
    protocol: proxy.url.protocol,
    hostname,
    port: proxy.url.port,
    path: `${url.origin}${url.pathname}${url.search}`,
    headers: { ...headers, ...proxy.headers, host: url.host },
  };
  if (proxy.url.protocol === "http:") return requestHttp(url, { ...forwarded, agent: route.plain });
  const servername = isIP(hostname) === 0 ? hostname : "";
  return requestHttps(url, { ...forwarded, ...(await route.proxyTls()), servername });
}

/** Checks the addresses that the connection uses, because a second lookup could return others. */
function checkedLookup(checkAddress: (address: string) => void): LookupFunction {
  return (hostname, options, done) =>
    lookup(hostname, options, (error, found, family) => {
      try {
        if (error === null)
          for (const { address } of typeof found === "string" ? [{ address: found }] : found)
            checkAddress(address);
      } catch (denial) {
        done(denial as Error, found, family);
        return;
      }
      done(error, found, family);
    });
}

async function tunnelAgent(proxy: ProxyServer, route: Route, signal: AbortSignal): Promise<Agent> {
  const { HttpsProxyAgent } = await import("https-proxy-agent");
  const tls =
    proxy.url.protocol === "https:" ? { secureContext: (await route.proxyTls()).secureContext } : {};
  const agent = new HttpsProxyAgent(proxy.url, { headers: proxy.headers, signal, ...tls });
  const connect = agent.connect.bind(agent);
  agent.connect = (request, options) => connect(request, options).then(asFreshSocket);
  return agent;
}
