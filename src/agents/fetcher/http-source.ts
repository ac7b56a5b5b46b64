// Downloads a file like `curl -L`: follows redirects and uses URL credentials, the proxy variables and the system's CA
// certificates. The body is not decoded, whatever its Content-Encoding.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get as getHttps, Agent as HttpsAgent } from "node:https";
import tls from "node:tls";
import { get as getHttp, Agent as HttpAgent } from "../../http/node-http.ts";
import { FETCH_REDIRECTS_MAX } from "./limits.ts";

export type HttpSource = (url: URL, signal: AbortSignal) => Promise<IncomingMessage>;

/** @param environment the source of `http_proxy`, `https_proxy` and `no_proxy` */
export function createHttpSource(environment: NodeJS.ProcessEnv): HttpSource {
  const { http_proxy, https_proxy, no_proxy, HTTPS_PROXY, NO_PROXY } = environment;
  const proxyEnv = { http_proxy, https_proxy: https_proxy ?? HTTPS_PROXY, no_proxy: no_proxy ?? NO_PROXY };
  const plain = new HttpAgent({ proxyEnv });
  let secure: HttpsAgent | undefined;
  const secureAgent = () => {
    secure ??= new HttpsAgent({ proxyEnv, ...certificates() });
    return secure;
  };
  return async (url, signal) => {
    const get = (target: URL) =>
      target.protocol === "https:"
        ? getHttps(target, { agent: secureAgent(), headers: HEADERS, signal })
        : getHttp(target, { agent: plain, headers: HEADERS, signal });
    return followRedirects(get, url);
  };
}

/** Returns Node's and the system's CA certificates. Older Node versions cannot list them and use only their own. */
function certificates(): { ca?: string[] } {
  if (!("getCACertificates" in tls)) return {};
  return { ca: [...new Set([...tls.getCACertificates("default"), ...tls.getCACertificates("system")])] };
}

const HEADERS = { accept: "*/*", "user-agent": "tepui" };

async function followRedirects(
  get: (url: URL) => ReturnType<typeof getHttp>,
  first: URL,
): Promise<IncomingMessage> {
  let url = first;
  for (let redirects = 0; redirects <= FETCH_REDIRECTS_MAX; redirects++) {
    const response = await awaitResponse(get(url));
    const { statusCode = 0, headers } = response;
    if (statusCode === 200) return response;
    response.destroy();
    if (!REDIRECTS.has(statusCode) || headers.location === undefined) {
      throw new Error(`Error downloading resource, received HTTP return code ${statusCode}`);
    }
    url = redirectTarget(url, headers.location);
  }
  throw new Error(`redirected more than ${FETCH_REDIRECTS_MAX} times`);
}

const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

async function awaitResponse(request: ReturnType<typeof getHttp>): Promise<IncomingMessage> {
  // Stays registered after the response arrives. Later errors reach the reader through the response stream.
  request.on("error", () => undefined);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return response;
}

/** Credentials are forwarded only to the same origin. */
function redirectTarget(from: URL, location: string): URL {
  if (!URL.canParse(location, from.href)) throw new Error("redirected to an invalid URL");
  const to = new URL(location, from.href);
  if (to.protocol !== "http:" && to.protocol !== "https:") {
    throw new Error(`redirected to the unsupported scheme "${to.protocol.slice(0, -1)}"`);
  }
  if (to.origin === from.origin && to.username === "" && to.password === "") {
    to.username = from.username;
    to.password = from.password;
  }
  return to;
}
