// Which host ports users may publish without an offer, as Docker's containers and Kubernetes' load balancers do.
import { DEFAULT_AGENT_PORTS } from "../../../contract/host-ports.ts";
import { DEFAULT_PORTS } from "../../../kernel/address.ts";
import { containsPort, type PortRange } from "../placement/port-ranges.ts";

/** The default of `--docker-published-ports`. */
export const PUBLISHED_PORTS_DEFAULT: readonly PortRange[] = [
  { begin: 80, end: 80 },
  { begin: 443, end: 443 },
  { begin: 1024, end: 65_535 },
];

/** Tepui's default ports, which another host may need: VXLAN, WireGuard, Docker's API, the DNS API and the kubelet. */
const RESERVED = [DEFAULT_PORTS.api, DEFAULT_PORTS.agent, DEFAULT_PORTS.raft, 4789, 7453, 2376, 8123, 10_250];

export function formatPortRanges(ranges: readonly PortRange[]): string {
  return ranges.map(({ begin, end }) => (begin === end ? begin : `${begin}-${end}`)).join();
}

/** @param own the configured ports of Tepui's daemons */
export function refusalOf(
  port: number,
  allowed: readonly PortRange[],
  own: readonly number[],
): string | null {
  if (RESERVED.includes(port) || own.includes(port)) return "Tepui itself uses this port";
  if (containsPort([DEFAULT_AGENT_PORTS], port))
    return `agents give the ports ${formatPortRanges([DEFAULT_AGENT_PORTS])} to their tasks`;
  if (containsPort(allowed, port)) return null;
  const ranges = allowed.length === 0 ? "no ports" : `only ${formatPortRanges(allowed)}`;
  return `the services' setting --docker-published-ports allows ${ranges}`;
}

/** The ports for which `refusalOf` returns null. */
export function publishablePorts(
  allowed: readonly PortRange[],
  own: readonly number[],
): readonly PortRange[] {
  const holes = [...RESERVED, ...own].map((port) => ({ begin: port, end: port }));
  return [...holes, DEFAULT_AGENT_PORTS].reduce(without, allowed);
}

function without(ranges: readonly PortRange[], hole: PortRange): readonly PortRange[] {
  return ranges
    .flatMap(({ begin, end }) => [
      { begin, end: Math.min(end, hole.begin - 1) },
      { begin: Math.max(begin, hole.end + 1), end },
    ])
    .filter(({ begin, end }) => begin <= end);
}
