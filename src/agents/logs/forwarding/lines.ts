// Splits a file into lines. The read is synchronous, so that no rotation can start while it is in progress.
import { readSync } from "node:fs";
import { FORWARD_LINE_BYTES_MAX } from "./limits.ts";
import type { Position, Room } from "./model.ts";

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/** Yields each line with the offset after it, and subtracts it from the room. Invalid UTF-8 becomes U+FFFD. */
export function* readLines(fd: number, { offset, size }: Position, room: Room, isFinal: boolean) {
  if (isFull(room)) return;
  const buffer = Buffer.allocUnsafe(Math.min(size - offset, room.bytes + FORWARD_LINE_BYTES_MAX));
  const bytes = buffer.subarray(0, readSync(fd, buffer, 0, buffer.length, offset));
  for (let at = 0; at < bytes.length && !isFull(room); ) {
    const newline = bytes.indexOf(NEWLINE, at);
    const length = (newline < 0 ? bytes.length : newline) - at;
    const isLong = length > FORWARD_LINE_BYTES_MAX;
    if (newline < 0 && !isLong && !isFinal) return;
    const end = isLong ? characterStart(bytes, at + FORWARD_LINE_BYTES_MAX) : at + length;
    const next = end === newline ? end + 1 : end;
    // A terminal ends its lines with CR LF.
    const text = bytes.toString(
      "utf8",
      at,
      end === newline && bytes[end - 1] === CARRIAGE_RETURN ? end - 1 : end,
    );
    room.lines -= 1;
    room.bytes -= next - at;
    at = next;
    yield { text, end: offset + next };
  }
}

export function isFull({ lines, bytes }: Room): boolean {
  return lines <= 0 || bytes <= 0;
}

/** Moves an offset back to the start of its UTF-8 character. */
export function characterStart(bytes: Buffer, offset: number): number {
  let at = offset;
  while (at > offset - 3 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at--;
  return at;
}
