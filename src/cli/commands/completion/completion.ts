// `tepui completion`: prints the completion script for a shell, and serves that script's queries.
import { Argument, Command } from "commander";
import { escapeControls, type Line, print, StyledLine } from "../../output/terminal.ts";
import type { ListedCommand } from "./candidates.ts";
import type { Candidate } from "./cluster-names.ts";

const SHELLS = ["bash", "zsh", "fish"] as const;

type Shell = (typeof SHELLS)[number];

export function completionCommand(commands: readonly ListedCommand[]): Command {
  return new Command("completion")
    .description("Print a script that completes commands, flags, and names from the running cluster.")
    .addArgument(new Argument("<shell>", "shell to print the script for").choices(SHELLS))
    .argument("[words...]", "used by the script: the command line to complete, after --")
    .action((shell: Shell, args: readonly string[]) => complete(commands, shell, args));
}

async function complete(
  commands: readonly ListedCommand[],
  shell: Shell,
  args: readonly string[],
): Promise<void> {
  if (args.length === 0) {
    print(SCRIPTS[shell].trim().split("\n"));
    return;
  }
  const { findCandidates } = await import("./candidates.ts");
  const candidates = await findCandidates(commands, shell === "bash" ? args.map(unescapeBash) : args);
  print(candidates.map((candidate) => FORMATTERS[shell](candidate)));
  // Do not wait for pending requests to an unresponsive master.
  process.exit();
}

/** Formats a candidate and its description for each shell. */
const FORMATTERS: Readonly<Record<Shell, (candidate: Candidate) => Line>> = {
  bash: ({ word }) => escapeForBash(word),
  zsh: ({ word, description: text }) => `${word.replaceAll(":", "\\:")}:${text}`,
  fish: ({ word, description: text }) => new StyledLine(`${escapeControls(word)}\t${escapeControls(text)}`),
};

/** Bash inserts candidates verbatim, so a name chosen by a framework could otherwise inject a command. */
function escapeForBash(word: string): string {
  return word.replace(/[^\w./:@%+=,-]/g, "\\$&");
}

function unescapeBash(word: string): string {
  return word.replace(/\\(.)/g, "$1");
}

const SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: `
_tepui() {
  mapfile -t COMPREPLY < <(tepui completion bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _tepui tepui
`,
  zsh: `
#compdef tepui
_tepui() {
  local -a found
  found=("\${(@f)$(tepui completion zsh -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  [[ -n "$found" ]] && _describe 'tepui' found || _files
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
compdef _tepui tepui
`,
  fish: `
function __tepui_complete
    set -l words (commandline -opc) (commandline -ct)
    tepui completion fish -- $words[2..-1] 2>/dev/null
end
complete -c tepui -f -a '(__tepui_complete)'
complete -c tepui -n 'test -z "$(__tepui_complete)"' -F
`,
};
