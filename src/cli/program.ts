// Builds the `tepui` command, runs it, and maps errors to exit codes.

import { Command, CommanderError, Help } from "commander";
import { EXIT, exitCodeOf } from "../host/exit-codes.ts";
import { errorLines } from "../host/format/multi-error.ts";
import { packageVersion } from "../host/version.ts";
import { commandPath, examplesFor, formatExamples } from "./commands/examples.ts";
import { COMMAND_GROUPS, COMMANDS, type CommandEntry } from "./commands/registry.ts";
import { DAEMON_GROUPS, groupHint, removalHint, resolveCommand, withSynonyms } from "./commands/synonyms.ts";
import { redact } from "./output/redact.ts";
import { print, printNotice } from "./output/terminal.ts";

const DESCRIPTION =
  "Tepui is a cluster manager. It pools the resources of many machines and offers them to frameworks through the v1 HTTP " +
  'APIs of Apache Mesos. To get started, run "tepui up".\n\n' +
  "Settings can also come from environment variables (TEPUI_DATA_DIR for --data-dir) or from a JSON file " +
  "(--config FILE or TEPUI_CONFIG).";

/** What a developer needs first. `tepui --help` lists only these. */
const COMMON_COMMANDS = "up login apply app service job run secret ps logs exec why".split(" ");

/** Commander would print only the first synonym, as in `show|inspect`. */
const HELP_WITHOUT_SYNONYMS: Partial<Help> = {
  commandUsage: (command) => new Help().commandUsage(command).replace(`|${command.alias()}`, ""),
  subcommandTerm: (command) => new Help().subcommandTerm(command).replace(`|${command.alias()}`, ""),
};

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
      const command = toLoad.includes(entry) ? withSynonyms(await entry.load()) : new Command(entry.name);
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
  try {
    const { program, resolved } = await loadProgram(args);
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

/** Loads only the command that the arguments name. @throws CommanderError */
export async function loadProgram(args: readonly string[]) {
  const at = commandIndex(args);
  const resolved = at < 0 ? args : [...args.slice(0, at), ...resolveCommand(args.slice(at))];
  const program = await createProgram(COMMANDS.filter(({ name }) => name === resolved[at]));
  if (at < 0 && !args.includes("--all")) listCommonCommands(program);
  const command = program.commands.find((each) => each.name() === resolved[at]);
  const hint =
    command === undefined ? groupHint(resolved[at]) : removalHint(command.name(), resolved[at + 1]);
  if (hint !== undefined) (command ?? program).error(`error: ${hint}`);
  return { program, resolved };
}

/** Only for a command line without a command: "Did you mean" suggests just the commands that the help lists. */
function listCommonCommands(program: Command): void {
  const common = COMMON_COMMANDS.flatMap((name) => program.commands.filter((each) => each.name() === name));
  for (const command of common) command.helpGroup("Common commands:");
  program
    .configureHelp({ ...program.configureHelp(), visibleCommands: () => common })
    .addHelpText("after", 'Run "tepui help --all" for all commands, including those for operators.');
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
    command.configureHelp(HELP_WITHOUT_SYNONYMS).addHelpText("after", () => helpFooter(command));
  for (const child of command.commands) configure(child, `${path} ${child.name()}`);
}

function helpFooter(command: Command): string {
  const group = DAEMON_GROUPS.get(commandPath(command));
  return [
    ...(command.aliases().length === 0 ? [] : [`\nSynonyms: ${command.aliases().join(", ")}`]),
    ...(group === undefined ? [] : [`\nFor subcommands such as ls, see "tepui ${group} --help".`]),
    `\nExamples:\n${formatExamples(examplesFor(command), "  ")}`,
  ].join("\n");
}
