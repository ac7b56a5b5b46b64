// Ranges of port numbers.
import type { PortRange } from "../../../placement/resources/ports.ts";

/** Parses `80` or `8000-8010`. */
export function parsePortRange(text: string): PortRange | undefined {
  const [, begin, end = begin] = /^\s*(\d{1,5})\s*(?:-\s*(\d{1,5})\s*)?$/.exec(text) ?? [];
  const range = { begin: Number(begin), end: Number(end) };
  return range.begin <= range.end && range.end <= 65_535 ? range : undefined;
}

/** Parses a list such as `80,443,1024-65535`, or `none`. */
export function parsePortRanges(text: string): readonly PortRange[] | undefined {
  if (text.trim().toLowerCase() === "none") return [];
  const ranges = text.split(",").map(parsePortRange);
  return ranges.every((range) => range !== undefined) ? ranges : undefined;
}
