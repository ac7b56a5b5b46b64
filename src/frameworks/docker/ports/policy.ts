// Which host ports users may publish.
import { DEFAULT_PORTS } from "../../../kernel/address.ts";
import { DYNAMIC_PORT_MAX, DYNAMIC_PORT_MIN } from "./limits.ts";
import type { PortRange } from "./ranges.ts";

export interface PortPolicy {
  readonly allowed: readonly PortRange[];
  /** The configured ports of this process, the masters and the agents. */
  ownPorts(): Promise<readonly number[]>;
}

/** Tepui's default ports, which another host of the API may need: VXLAN, WireGuard, Docker's API, the DNS API and the kubelet. */
const RESERVED = [DEFAULT_PORTS.api, DEFAULT_PORTS.agent, DEFAULT_PORTS.raft, 4789, 7453, 2376, 8123, 10_250];
/** The ports that agents give to tasks by default. */
const TASK_PORTS: PortRange = { begin: 31_000, end: 32_000 };

function includes({ begin, end }: PortRange, port: number): boolean {
  return port >= begin && port <= end;
}

export function refusalOf(
  port: number,
  allowed: readonly PortRange[],
  own: readonly number[],
): string | null {
  if (RESERVED.includes(port) || own.includes(port)) return "Tepui itself uses this port";
  if (includes(TASK_PORTS, port))
    return `agents give the ports ${TASK_PORTS.begin}-${TASK_PORTS.end} to their tasks`;
  if (allowed.some((range) => includes(range, port))) return null;
  const ranges = allowed.map(({ begin, end }) => (begin === end ? begin : `${begin}-${end}`)).join();
  return `the services' setting --docker-published-ports allows ${ranges === "" ? "no ports" : `only ${ranges}`}`;
}

/** The ranges for a request of any free port: Docker's own, as far as it is allowed. */
export function dynamicRanges(allowed: readonly PortRange[]): readonly PortRange[] {
  const within = ({ begin, end }: PortRange) =>
    allowed
      .map((each) => ({ begin: Math.max(each.begin, begin), end: Math.min(each.end, end) }))
      .filter((each) => each.begin <= each.end);
  const usual = within({ begin: DYNAMIC_PORT_MIN, end: DYNAMIC_PORT_MAX });
  return usual.length > 0 ? usual : within({ begin: 1024, end: 65_535 });
}
