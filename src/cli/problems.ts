// An error with several messages. Each is printed on a line of its own, while a line break inside a message stays escaped.

export class Problems extends Error {
  readonly lines: readonly string[];

  constructor(lines: readonly string[]) {
    super(lines.join("\n"));
    this.lines = lines;
  }
}

export function linesOf(error: unknown): readonly string[] {
  if (error instanceof Problems) return error.lines;
  return [error instanceof Error ? error.message : String(error)];
}
