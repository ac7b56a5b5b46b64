// Protects masters and agents against cross-site request forgery and DNS rebinding.
//
// Non-browser clients may use any host name. A browser request must meet two conditions:
// - Its `Origin` is ours. Browsers send that header with every request that can change state, including forms, and a
//   page cannot suppress it.
// - Its `Host` is a configured name of this server, or resolves only on a private network. Otherwise another site could
//   point its own name at this address and become same-origin (DNS rebinding).
// Rebinding is impossible over HTTPS and on localhost. Browsers send `Sec-Fetch-Site` only there, so that header is
// trusted, and a TLS proxy needs no configuration.

/** The master and agent flag that rejection messages mention. */
const ALLOWED_HOSTS_FLAG = "--allowed-hosts";
/** How many characters of a host name a rejection quotes. */
const NAME_CHARACTERS_MAX = 255;

/**
 * Suffixes that do not exist in public DNS. An attacker who controls such a name is on the private network and needs no
 * browser. From RFC 6761, 6762 (appendix G) and 8375, plus Mesos-DNS and Consul.
 */
const PRIVATE_SUFFIXES = [
  ...["localhost", "local", "internal", "intranet", "private", "corp", "home", "lan", "localdomain"],
  ...["home.arpa", "mesos", "consul"],
];

export type RequestHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;

export interface OriginGuardOptions {
  /** `host` or `host:port` of this server and its peers. The peers are also allowed as origins. */
  own(): readonly string[];
  /** Additional hosts that the operator allows. */
  readonly allowed: readonly AllowedHost[];
}

/** Returns the reason to reject a request, or null. */
export type OriginGuard = (headers: RequestHeaders) => string | null;

/** A host as browsers normalize it: lower case, punycode, brackets around IPv6, no trailing dot. */
export interface AllowedHost {
  readonly name: string;
  /** "" if unspecified. */
  readonly port: string;
}

export function createOriginGuard({ own, allowed }: OriginGuardOptions): OriginGuard {
  return (headers) => {
    const { origin, host } = headers;
    if (!mayBeCrossSite(headers)) return null;
    const peers = own().flatMap((address) => parseHostPort(address) ?? []);
    const requested = typeof host === "string" ? parseHostPort(host) : null;
    if (host !== undefined && !isTrustedHost(requested, [...peers, ...allowed]))
      return unknownHostMessage(requested?.name ?? String(host));
    if (origin === undefined) return null;
    const page = parseOrigin(String(origin));
    if (page === null)
      return "Requests from an opaque origin (local files, sandboxed frames) are not allowed";
    const mayCall =
      (page.name === requested?.name && portMatches(requested.port, page.port)) ||
      peers.some((peer) => peer.port === page.port && peer.name === page.name) ||
      allowed.some((entry) => matches(entry, page.name) && portMatches(entry.port, page.port));
    return mayCall ? null : forbiddenOriginMessage(String(origin), page);
  };
}

/**
 * Whether the request could come from another site's page. Browsers always send `Accept-Language`. Node's fetch() does
 * too, but unlike a browser it sends `Sec-Fetch-Mode` without `Sec-Fetch-Site`.
 */
function mayBeCrossSite(headers: RequestHeaders): boolean {
  const site = headers["sec-fetch-site"];
  if (site === "same-origin" || site === "none") return false;
  if (headers.origin !== undefined || site !== undefined) return true;
  return headers["accept-language"] !== undefined && headers["sec-fetch-mode"] === undefined;
}

function isTrustedHost(requested: AllowedHost | null, known: readonly AllowedHost[]): boolean {
  if (requested === null) return false;
  const { name } = requested;
  const isAddress = name.startsWith("[") || /^[\d.]+$/.test(name);
  if (isAddress || !name.includes(".")) return true;
  return (
    PRIVATE_SUFFIXES.some((suffix) => name.endsWith(`.${suffix}`)) ||
    known.some((entry) => matches(entry, name))
  );
}

/** `*.example.com` matches all its subdomains, and `*` matches any name. */
function matches(entry: AllowedHost, name: string): boolean {
  if (entry.name === "*") return true;
  return entry.name.startsWith("*.") ? name.endsWith(entry.name.slice(1)) : name === entry.name;
}

/** An unspecified port matches any port, because some proxies omit it from `Host`. */
function portMatches(expected: string, port: string): boolean {
  return expected === "" || expected === port;
}

/**
 * Accepts a host, a URL, `*.example.com` or `.example.com` for subdomains, and `*` for any host.
 * @throws Error that names the invalid entry
 */
export function parseAllowedHosts(texts: readonly string[]): readonly AllowedHost[] {
  return texts.map(parseAllowedHost);
}

function parseAllowedHost(text: string): AllowedHost {
  const bare = text
    .trim()
    .replace(/^[a-z][a-z0-9+.-]*:\/\//i, "")
    .replace(/\/.*$/, "")
    .replace(/^\./, "*.");
  const entry = parseHostPort(bare);
  if (entry !== null) return entry;
  throw new Error(
    `${ALLOWED_HOSTS_FLAG}: "${text}" is not a valid host; use tepui.example.com, host:port or *.example.com`,
  );
}

/** `host`, `host:port`, or an IPv6 address with or without brackets. */
function parseHostPort(text: string): AllowedHost | null {
  const bareIpv6 = /^[^[]*:.*:/.test(text);
  const [, host = "", port = ""] =
    /^(\[[^\]]*\]|[^:]*)(?::(\d*))?$/.exec(bareIpv6 ? `[${text}]` : text) ?? [];
  if (host === "" || /[\s/?#@\\]/.test(host)) return null;
  const url = urlOf(`http://${host}`);
  return url === null ? null : { name: withoutDot(url.hostname), port };
}

function parseOrigin(origin: string): AllowedHost | null {
  const url = urlOf(origin);
  if (url === null) return null;
  const port = url.port === "" ? { "http:": "80", "https:": "443" }[url.protocol] : url.port;
  return { name: withoutDot(url.hostname), port: port ?? "" };
}

function urlOf(text: string): URL | null {
  return URL.canParse(text) ? new URL(text) : null;
}

function withoutDot(name: string): string {
  return name.replace(/\.$/, "");
}

function unknownHostMessage(host: string): string {
  const name = host.slice(0, NAME_CHARACTERS_MAX);
  return (
    `Unknown host '${name}': the request was rejected to prevent DNS rebinding. ` +
    `If the name is correct, start the server with ${ALLOWED_HOSTS_FLAG} ${name}`
  );
}

function forbiddenOriginMessage(origin: string, { name }: AllowedHost): string {
  return (
    `Requests from origin ${origin.slice(0, NAME_CHARACTERS_MAX)} are not allowed. ` +
    `To allow them, start the server with ${ALLOWED_HOSTS_FLAG} ${name.slice(0, NAME_CHARACTERS_MAX)}`
  );
}
