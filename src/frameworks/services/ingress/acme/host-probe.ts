// Checks whether a host name leads to the proxies, as an ACME server would, but without spending a validation.
// A team chooses the name and its DNS records. The probe therefore connects only to proxies and public addresses, sends
// a request that the team cannot influence, follows no redirect, and reveals only whether a proxy has responded.
import { randomUUID } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { BlockList, isIPv6 } from "node:net";
import type { Fetch } from "../../../../http/outgoing/fetch.ts";
import { overlaps } from "../../../../kernel/cidr.ts";
import { CHALLENGE_PATH } from "../traefik/configuration.ts";
import { HOST_PROBE_ADDRESSES_MAX, HOST_PROBE_TIMEOUT_MS } from "./limits.ts";

export interface Proxies {
  readonly addresses: readonly string[];
  /** Of the account's key. */
  readonly thumbprint: string;
}

export type HostProbe = (host: string, proxies: Proxies) => Promise<boolean>;

/** IANA's special-purpose ranges, and the one public address that a cloud (Azure) uses for its metadata. */
const INTERNAL_IPV4 = [
  ...["0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12"],
  ...["192.0.0.0/24", "192.0.2.0/24", "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24"],
  ...["203.0.113.0/24", "224.0.0.0/3", "168.63.129.16/32"],
];

/** The global unicast range, without Teredo and 6to4, which embed IPv4 addresses. */
const PUBLIC_IPV6 = new BlockList();
PUBLIC_IPV6.addRange("2001:200::", "2001:ffff::", "ipv6");
PUBLIC_IPV6.addRange("2003::", "3ffe::", "ipv6");

export function isPublic(address: string): boolean {
  if (isIPv6(address)) return PUBLIC_IPV6.check(address, "ipv6");
  return !INTERNAL_IPV4.some((range) => overlaps(range, address));
}

/** @param resolver unlike `lookup`, it holds no thread while a team's name server is silent */
export function createHostProbe(
  fetch: Fetch,
  resolver: Record<"resolve4" | "resolve6", (host: string) => Promise<string[]>> = new Resolver({
    timeout: HOST_PROBE_TIMEOUT_MS,
    tries: 1,
  }),
): HostProbe {
  /** Undefined without a response. The URL has the checked address, because a second lookup could return another. */
  async function isProxy(host: string, address: string, proxies: Proxies): Promise<boolean | undefined> {
    if (!proxies.addresses.includes(address) && !isPublic(address)) return false;
    const token = randomUUID();
    const url = `http://${isIPv6(address) ? `[${address}]` : address}${CHALLENGE_PATH}${token}`;
    const signal = AbortSignal.timeout(HOST_PROBE_TIMEOUT_MS);
    const response = await fetch(url, { method: "GET", headers: { host }, signal }).catch(() => undefined);
    return response && (await response.text()) === `${token}.${proxies.thumbprint}`;
  }
  return async (host, proxies) => {
    const probeAll = async (resolving: Promise<string[]>) => {
      const addresses = (await resolving.catch(() => [])).slice(0, HOST_PROBE_ADDRESSES_MAX);
      return await Promise.all(addresses.map((address) => isProxy(host, address, proxies)));
    };
    const [ipv4, ipv6] = await Promise.all([
      probeAll(resolver.resolve4(host)),
      probeAll(resolver.resolve6(host)),
    ]);
    // Let's Encrypt prefers IPv6, and falls back to IPv4 only if it cannot connect.
    const results = [...ipv4, ...ipv6.filter((result) => result !== undefined)];
    return results.length > 0 && results.every(Boolean);
  };
}
