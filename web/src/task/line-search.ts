// Searches the lines of a file window backward.

import { parseAnsi } from "./ansi.ts";
import { allBlocks, type FileWindow } from "./file-window.ts";

/** Identifies a line by the offset of its block and its index in that block. */
export interface LinePosition {
  readonly offset: number;
  readonly line: number;
}

/** @param term in lowercase @param above search only above this line; null searches all lines */
export function findLastLine(
  window: FileWindow,
  term: string,
  above: LinePosition | null,
): LinePosition | null {
  for (const { offset, lines } of allBlocks(window).toReversed()) {
    if (above !== null && offset > above.offset) continue;
    const until = offset === above?.offset ? above.line : lines.length;
    const line = lines.slice(0, until).findLastIndex((text) => toSearchText(text).includes(term));
    if (line >= 0) return { offset, line };
  }
  return null;
}

export function toSearchText(line: string): string {
  const text = line.includes("\u001b")
    ? parseAnsi(line)
        .map((segment) => segment.text)
        .join("")
    : line;
  return text.toLowerCase();
}
