// Parses and formats `host:port` addresses: IPv4, IPv6 and hostnames. Does not resolve names or check reachability.
import { err, ok, type Result } from "./result.ts";

export interface Address {
  /** An IPv4 address, an IPv6 address without brackets, or a hostname. Lowercase. */
  readonly host: string;
  readonly port: number;
}

/** The default port of each kind of process. */
export const DEFAULT_PORTS = { api: 5050, agent: 5051, raft: 5052, services: 8080, docker: 2376 } as const;
/** Where the Docker API is served, the services' port is the master's plus this. That leaves 8080 to `docker run -p 8080:80`. */
export const SERVICES_PORT_OFFSET_WITH_DOCKER = 9;

const PORT_MAX = 65_535;
const IPV6_GROUPS = 8;
/** Characters that are invalid in a hostname. Most would change the meaning of a URL or a list. */
const INVALID_HOSTNAME_CHARS = /[\s\p{Cc}"#%*,/:;<=>?@[\\\]^{|}]/u;

/**
 * Parses `host:port`, ignoring case, surrounding whitespace, an `http://` prefix and a trailing slash. An IPv6 address
 * may omit the brackets: a final group of four or five digits is then the port, as in `::1:5050`.
 * @param defaultPort used if the text has no port; null if the port is required
 * @returns the address, or an error message for the user
 */
export function parseAddress(text: string, defaultPort: number | null): Result<Address, string> {
  const invalid = (reason: string) => err(`"${text}" is not an address of the form host:port: ${reason}`);
  const [, scheme = "http", authority = ""] =
    /^(?:(?:([a-z][a-z\d+.-]*):)?\/\/)?(.*?)\/?$/isu.exec(text.trim()) ?? [];
  if (scheme.toLowerCase() !== "http") return invalid(`only plain HTTP is supported, not ${scheme}`);
  const [hostText, portText] = splitHostPort(authority);
  const host = parseHost(hostText);
  if (!host.ok) return invalid(host.error);
  if (portText === null)
    return defaultPort === null ? invalid("it has no port") : ok({ host: host.value, port: defaultPort });
  const port = Number(portText);
  if (!/^\d{1,5}$/.test(portText) || port > PORT_MAX)
    return invalid(`"${portText}" is not a port from 0 to ${PORT_MAX}`);
  return ok({ host: host.value, port });
}

/** The canonical `host:port` form, for storage, display and URLs. IPv6 addresses get brackets. */
export function formatAddress({ host, port }: Address): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Converts a stored or received address to the canonical form. Returns unparsable text unchanged. */
export function normalizeAddress(text: string): string {
  const address = parseAddress(text, null);
  return address.ok ? formatAddress(address.value) : text;
}

/** Parses a hostname, an IPv4 address, or an IPv6 address with or without brackets. A port is an error. */
export function parseHost(text: string): Result<string, string> {
  const input = text.trim().toLowerCase();
  const host = /^\[(.*)\]$/.exec(input)?.[1] ?? input;
  if (host === "") return err("the host is missing");
  if (host.includes("%"))
    return err(`"${host}" is scoped to one network interface: use an address that other hosts can reach`);
  const ipv6 = canonicalIpv6(host);
  if (ipv6 !== null) return ok(ipv6);
  if (/^(\[.*\]|[^:]*):\d+$/.test(input)) return err(`"${input}" must not include a port`);
  if (host !== input || INVALID_HOSTNAME_CHARS.test(host))
    return err(`"${input}" is not a valid hostname or IP address`);
  return /^[\d.]+$/.test(host) && !isIpv4(host)
    ? err(`"${host}" is not a valid IPv4 address such as 10.0.0.1`)
    : ok(host);
}

/**
 * Returns null for a hostname.
 * @param host as returned by `parseHost`
 */
export function ipVersionOf(host: string): 4 | 6 | null {
  if (host.includes(":")) return 6;
  return isIpv4(host) ? 4 : null;
}

/** Splits without validating. The port is null if there is none. */
function splitHostPort(authority: string): readonly [string, string | null] {
  const colon = authority.lastIndexOf(":");
  if (colon === -1 || authority.endsWith("]") || authority.includes("%")) return [authority, null];
  const [host, port] = [authority.slice(0, colon).trim(), authority.slice(colon + 1).trim()];
  const isWholeIpv6 = canonicalIpv6(authority) !== null;
  const endsWithPort = /^\d{4,5}$/.test(port) && canonicalIpv6(host) !== null;
  return isWholeIpv6 && !endsWithPort ? [authority, null] : [host, port];
}

function isIpv4(text: string): boolean {
  return /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/.test(text);
}

/** Returns the canonical form (RFC 5952), or null if the text is not an IPv6 address. */
function canonicalIpv6(text: string): string | null {
  if (!text.includes(":")) return null;
  const halves = expandIpv4Suffix(text)
    .split("::")
    .map((half) => (half === "" ? [] : half.split(":")));
  const [before = [], after = []] = halves;
  const missing = IPV6_GROUPS - before.length - after.length;
  if (halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return null;
  const groups = [...before, ...Array<string>(missing).fill("0"), ...after];
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return null;
  return compressZeros(groups.map((group) => Number.parseInt(group, 16).toString(16)).join(":"));
}

/** Converts a trailing IPv4 address to two hexadecimal groups. */
function expandIpv4Suffix(text: string): string {
  const last = text.slice(text.lastIndexOf(":") + 1);
  if (!text.includes(":") || !isIpv4(last)) return text;
  const [a = 0, b = 0, c = 0, d = 0] = last.split(".").map(Number);
  const groups = [a * 256 + b, c * 256 + d].map((group) => group.toString(16));
  return text.slice(0, -last.length) + groups.join(":");
}

/** Replaces the longest run of zero groups with `::`. The first run wins a tie. */
function compressZeros(groups: string): string {
  const runs = groups.match(/\b0(:0)+\b/g) ?? [];
  const longest = runs.reduce((best, run) => (run.length > best.length ? run : best), "");
  if (longest === "") return groups;
  const at = groups.search(new RegExp(`\\b${longest}\\b`));
  return `${groups.slice(0, at).replace(/:$/, "")}::${groups.slice(at + longest.length).replace(/^:/, "")}`;
}
