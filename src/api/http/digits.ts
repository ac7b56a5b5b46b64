// Writes whole numbers as ASCII. For the length prefix of a record, a string and `Buffer.write` cost several times as much.

const DIGITS = "0123456789abcdef";

export function countDigits(value: number, base: 10 | 16): number {
  let count = 1;
  for (let limit: number = base; limit <= value; limit *= base) count++;
  return count;
}

/** @returns the end offset */
export function writeDigits(buffer: Uint8Array, start: number, value: number, base: 10 | 16): number {
  const end = start + countDigits(value, base);
  for (let at = end - 1, rest = value; at >= start; at--, rest = Math.floor(rest / base))
    buffer[at] = DIGITS.charCodeAt(rest % base);
  return end;
}
