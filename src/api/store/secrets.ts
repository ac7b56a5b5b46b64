// Values that are marked as secret, on their way into the log and back to their owner.

/** Encrypts by a key of the cluster that is not in its log. `place` is where the value is kept: it can be read there only. */
export interface SecretBox {
  seal(value: string, place: string): string;
  /** As `seal`, but the same value, place and key always give the same result. */
  sealDeterministically(value: string, place: string): string;
  /** Null for what another key has sealed. */
  open(sealed: string, place: string): string | null;
}

/** The store may change hands; its name and the key stay. */
export function placeOf(storeName: string, key: string): string {
  return `${storeName}/${key}`;
}
