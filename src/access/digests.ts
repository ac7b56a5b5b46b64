// Hashing and comparison of secrets.

/** Returns the SHA-256 of the UTF-8 text, in lowercase hex. */
export type Digest = (text: string) => string;

/** Compares in constant time, so that timing does not reveal how much of a secret is correct. */
export function isSame(one: string, other: string): boolean {
  let difference = one.length ^ other.length;
  for (let i = 0; i < one.length; i++) difference |= one.charCodeAt(i) ^ other.charCodeAt(i);
  return difference === 0;
}
