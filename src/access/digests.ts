// Hashing and comparison of secrets.

/** Returns the SHA-256 of the UTF-8 text, in lowercase hex. */
export type Digest = (text: string) => string;

/** Compares in constant time, so that timing does not reveal how much of a secret is correct. */
export function constantTimeEqual(a: string, b: string): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i);
  return difference === 0;
}
