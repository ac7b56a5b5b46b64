// Reads addresses, gateways and DNS settings from a CNI result of any version.
import type { NetworkInfoIPAddress } from "../../contract/types.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { isObject } from "../../kernel/is-object.ts";
import type { JsonObject } from "./configurations.ts";

export function addressesIn(result: JsonObject = {}): readonly NetworkInfoIPAddress[] {
  const listed = Array.isArray(result.ips) ? result.ips.map((ip: unknown) => isObject(ip) && ip.address) : [];
  const older = [result.ip4, result.ip6].map((ip) => isObject(ip) && ip.ip);
  return [...listed, ...older]
    .filter((text) => typeof text === "string")
    .map((text) => text.split("/", 1)[0] ?? "")
    .map((address) => ({ protocol: ipVersionOf(address) === 6 ? "IPv6" : "IPv4", ip_address: address }));
}

export function gatewaysIn(result: JsonObject = {}): readonly string[] {
  const listed: readonly unknown[] = Array.isArray(result.ips) ? result.ips : [];
  const gateways = [...listed, result.ip4, result.ip6].map((ip) => isObject(ip) && ip.gateway);
  return gateways.filter((gateway) => typeof gateway === "string" && gateway !== "") as readonly string[];
}

/** The settings of a resolv.conf. */
export interface Dns {
  readonly nameservers?: readonly string[];
  readonly domain?: string;
  readonly search?: readonly string[];
  readonly options?: readonly string[];
}

/** The result's DNS settings, with missing ones taken from `defaults`. */
export function dnsIn({ dns }: JsonObject = {}, defaults: Dns | null = null): Dns {
  const fromResult = Object.entries(readDns(dns)).filter(([, value]) => value.length > 0);
  return { ...defaults, ...Object.fromEntries(fromResult) };
}

/** Ignores values that are not strings. */
export function readDns(dns: unknown): Dns {
  if (!isObject(dns)) return {};
  const texts = (value: unknown) =>
    Array.isArray(value) ? value.filter((each) => typeof each === "string") : [];
  return {
    nameservers: texts(dns.nameservers),
    ...(typeof dns.domain === "string" && dns.domain !== "" ? { domain: dns.domain } : {}),
    search: texts(dns.search),
    options: texts(dns.options),
  };
}
