// The encryption of store values that are marked as secret.

/**
 * Encrypts with a cluster key that is not in the log. `location` binds a ciphertext to where it is stored: it cannot be
 * decrypted elsewhere.
 */
export interface SecretBox {
  seal(value: string, location: string): string;
  /** Like `seal`, but the same value, location and key always give the same result. */
  sealDeterministically(value: string, location: string): string;
  /** Returns null if the value was sealed with another key. */
  open(sealed: string, location: string): string | null;
}

/** Omits the owner, because a store can change owners while its name and keys stay the same. */
export function secretLocation(storeName: string, key: string): string {
  return `${storeName}/${key}`;
}
