// The result of a command, in both output formats.
import { print, printJson } from "./terminal.ts";

export interface CommandResult {
  readonly json: object;
  readonly lines: readonly string[];
}

export function printResult({ json, lines }: CommandResult, flags: { readonly json?: boolean }): void {
  if (flags.json === true) printJson(json);
  else print(lines);
}
