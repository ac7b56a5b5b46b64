// Formats environment variables as commands for a POSIX shell.
import { shellWord } from "../../../kernel/text/shell-word.ts";

/** An empty variable is unset, because Ansible refuses it as a boolean. */
export function exportLines(variables: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(variables).map(([name, value]) =>
    value === "" ? `unset ${name}` : `export ${name}=${shellWord(value)}`,
  );
}
