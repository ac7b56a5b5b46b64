// IP addresses as they appear in Mesos' messages.
import { ipVersionOf, parseHost } from "../../kernel/address.ts";

/** Returns the canonical form of an IPv4 or IPv6 address, or null for a host name or invalid text. */
export function canonicalIp(text: string): string | null {
  const host = parseHost(text);
  return host.ok && ipVersionOf(host.value) !== null ? host.value : null;
}

/**
 * Packs an IPv4 address with the first octet as the least significant byte: 127.0.0.1 is 16777343. Returns 0 for IPv6,
 * which does not fit.
 */
export function ipNumber(ip: string): number {
  if (ipVersionOf(ip) !== 4) return 0;
  return ip
    .split(".")
    .reverse()
    .reduce((sum, octet) => sum * 256 + Number(octet), 0);
}
