// Selects host ports.
import { mergeRanges, type Range } from "./ranges.ts";

export type PortRange = Range;

/** HTTP and HTTPS. A task that requests any free port must not receive a machine's web traffic. */
export const WEB_PORTS: readonly number[] = [80, 443];

/** Beyond this many ranges, allocation starts at the beginning of a range instead of splitting one. */
const SPLITTABLE_RANGES_MAX = 16;

/**
 * @param requested for each port: a fixed number, 0 for a dynamic port, or undefined for no host port
 * @param groups the offered ranges, in order of preference
 * @param position returns a number in [0, 1) that selects where the search in a group starts
 * @returns the ports, with 0 for no host port, or null if a port is unavailable
 */
export function choosePorts(
  requested: readonly (number | undefined)[],
  groups: readonly (readonly PortRange[])[],
  position: () => number,
): readonly number[] | null {
  const fixed = new Set(requested.filter((port = 0) => port !== 0));
  for (const port of fixed) {
    if (port !== undefined && !groups.some((ranges) => containsPort(ranges, port))) return null;
  }
  const free = requested.includes(0)
    ? freePorts(groups, new Set([...fixed, ...WEB_PORTS]), position())
    : undefined;
  const chosen = requested.map((port) => (port === 0 ? free?.next().value : (port ?? 0)));
  return chosen.every((port) => port !== undefined) ? chosen : null;
}

export function containsPort(ranges: readonly PortRange[], port: number): boolean {
  return ranges.some(({ begin, end }) => port >= begin && port <= end);
}

/** Merges consecutive ports into ranges. */
export function rangesOf(ports: readonly number[]): readonly PortRange[] {
  return mergeRanges(ports.map((port) => ({ begin: port, end: port })));
}

function* freePorts(
  groups: readonly (readonly PortRange[])[],
  taken: ReadonlySet<number | undefined>,
  position: number,
): Generator<number, undefined> {
  for (const ranges of groups) {
    for (const { begin, end } of rotate(ranges, position))
      for (let port = begin; port <= end; port++) if (!taken.has(port)) yield port;
  }
}

/** Rotates the ranges so that they start at the given relative position. */
function rotate(ranges: readonly PortRange[], position: number): readonly PortRange[] {
  // Already fragmented: start at a range boundary to avoid another split.
  if (ranges.length > SPLITTABLE_RANGES_MAX) return rotateAt(ranges, Math.floor(position * ranges.length), 0);
  let before = Math.floor(position * ranges.reduce((sum, { begin, end }) => sum + end - begin + 1, 0));
  for (const [at, { begin, end }] of ranges.entries()) {
    const size = end - begin + 1;
    if (before < size) return rotateAt(ranges, at, before);
    before -= size;
  }
  return ranges;
}

function rotateAt(ranges: readonly PortRange[], at: number, ports: number): readonly PortRange[] {
  const first = ranges[at];
  if (first === undefined) return ranges;
  const begin = first.begin + ports;
  const last = { begin: first.begin, end: begin - 1 };
  return [{ begin, end: first.end }, ...ranges.slice(at + 1), ...ranges.slice(0, at), last];
}

/** The given ports and an agent's default range, as a value of `--resources`. */
export function portsResourceText(ports: readonly number[]): string {
  const others = [...new Set(ports)].filter((port) => port < 31_000 || port > 32_000).sort((a, b) => a - b);
  return `ports:[${[...others.map((port) => `${port}-${port}`), "31000-32000"].join(",")}]`;
}
