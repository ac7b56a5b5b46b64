// Arithmetic on IPv4 addresses and CIDR ranges. Inputs must be valid; `parseCidr` validates.
import { ipVersionOf } from "./address.ts";

export interface Cidr {
  /** The first address, as a number. */
  readonly start: number;
  /** The number of addresses. */
  readonly size: number;
}

export function ipv4ToNumber(address: string): number {
  return address.split(".").reduce((value, octet) => value * 256 + Number(octet), 0);
}

export function numberToIpv4(value: number): string {
  return [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");
}

/** Returns null if the text is not in CIDR notation or has bits set after the prefix. */
export function parseCidr(text: string): Cidr | null {
  const [, address = "", prefix = ""] = /^([\d.]+)\/(\d|[12]\d|3[0-2])$/.exec(text) ?? [];
  if (ipVersionOf(address) !== 4) return null;
  const cidr = cidrOf(`${address}/${prefix}`);
  return cidr.start % cidr.size === 0 ? cidr : null;
}

export function cidrOf(range: string): Cidr {
  const [address = "", prefix] = range.split("/");
  return { start: ipv4ToNumber(address), size: 2 ** (32 - Number(prefix)) };
}

/** Clears the bits after the prefix: `10.1.2.3/24` gives `10.1.2.0/24`. */
export function subnetOf(address: string): string {
  const { start, size } = cidrOf(address);
  return address.replace(/^[^/]+/, numberToIpv4(start - (start % size)));
}

/** @param other a range or a single address */
export function overlaps(range: string, other: string): boolean {
  const a = cidrOf(range);
  const b = cidrOf(other.includes("/") ? other : `${other}/32`);
  return a.start < b.start + b.size && b.start < a.start + a.size;
}

/** Whether a range or address includes addresses that are never routed: "this host", loopback, link-local, multicast. */
export function isSpecialUse(range: string): boolean {
  return ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"].some((each) => overlaps(each, range));
}
