// DNS settings of `tepui master`.
import { InvalidArgumentError } from "commander";
import { DNS_DOMAIN_DEFAULT } from "../../../contract/cluster-network.ts";
import { IP_SOURCES, type IpSource } from "../../../dns/ip-sources.ts";
import type { DnsConfig } from "../../../host/dns/dns.ts";
import { type Address, formatAddress, ipVersionOf, parseAddress } from "../../../kernel/address.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";

const DNS_PORT = 53;
const TTL_SECONDS_MAX = 86_400;
const NO_FORWARDERS = "none";
/** Port 0 is not allowed, because the port is announced to agents. */
const parseFixedPort = wholeNumber(1, 65_535);

export const dnsSettings = [
  {
    flags: "--dns-port <port>",
    description:
      "serve DNS for task names, such as web.marathon.mesos, on this port; most resolvers only use port 53",
    defaultText: "disabled",
    parse: parseFixedPort,
  },
  {
    flags: "--dns-http-port <port>",
    description:
      "serve the Mesos-DNS HTTP API on this port, usually 8123; with authentication, it only resolves names",
    defaultText: "none",
    parse: parseFixedPort,
  },
  {
    flags: "--dns-domain <name>",
    description: "DNS domain of task names",
    default: DNS_DOMAIN_DEFAULT,
    parse: parseDnsDomain,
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
    parse: parseForwarder,
  },
  {
    flags: "--dns-ip-sources <sources>",
    description:
      "sources of a task's IP address, in order of preference: netinfo (the container's address), host (the agent's address), " +
      "mesos and docker (labels set by legacy executors)",
    default: ["netinfo", "host"],
    defaultText: "netinfo,host",
    separator: ",",
    parse: parseIpSource,
  },
] as const satisfies readonly Setting[];

export type DnsFlags = FlagsOf<typeof dnsSettings>;

/** Returns null if DNS is disabled. @throws Error */
export function toDnsConfig(flags: DnsFlags): DnsConfig | null {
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
    forwarders: forwarders === undefined ? null : forwarders.flatMap(forwarderAddresses),
  };
}

function forwarderAddresses(forwarder: string): readonly Address[] {
  const address = parseAddress(forwarder, DNS_PORT);
  return forwarder !== NO_FORWARDERS && address.ok ? [address.value] : [];
}

function parseDnsDomain(text: string): string {
  const domain = text
    .trim()
    .toLowerCase()
    .replace(/^\.|\.$/g, "");
  if (/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?(\.[a-z\d]([a-z\d-]{0,61}[a-z\d])?)*$/.test(domain)) return domain;
  throw new InvalidArgumentError("It must be a domain such as mesos or cluster.example.com.");
}

function parseForwarder(text: string): string {
  if (text.toLowerCase() === NO_FORWARDERS) return NO_FORWARDERS;
  const address = parseAddress(text, DNS_PORT);
  if (address.ok && ipVersionOf(address.value.host) !== null) return formatAddress(address.value);
  throw new InvalidArgumentError(`"${text}" is not an IP address, such as 10.0.0.2 or 10.0.0.2:53.`);
}

function parseIpSource(text: string): IpSource {
  const source = IP_SOURCES.find((each) => each === text.toLowerCase());
  if (source !== undefined) return source;
  throw new InvalidArgumentError(`"${text}" is not one of ${IP_SOURCES.join(", ")}.`);
}
