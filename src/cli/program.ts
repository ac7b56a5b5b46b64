// Builds the `tepui` command, runs it, and maps errors to exit codes.
import { Command, CommanderError } from "commander";
import { EXIT, exitCodeOf } from "../host/exit-codes.ts";
import { errorLines } from "../host/format/multi-error.ts";
import { packageVersion } from "../host/version.ts";
import { examplesFor, formatExamples } from "./commands/examples.ts";
import { COMMAND_GROUPS, COMMANDS, type CommandEntry } from "./commands/registry.ts";
import { redact } from "./output/redact.ts";
import { print, printNotice } from "./output/terminal.ts";

const DESCRIPTION =
  "Tepui is a cluster manager. It pools the resources of many machines and offers them to frameworks through the v1 HTTP " +
  'APIs of Apache Mesos. To get started, run "tepui up".\n\n' +
  "Settings can also come from environment variables (TEPUI_DATA_DIR for --data-dir) or from a JSON file " +
  "(--config FILE or TEPUI_CONFIG).";

const LIST_NAMES = ["ls", "list"];

/** @param toLoad the other commands are placeholders, which suffice for the help and for "Did you mean" */
export async function createProgram(toLoad: readonly CommandEntry[]): Promise<Command> {
  const program = new Command("tepui")
    .description(DESCRIPTION)
    .version(packageVersion(), "-V, --version", "print the version")
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText("after", '\nRun "tepui <command> --help" for the options and examples of a command.');
  if (toLoad.some(({ isPrefix }) => isPrefix)) program.enablePositionalOptions();
  for (const { title, commands } of COMMAND_GROUPS) {
    for (const entry of commands) {
      const command = toLoad.includes(entry) ? await entry.load() : new Command(entry.name);
      program.addCommand(command.summary(entry.summary).helpGroup(`${title}:`));
    }
  }
  program
    .commandsGroup(`${COMMAND_GROUPS.at(-1)?.title}:`)
    .helpCommand("help [command]", "show help for a command");
  configure(program, "tepui");
  return program;
}

/** @param args the arguments after `tepui` */
export async function runProgram(args: readonly string[]): Promise<void> {
  const at = commandIndex(args);
  const entry = COMMANDS.find(({ name, formerName = name }) => args[at] === name || args[at] === formerName);
  const program = await createProgram(entry === undefined ? [] : [entry]);
  try {
    const resolved = entry === undefined ? args : resolveListAlias(program, args.with(at, entry.name));
    await program.parseAsync(resolved, { from: "user" });
  } catch (error) {
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.done : EXIT.usage;
    else {
      for (const line of errorLines(error)) printNotice(redact(line));
      // Exit explicitly: the IPC channel to the parent process would keep this process alive.
      process.exit(exitCodeOf(error));
    }
  }
}

/** Accepts `ls` for a `list` subcommand and vice versa. Commander's own aliases would appear in the help. */
export function resolveListAlias(program: Command, args: readonly string[]): readonly string[] {
  const at = commandIndex(args);
  if (!LIST_NAMES.includes(args[at + 1] ?? "")) return args;
  const parent = program.commands.find((command) => command.name() === args[at]);
  const listing = parent?.commands.find((command) => LIST_NAMES.includes(command.name()));
  return listing === undefined ? args : args.with(at + 1, listing.name());
}

/** The position of the command name: the first argument that is not a flag, or the one after `help`. */
function commandIndex(args: readonly string[]): number {
  const [first = -1, second = -1] = [...args.keys()].filter((i) => !args[i]?.startsWith("-"));
  return args[first] === "help" ? second : first;
}

/** Adds the examples, and makes usage errors throw so that all commands exit with the same code. */
function configure(command: Command, path: string): void {
  command.exitOverride();
  command.configureOutput({
    writeErr: (text) => print(redact(text).trimEnd().split("\n"), process.stderr),
  });
  command.showHelpAfterError(`(see "${path} --help")`);
  if (command.parent !== null)
    command.addHelpText("after", () => `\nExamples:\n${formatExamples(examplesFor(command), "  ")}`);
  for (const child of command.commands) configure(child, `${path} ${child.name()}`);
}
