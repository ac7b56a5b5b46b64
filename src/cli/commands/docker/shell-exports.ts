// Formats environment variables as commands for a POSIX shell.
import { shellWord } from "../../../kernel/text/shell-word.ts";

export function exportLines(variables: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(variables).map(([name, value]) => `export ${name}=${shellWord(value)}`);
}
