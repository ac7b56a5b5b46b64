// Selects the proxy for a URL from HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
import { BlockList, isIP } from "node:net";
import { unescape as percentDecode } from "node:querystring";

export interface ProxyServer {
  /** Has no credentials, so it is safe to print. */
  readonly url: URL;
  /** The environment variable that configures it. */
  readonly variable: string;
  /** Proxy-Authorization, if the variable has credentials. */
  readonly headers: Readonly<Record<string, string>>;
}

const LOOPBACK = ["127.0.0.0/8", "::1"];

/**
 * Returns null for a direct connection. As in curl, a lowercase variable takes precedence.
 * @throws Error that names the invalid variable, but not its value
 */
export function proxyFor(url: URL, environment: NodeJS.ProcessEnv): ProxyServer | null {
  const isHttps = url.protocol === "https:";
  const setting = readVariable(isHttps ? "https_proxy" : "http_proxy", environment);
  if (setting === null) return null;
  const host = hostnameOf(url).replace(/\.$/, "");
  const port = url.port || (isHttps ? "443" : "80");
  const excluded =
    readVariable("no_proxy", environment)
      ?.value.toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  const isDirect =
    host === "localhost" || [...LOOPBACK, ...excluded].some((entry) => matches(entry, host, port));
  return isDirect ? null : parseProxy(setting.variable, setting.value);
}

/** Returns the host name, or the IP address without brackets. */
export function hostnameOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, "");
}

export function readVariable(
  name: string,
  environment: NodeJS.ProcessEnv,
): { variable: string; value: string } | null {
  for (const variable of [name, name.toUpperCase()]) {
    const value = environment[variable]?.trim() ?? "";
    if (value !== "") return { variable, value };
  }
  return null;
}

function parseProxy(variable: string, value: string): ProxyServer {
  // The URL parser would take part of a password with an unescaped "/" or "#" for the address, which errors print.
  const [, scheme = "http", credentials, address] =
    /^(?:([a-z\d]+):\/\/)?(?:(.*)@)?(.*)$/is.exec(value) ?? [];
  if (!/^https?$/i.test(scheme))
    throw new Error(`${variable} has the unsupported scheme "${scheme}"; use an http or https proxy`);
  if (!URL.canParse(`${scheme}://${address}`))
    throw new Error(`${variable} is not a valid URL; expected http://[USER:PASSWORD@]HOST:PORT`);
  const url = new URL(`${scheme}://${address}`);
  if (credentials === undefined) return { url, variable, headers: {} };
  const basic = Buffer.from(percentDecode(credentials.includes(":") ? credentials : `${credentials}:`));
  return { url, variable, headers: { "Proxy-Authorization": `Basic ${basic.toString("base64")}` } };
}

/** @param entry `*`, a CIDR range, or an IP address or domain with an optional port */
function matches(entry: string, host: string, port: string): boolean {
  if (entry === "*") return true;
  const withPort = isIP(entry) === 0 ? /^(.+):(\d+)$/.exec(entry) : null;
  if (withPort !== null && withPort[2] !== port) return false;
  const pattern = (withPort?.[1] ?? entry).replace(/[[\]]/g, "");
  if (isIP(host) !== 0) return isInRange(host, pattern);
  const domain = pattern.replace(/^\*?\.|\.$/g, "");
  return host === domain || host.endsWith(`.${domain}`);
}

function isInRange(address: string, range: string): boolean {
  const [, network = "", prefix] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? [];
  const bits = isIP(network) === 4 ? 32 : 128;
  if (isIP(network) !== isIP(address) || Number(prefix ?? bits) > bits) return false;
  const family = bits === 32 ? "ipv4" : "ipv6";
  const list = new BlockList();
  list.addSubnet(network, Number(prefix ?? bits), family);
  return list.check(address, family);
}
