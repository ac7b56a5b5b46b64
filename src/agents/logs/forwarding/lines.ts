// Splits files into lines, and merges them. Reads are synchronous, so that no rotation can start while one is in progress.
import { readSync } from "node:fs";
import { FORWARD_LINE_BYTES_MAX } from "./limits.ts";
import type { Position } from "./model.ts";

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/** Yields each line with the offset after it. Invalid UTF-8 becomes U+FFFD. */
export function* readLines(fd: number, { offset, size }: Position, isFinal: boolean) {
  const buffer = Buffer.allocUnsafe(Math.min(size - offset, 2 * FORWARD_LINE_BYTES_MAX));
  for (let from = offset, isLast = false; !isLast;) {
    const bytes = buffer.subarray(0, readSync(fd, buffer, 0, Math.min(buffer.length, size - from), from));
    isLast = bytes.length < buffer.length || from + bytes.length >= size;
    let at = 0;
    while (at < bytes.length) {
      const newline = bytes.indexOf(NEWLINE, at);
      const length = (newline < 0 ? bytes.length : newline) - at;
      const isLong = length > FORWARD_LINE_BYTES_MAX;
      if (newline < 0 && !isLong && !(isFinal && isLast)) break;
      const end = isLong ? characterStart(bytes, at + FORWARD_LINE_BYTES_MAX) : at + length;
      const hasNewline = end === newline;
      // A terminal ends its lines with CR LF.
      const text = bytes.toString(
        "utf8",
        at,
        hasNewline && bytes[end - 1] === CARRIAGE_RETURN ? end - 1 : end,
      );
      at = hasNewline ? end + 1 : end;
      yield { text, end: from + at, hasNewline };
    }
    from += at;
  }
}

/** Merges sorted sequences, and closes them. The first of them wins a tie. */
export function* merge<Item>(sequences: readonly Generator<Item>[], compare: (a: Item, b: Item) => number) {
  try {
    const heads = sequences.flatMap((rest) => {
      const { done, value } = rest.next();
      return done ? [] : { rest, value };
    });
    while (heads.length > 0) {
      const first = heads.reduce((a, b) => (compare(b.value, a.value) < 0 ? b : a));
      yield first.value;
      const { done, value } = first.rest.next();
      if (done) heads.splice(heads.indexOf(first), 1);
      else first.value = value;
    }
  } finally {
    for (const sequence of sequences) sequence.return(undefined);
  }
}

/** Moves an offset back to the start of its UTF-8 character. */
export function characterStart(bytes: Buffer, offset: number): number {
  let at = offset;
  while (at > offset - 3 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at--;
  return at;
}
