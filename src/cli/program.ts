// What the words after `tepui` ask for; the work is left to the other files of this folder.

import { Command, CommanderError } from "commander";
import { EXIT, exitCodeOf } from "../host/exit-codes.ts";
import { packageVersion } from "../host/version.ts";
import { COMMANDS, type CommandEntry } from "./commands.ts";
import { linesOf } from "./problems.ts";
import { redacted } from "./redacted.ts";
import { print, tell } from "./terminal.ts";

const DESCRIPTION =
  "An open datacenter kernel: pools the machines of a cluster and offers them to frameworks, over the v1 HTTP APIs of " +
  'Apache Mesos. Begin with "tepui up".\n\n' +
  "Every setting can also be given as an environment variable (--data-dir as TEPUI_DATA_DIR) or in a JSON file " +
  "(--config FILE, or TEPUI_CONFIG).";

/** @param words after `tepui` */
export async function runProgram(words: readonly string[]): Promise<void> {
  const program = new Command("tepui").description(DESCRIPTION).version(packageVersion());
  const asked = askedCommand(words);
  if (asked?.isPrefix === true) program.enablePositionalOptions();
  for (const entry of COMMANDS) program.addCommand(entry === asked ? await entry.load() : listed(entry));
  program.configureHelp({ subcommandTerm: termOf });
  applyToAll(program, "tepui");
  try {
    await program.parseAsync(words, { from: "user" });
  } catch (error) {
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.done : EXIT.usage;
    else {
      for (const line of linesOf(error)) tell(redacted(line));
      // Not by itself: the channel to whoever started us would keep a process alive that has failed.
      process.exit(exitCodeOf(error));
    }
  }
}

/** The command that the words are for: the first that is no flag, or that after `help`. */
function askedCommand(words: readonly string[]): CommandEntry | undefined {
  const [first, second] = words.filter((word) => !word.startsWith("-"));
  const name = first === "help" ? second : first;
  return COMMANDS.find((entry) => entry.name === name);
}

/** Enough of a command for the list of all and for "Did you mean". */
function listed({ name, description }: CommandEntry): Command {
  return new Command(name).description(description);
}

function termOf(command: Command): string {
  const usage = COMMANDS.find(({ name }) => name === command.name())?.usage ?? command.usage();
  return `${command.name()} ${usage}`.trimEnd();
}

/** Errors of usage are thrown, not exited on, so that they end with one code whatever the command. */
function applyToAll(command: Command, words: string): void {
  command.exitOverride();
  command.configureOutput({
    writeErr: (text) => print(redacted(text).trimEnd().split("\n"), process.stderr),
  });
  command.showHelpAfterError(`(see "${words} --help")`);
  for (const child of command.commands) applyToAll(child, `${words} ${child.name()}`);
}
