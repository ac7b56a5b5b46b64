// Resolves a host name to the IP address that a master or agent advertises.
import { lookup } from "node:dns/promises";
import { hostname } from "node:os";
import { defaultAddress, ownAddresses } from "../../agents/networks/host-interfaces.ts";
import { sourceAddressFor } from "../../http/outgoing/source-address.ts";
import { ipVersionOf, parseAddress } from "../../kernel/address.ts";
import { errorMessage } from "../../kernel/errors.ts";

const ANY_ADDRESS: ReadonlySet<string> = new Set(["0.0.0.0", "::"]);
/** If the lookup takes longer, the master starts without an IP address. Milliseconds. */
const LOOKUP_TIMEOUT_MS = 1_000;

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host);
}

export function isOwnAddress(host: string): boolean {
  return isLoopback(host) || ownAddresses().includes(host);
}

/**
 * Returns this machine's address on its route to the masters. The first interface may belong to a management network.
 * @param masters as `host:port`
 */
export async function detectAddress(masters: readonly string[]): Promise<string> {
  const hosts = masters.flatMap((text) => {
    const address = parseAddress(text, 1);
    return address.ok ? [address.value.host] : [];
  });
  return (await sourceAddressFor(hosts)) ?? (await defaultAddress());
}

/**
 * Returns the IP address that an agent advertises to tasks, executors and frameworks.
 * @param configured the operator's choice, if any
 * @returns null if the address must be detected, because none is configured and the agent listens on all interfaces
 * @throws Error if the name cannot be resolved
 */
export async function advertisedIp(
  configured: string | undefined,
  listenHost: string,
): Promise<string | null> {
  const host = configured ?? listenHost;
  if (ANY_ADDRESS.has(host)) return null;
  if (ipVersionOf(host) !== null) return host;
  try {
    const { address } = await lookup(host);
    return configured !== undefined && isLoopbackAlias(host, address) ? null : address;
  } catch (error) {
    const reason = errorMessage(error);
    throw new Error(
      `cannot resolve "${host}" to an address to advertise to tasks (${reason}): set one with --ip`,
    );
  }
}

/** Returns the IP address that a master advertises with its host name. Empty if the lookup fails or times out. */
export async function resolveHostIp(host: string): Promise<{ readonly ip?: string }> {
  if (ipVersionOf(host) !== null) return { ip: host };
  const found = await lookupWithTimeout(host);
  return found === null || isLoopbackAlias(host, found.address) ? {} : { ip: found.address };
}

/** Returns the loopback address that a name other than localhost resolves to, if it does. */
export async function resolveLoopbackAlias(host: string): Promise<string | undefined> {
  const found = await lookupWithTimeout(host);
  return found !== null && isLoopbackAlias(host, found.address) ? found.address : undefined;
}

/** Returns a warning if programs that listen on this machine's name are unreachable from other machines. */
export async function describeLoopbackHostname(name = hostname()): Promise<string | undefined> {
  const alias = await resolveLoopbackAlias(name);
  return (
    alias &&
    `${name} resolves to ${alias} on this machine, so other machines cannot connect to programs that listen on the hostname, such as Spark 3's executors. To run those on several agents, give each agent's name its real address in /etc/hosts`
  );
}

function lookupWithTimeout(host: string): Promise<{ readonly address: string } | null> {
  const timeout = new Promise<null>((resolve) => setTimeout(resolve, LOOKUP_TIMEOUT_MS, null).unref());
  return Promise.race([lookup(host).catch(() => null), timeout]);
}

/** Debian maps a machine's own name to 127.0.1.1 in /etc/hosts, which other machines cannot use. */
export function isLoopbackAlias(host: string, address: string): boolean {
  return isLoopback(address) && !isLoopback(host);
}
