// The encryption of store values that are marked as secret.

import { SECRET_KEY_PREFIX, SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { pinOfKey } from "../../kernel/secret-versions.ts";

/**
 * Encrypts with a cluster key that is not in the log. `location` binds a ciphertext to where it is stored: it cannot be
 * decrypted elsewhere.
 */
export interface SecretBox {
  /** In the order of the key file. */
  keyIds(): readonly string[];
  /** @param keyId defaults to the first key */
  seal(value: string, location: string, keyId?: string): string;
  /** Like `seal`, but the same value, location and key always give the same result. */
  sealDeterministically(value: string, location: string, keyId?: string): string;
  /** Returns null if the value was sealed with another key. */
  open(sealed: string, location: string): string | null;
  /** Reads the key file now. Omitted if the keys cannot change. */
  reload?(): Promise<void>;
}

export const KEY_ID_BYTES = 4;

/** A ciphertext is in base64, and begins with the id of its key. */
export function keyIdOf(sealed: string): string {
  return Buffer.from(sealed.slice(0, 2 * KEY_ID_BYTES), "base64").toString("hex", 0, KEY_ID_BYTES);
}

/**
 * Omits the owner, because a store can change owners while its name and keys stay the same. The replaced value of a secret keeps
 * the location at which it was set.
 */
export function secretLocation(storeName: string, key: string): string {
  const pin = storeName === SERVICES_FRAMEWORK ? pinOfKey(key) : undefined;
  return `${storeName}/${pin === undefined ? key : SECRET_KEY_PREFIX + pin.name}`;
}
