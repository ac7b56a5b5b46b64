// What a master does with an entry or a snapshot that it cannot decode. Skipping it would lose data.
import { InvariantError } from "../../kernel/assert.ts";
import type { Result } from "../../kernel/result.ts";
import type { DecodeError } from "../../state/codec.ts";

/** The log is intact, but a newer release wrote it. */
export class NewerFormatError extends Error {
  constructor(format: number, supported: number) {
    super(
      `the cluster's log has format ${format}, and this release reads formats up to ${supported}. ` +
        `Install Tepui 0.${format} or newer and start the master again; its data is intact. ` +
        "To return to this release, restore an export from before tepui upgrade finalize",
    );
    this.name = "NewerFormatError";
  }
}

/** @throws NewerFormatError or InvariantError */
export function unwrapDecoded<Value>(result: Result<Value, DecodeError>): Value {
  if (result.ok) return result.value;
  const { error } = result;
  throw error.kind === "unknown-format" && error.version > error.supported
    ? new NewerFormatError(error.version, error.supported)
    : new InvariantError(error.message);
}
