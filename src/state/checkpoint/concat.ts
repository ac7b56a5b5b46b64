// Concatenates byte arrays.
import { concatBytes } from "../../kernel/lists.ts";

/** A single piece is returned without copying. */
export function concatChunks(pieces: readonly Uint8Array[]): Uint8Array {
  const [only] = pieces;
  if (only !== undefined && pieces.length === 1) return only;
  return concatBytes(pieces);
}
