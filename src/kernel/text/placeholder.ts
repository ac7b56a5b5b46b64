// The form of the texts that replace redacted values in a support bundle.

const DIGITS = 16;

export const PLACEHOLDER = new RegExp(`redacted-[0-9a-f]{${DIGITS}}`);

/** @param digest hexadecimal */
export function placeholderOf(digest: string): string {
  return `redacted-${digest.slice(0, DIGITS)}`;
}
