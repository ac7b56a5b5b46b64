// Prepares a file that was copied from a web page, a chat or an old editor.

const FENCE = /^\s*(`{3,}|~{3,})\s*[\w-]*\s*$/;

/** Turns CR line ends into LF, and blanks a Markdown fence around the whole text. Offsets and line numbers stay the same. */
export function unwrapPasted(text: string): string {
  const lines = text.replaceAll(/\r(?!\n)/g, "\n").split("\n");
  const first = lines.findIndex((line) => line.trim() !== "");
  const last = lines.findLastIndex((line) => line.trim() !== "");
  const isFenced = FENCE.test(lines[first] ?? "");
  const blank = (line: string, at: number) =>
    (at === first || at === last) && FENCE.test(line) ? line.replaceAll(/[^\r]/g, " ") : line;
  return (isFenced ? lines.map(blank) : lines).join("\n");
}

/** The offset of a fence that `unwrapPasted` has left, because there is more text around it, or -1. */
export function indexOfFence(text: string): number {
  return text.search(/^(```|~~~)/m);
}

export const FENCE_MESSAGE = "unexpected Markdown code fence; keep only the text between the fences";
