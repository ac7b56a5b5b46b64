// Which host ports users may publish without an offer, as Docker's containers and Kubernetes' load balancers do.

import { DEFAULT_AGENT_PORTS } from "../../../contract/host-ports.ts";
import { DEFAULT_PORTS } from "../../../kernel/address.ts";
import { containsPort, type PortRange } from "../../../placement/resources/ports.ts";
import { withoutRanges } from "../../../placement/resources/ranges.ts";

/** The ports from 80 on that a machine's own daemons use: rpcbind, NTP, SNMP, BGP, chrony and the DHCPv6 client. */
const SYSTEM_PORTS = [111, 123, 161, 179, 323, 546];

/** The default of `--docker-published-ports`. The ports below 80 are those of SSH, SMTP, DNS and DHCP. */
export const PUBLISHED_PORTS_DEFAULT = SYSTEM_PORTS.map(rangeOf).reduce<readonly PortRange[]>(without, [
  { begin: 80, end: 65_535 },
]);

/** Its default for load balancers, which would also take a port from a program that is listening on it. */
export const LOAD_BALANCER_PORTS_DEFAULT: readonly PortRange[] = [
  { begin: 80, end: 80 },
  { begin: 443, end: 443 },
  { begin: 1024, end: 65_535 },
];

/** Tepui's default ports, which another host may need. */
const RESERVED: ReadonlyMap<number, string> = new Map([
  [DEFAULT_PORTS.api, "the masters' API"],
  [DEFAULT_PORTS.agent, "the agents' API"],
  [DEFAULT_PORTS.raft, "Raft"],
  [2376, "Docker's API"],
  [4789, "VXLAN"],
  [7453, "WireGuard"],
  [8123, "the DNS API"],
  [10_250, "the kubelet"],
]);

/** A suggested port ends in the digits of the refused one. */
const SUGGESTION_OFFSET = 10_000;

export function formatPortRanges(ranges: readonly PortRange[]): string {
  return ranges.map(({ begin, end }) => (begin === end ? begin : `${begin}-${end}`)).join();
}

/**
 * Returns the cause and a remedy, or null.
 * @param own the configured ports of Tepui's daemons
 */
export function refusalOf(
  port: number,
  allowed: readonly PortRange[],
  own: readonly number[],
): string | null {
  const choose = () => `Choose another host port${exampleFor(port, publishablePorts(allowed, own))}`;
  const setting = "the services' setting --docker-published-ports";
  if (allowed.length === 0) return `${setting} allows no ports. Ask a cluster operator to change it`;
  const use = RESERVED.get(port) ?? (own.includes(port) ? "one of its APIs" : undefined);
  if (use !== undefined) return `Tepui itself uses this port, for ${use}. ${choose()}`;
  if (containsPort([DEFAULT_AGENT_PORTS], port))
    return `agents give the ports ${formatPortRanges([DEFAULT_AGENT_PORTS])} to their tasks. ${choose()}`;
  if (containsPort(allowed, port)) return null;
  return (
    `${setting} allows only ${formatPortRanges(allowed)}, to protect the machines' own programs. ` +
    `${choose()}, or ask a cluster operator to add this one to the setting`
  );
}

function exampleFor(port: number, publishable: readonly PortRange[]): string {
  const similar = port + SUGGESTION_OFFSET;
  const example = containsPort(publishable, similar) ? similar : publishable.at(-1)?.begin;
  return example === undefined ? "" : `, such as ${example}`;
}

/** The ports for which `refusalOf` returns null. */
export function publishablePorts(
  allowed: readonly PortRange[],
  own: readonly number[],
): readonly PortRange[] {
  const holes = [...RESERVED.keys(), ...own].map(rangeOf);
  return [...holes, DEFAULT_AGENT_PORTS].reduce(without, allowed);
}

function rangeOf(port: number): PortRange {
  return { begin: port, end: port };
}

function without(ranges: readonly PortRange[], hole: PortRange): readonly PortRange[] {
  return ranges.flatMap((range) => withoutRanges([range], [hole]));
}
