// Serializes errors between threads, because structured cloning loses their class and fields.
import { InvariantError } from "../../kernel/assert.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { LogCorruptionError, LogIoError } from "../../log/index.ts";
import { MembershipError, type MembershipRejection } from "../../raft/index.ts";

export type SerializedError =
  | { readonly kind: "bug" | "other"; readonly message: string }
  | { readonly kind: "membership"; readonly reason: MembershipRejection }
  | { readonly kind: "log-io"; readonly operation: string; readonly cause: string }
  | {
      readonly kind: "log-corruption";
      readonly file: string;
      readonly offset: number;
      readonly why: string;
      readonly advice: string;
    };

export function serializeError(error: unknown): SerializedError {
  if (error instanceof MembershipError) return { kind: "membership", reason: error.reason };
  if (error instanceof LogIoError) {
    return { kind: "log-io", operation: error.operation, cause: errorMessage(error.cause) };
  }
  if (error instanceof LogCorruptionError) {
    const { file, offset, why, advice } = error;
    return { kind: "log-corruption", file, offset, why, advice };
  }
  return { kind: error instanceof InvariantError ? "bug" : "other", message: errorMessage(error) };
}

export function deserializeError(serialized: SerializedError): Error {
  switch (serialized.kind) {
    case "membership":
      return new MembershipError(serialized.reason);
    case "log-io":
      return new LogIoError(serialized.operation, serialized.cause);
    case "log-corruption":
      return new LogCorruptionError(serialized.file, serialized.offset, serialized.why, serialized.advice);
    case "bug":
      return new InvariantError(serialized.message);
    default:
      return new Error(serialized.message);
  }
}
