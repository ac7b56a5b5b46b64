// Computes shell completions: commands and flags from the command definitions, and names from the cluster.
import type { Command, Option } from "commander";
import { type Candidate, namesOf } from "./completion-names.ts";

/** An entry in the list of top-level commands. */
export interface Listed {
  readonly name: string;
  readonly formerName?: string;
  readonly summary: string;
  load(): Promise<Command>;
}

/** @param words the arguments after `tepui`; the last one is being completed and may be empty */
export async function candidatesFor(
  commands: readonly Listed[],
  words: readonly string[],
): Promise<readonly Candidate[]> {
  const begun = words.at(-1) ?? "";
  const found = await allAfter(commands, words.slice(0, -1), begun);
  return found.filter(({ word }) => word.startsWith(begun));
}

async function allAfter(
  commands: readonly Listed[],
  before: readonly string[],
  begun: string,
): Promise<readonly Candidate[]> {
  const name = before.find((word) => !word.startsWith("-"));
  if (name === undefined || (name === "help" && before.length === 1))
    return [...commands.map((each) => ({ word: each.name, text: each.summary })), HELP];
  const entry = commands.find((each) => each.name === name || each.formerName === name);
  if (entry === undefined || before.includes("--")) return [];
  const { command, rest } = within(await entry.load(), before.slice(before.indexOf(name) + 1));
  const options = command.options.filter(({ hidden }) => !hidden);
  const asked = options.find((option) => isCalled(option, rest.at(-1)) && !option.isBoolean());
  if (asked !== undefined) return await valuesOf(asked, before);
  if (begun.startsWith("-")) return [...options.map(flagOf), HELP_FLAG];
  if (command.commands.length > 0)
    return command.commands.map((child) => ({ word: child.name(), text: firstLine(child.description()) }));
  return await argumentsOf(command, positionIn(rest, options), before);
}

const HELP = { word: "help", text: "show help for a command" };
const HELP_FLAG = { word: "--help", text: "show help" };

/** Returns the subcommand that the arguments select, and the remaining arguments. */
function within(
  command: Command,
  words: readonly string[],
): { readonly command: Command; readonly rest: readonly string[] } {
  const at = words.findIndex((word) => !word.startsWith("-"));
  const child = command.commands.find((each) => [each.name(), ...each.aliases()].includes(words[at] ?? ""));
  return child === undefined ? { command, rest: words } : within(child, words.slice(at + 1));
}

function isCalled({ short, long }: Option, word: string | undefined): boolean {
  return word !== undefined && (word === short || word === long);
}

function flagOf(option: Option): Candidate {
  return { word: option.long ?? option.short ?? "", text: firstLine(option.description) };
}

function firstLine(text: string): string {
  return text.split("\n")[0] ?? "";
}

async function valuesOf(option: Option, before: readonly string[]): Promise<readonly Candidate[]> {
  if (option.argChoices !== undefined) return option.argChoices.map((word) => ({ word, text: "" }));
  return await namesOf(/[<[]([^\]>]+)/.exec(option.flags)?.[1] ?? "", before);
}

/** Counts the positional arguments. */
function positionIn(rest: readonly string[], options: readonly Option[]): number {
  const takesNext = (word: string): boolean =>
    !word.includes("=") && options.some((option) => isCalled(option, word) && !option.isBoolean());
  return rest.filter((word, i) => !word.startsWith("-") && !takesNext(rest[i - 1] ?? "")).length;
}

async function argumentsOf(
  command: Command,
  position: number,
  before: readonly string[],
): Promise<readonly Candidate[]> {
  const known = command.registeredArguments;
  const last = known.at(-1);
  const argument = known[position] ?? (last?.variadic === true ? last : undefined);
  if (argument === undefined) return [];
  if (argument.argChoices !== undefined) return argument.argChoices.map((word) => ({ word, text: "" }));
  return await namesOf(kindOf(argument.name(), command), before);
}

/**
 * A `<name>` argument names an object of the parent command, such as a service. Only `logs` accepts terminated tasks.
 */
function kindOf(argument: string, command: Command): string {
  if (argument === "name") return command.parent?.name() ?? "";
  return argument === "task" && command.name() !== "logs" ? "running-task" : argument;
}
