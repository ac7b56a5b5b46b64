// The allocator's id order: by numeric suffix, then by text, so that S2 sorts before S10.
import { compareText } from "../kernel/ids.ts";

const DIGITS_MAX = 15;

/** Returns the number formed by the trailing digits (at most 15), or -1 if there are none. */
export function numericSuffix(text: string): number {
  let value = 0;
  let scale = 1;
  const end = Math.max(0, text.length - DIGITS_MAX);
  for (let index = text.length - 1; index >= end; index--) {
    const digit = text.charCodeAt(index) - 48;
    if (digit < 0 || digit > 9) break;
    value += digit * scale;
    scale *= 10;
  }
  return scale === 1 ? -1 : value;
}

export function compareIds(a: string, b: string): number {
  return numericSuffix(a) - numericSuffix(b) || compareText(a, b);
}
