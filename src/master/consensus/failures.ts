// Serializes errors between threads, because structured cloning loses their class and fields.
import { InvariantError } from "../../kernel/assert.ts";
import { LogDamage, LogFailure } from "../../log/index.ts";
import { MembershipError, type MembershipRefusal } from "../../raft/index.ts";

export type FailureNote =
  | { readonly kind: "bug" | "other"; readonly message: string }
  | { readonly kind: "refused"; readonly reason: MembershipRefusal }
  | { readonly kind: "log-failure"; readonly operation: string; readonly cause: string }
  | {
      readonly kind: "log-damage";
      readonly file: string;
      readonly offset: number;
      readonly why: string;
      readonly advice: string;
    };

export function noteOf(error: unknown): FailureNote {
  if (error instanceof MembershipError) return { kind: "refused", reason: error.reason };
  if (error instanceof LogFailure) {
    return { kind: "log-failure", operation: error.operation, cause: messageOf(error.cause) };
  }
  if (error instanceof LogDamage) {
    const { file, offset, why, advice } = error;
    return { kind: "log-damage", file, offset, why, advice };
  }
  return { kind: error instanceof InvariantError ? "bug" : "other", message: messageOf(error) };
}

export function asError(note: FailureNote): Error {
  switch (note.kind) {
    case "refused":
      return new MembershipError(note.reason);
    case "log-failure":
      return new LogFailure(note.operation, note.cause);
    case "log-damage":
      return new LogDamage(note.file, note.offset, note.why, note.advice);
    case "bug":
      return new InvariantError(note.message);
    default:
      return new Error(note.message);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
