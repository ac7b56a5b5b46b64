// Implements the Hash port with Node's SHA-256.
import { createHash } from "node:crypto";
import type { Hash } from "../../kernel/ports.ts";

export function nodeHash(): Hash {
  return createHash("sha256");
}
