// The texts that replace redacted values.

import { createHmac, createSecretKey, randomBytes } from "node:crypto";
import { placeholderOf } from "../../../kernel/text/placeholder.ts";

const KEY_BYTES = 32;

/** Returns equal placeholders for equal values. All have the same length, and are valid as names, hosts and paths. */
export type Hide = (value: string | Uint8Array) => string;

/** The key is never stored, so nobody can test a guess against a placeholder. */
export function newPlaceholders(): Hide {
  // Node computes an HMAC several times faster with a KeyObject than with a Buffer.
  const key = createSecretKey(randomBytes(KEY_BYTES));
  return (value) =>
    value.length === 0 ? "" : placeholderOf(createHmac("sha256", key).update(value).digest("hex"));
}
