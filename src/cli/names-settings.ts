// DNS settings of `tepui master`.
import { InvalidArgumentError } from "commander";
import type { NamesConfig } from "../host/names.ts";
import { type Address, addressText, ipVersionOf, readAddress } from "../kernel/address.ts";
import { IP_SOURCES, type IpSource } from "../names/ip-sources.ts";
import { type Setting, wholeNumber } from "./settings.ts";

const DNS_PORT = 53;
const TTL_SECONDS_MAX = 86_400;
const NOBODY = "none";
/** Port 0 is not allowed, because the port is announced to agents. */
const parseKnownPort = wholeNumber(1, 65_535);

export const namesSettings: readonly Setting[] = [
  {
    flags: "--dns-port <port>",
    description:
      "serve DNS for task names, such as web.marathon.mesos, on this port; most resolvers only use port 53",
    defaultText: "disabled",
    parse: parseKnownPort,
  },
  {
    flags: "--dns-http-port <port>",
    description: "serve the Mesos-DNS HTTP API on this port; Mesos-DNS uses 8123",
    defaultText: "none",
    parse: parseKnownPort,
  },
  {
    flags: "--dns-domain <name>",
    description: "DNS domain of task names",
    default: "mesos",
    parse: domainOf,
  },
  {
    flags: "--dns-ttl <seconds>",
    description: "TTL of DNS records",
    default: 5,
    parse: wholeNumber(0, TTL_SECONDS_MAX),
  },
  {
    flags: "--dns-forwarders <addresses>",
    description: 'comma-separated upstream DNS servers for all other names; "none" refuses those queries',
    defaultText: "this machine's name servers",
    separator: ",",
    parse: forwarderOf,
  },
  {
    flags: "--dns-ip-sources <sources>",
    description:
      "sources of a task's IP address, in order of preference: netinfo (the container's address), host (the agent's address), " +
      "mesos and docker (labels set by legacy executors)",
    default: ["netinfo", "host"],
    defaultText: "netinfo,host",
    separator: ",",
    parse: sourceOf,
  },
];

export interface NamesFlags {
  readonly dnsPort?: number;
  readonly dnsHttpPort?: number;
  readonly dnsDomain: string;
  readonly dnsTtl: number;
  readonly dnsForwarders?: readonly string[];
  readonly dnsIpSources: readonly IpSource[];
}

/** Returns null if DNS is disabled. @throws Error */
export function namesOf(flags: NamesFlags): NamesConfig | null {
  const { dnsPort: port, dnsForwarders: forwarders } = flags;
  if (port === undefined && flags.dnsHttpPort !== undefined)
    throw new Error("--dns-http-port requires --dns-port");
  if (port === undefined) return null;
  return {
    port,
    httpPort: flags.dnsHttpPort ?? null,
    domain: flags.dnsDomain,
    ttl: flags.dnsTtl,
    ipSources: flags.dnsIpSources,
    forwarders: forwarders === undefined ? null : forwarders.flatMap(addressesIn),
  };
}

function addressesIn(forwarder: string): readonly Address[] {
  const address = readAddress(forwarder, DNS_PORT);
  return forwarder !== NOBODY && address.ok ? [address.value] : [];
}

function domainOf(text: string): string {
  const domain = text
    .trim()
    .toLowerCase()
    .replace(/^\.|\.$/g, "");
  if (/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?(\.[a-z\d]([a-z\d-]{0,61}[a-z\d])?)*$/.test(domain)) return domain;
  throw new InvalidArgumentError("It must be a domain such as mesos or cluster.example.com.");
}

function forwarderOf(text: string): string {
  if (text.toLowerCase() === NOBODY) return NOBODY;
  const address = readAddress(text, DNS_PORT);
  if (address.ok && ipVersionOf(address.value.host) !== null) return addressText(address.value);
  throw new InvalidArgumentError(`"${text}" is not an IP address, such as 10.0.0.2 or 10.0.0.2:53.`);
}

function sourceOf(text: string): IpSource {
  const source = IP_SOURCES.find((each) => each === text.toLowerCase());
  if (source !== undefined) return source;
  throw new InvalidArgumentError(`"${text}" is not one of ${IP_SOURCES.join(", ")}.`);
}
