// An error with several messages. Each is printed as a notice of its own.
import { errorMessage } from "../../kernel/errors.ts";

export class MultiError extends Error {
  readonly lines: readonly string[];

  constructor(lines: readonly string[]) {
    super(lines.join("\n"));
    this.lines = lines;
  }
}

export function errorLines(error: unknown): readonly string[] {
  if (error instanceof MultiError) return error.lines;
  return [errorMessage(error)];
}
