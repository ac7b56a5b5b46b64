// Computes shell completions: commands and flags from the command definitions, and names from the cluster.

import type { Command, Option } from "commander";
import { resolveCommand, withSynonyms } from "../synonyms.ts";
import { type Candidate, fetchNames } from "./cluster-names.ts";

/** An entry in the list of top-level commands. */
export interface ListedCommand {
  readonly name: string;
  readonly summary: string;
  load(): Promise<Command>;
}

/** @param words the arguments after `tepui`; the last one is being completed and may be empty */
export async function findCandidates(
  commands: readonly ListedCommand[],
  args: readonly string[],
): Promise<readonly Candidate[]> {
  const prefix = args.at(-1) ?? "";
  const found = await allCandidates(commands, args.slice(0, -1), prefix);
  return found.filter(({ word }) => word.startsWith(prefix));
}

async function allCandidates(
  commands: readonly ListedCommand[],
  before: readonly string[],
  prefix: string,
): Promise<readonly Candidate[]> {
  const name = before.find((word) => !word.startsWith("-"));
  if (name === undefined || (name === "help" && before.length === 1))
    return [...commands.map((each) => ({ word: each.name, description: each.summary })), HELP];
  const [resolved] = resolveCommand([...before.slice(before.indexOf(name)), prefix]);
  const entry = commands.find((each) => each.name === resolved);
  if (entry === undefined || before.includes("--")) return [];
  const { command, rest } = resolveSubcommand(
    withSynonyms(await entry.load()),
    before.slice(before.indexOf(name) + 1),
  );
  const options = command.options.filter(({ hidden }) => !hidden);
  const pendingOption = options.find((option) => matchesOption(option, rest.at(-1)) && !option.isBoolean());
  if (pendingOption !== undefined) return await optionValues(pendingOption, before);
  if (prefix.startsWith("-")) return [...options.map(toCandidate), HELP_FLAG];
  if (command.commands.length > 0)
    return command.commands.map((child) => ({
      word: child.name(),
      description: firstLine(child.description()),
    }));
  return await argumentValues(command, countPositionals(rest, options), before);
}

const HELP = { word: "help", description: "show help for a command" };
const HELP_FLAG = { word: "--help", description: "show help" };

/** Returns the subcommand that the arguments select, and the remaining arguments. */
function resolveSubcommand(
  command: Command,
  args: readonly string[],
): { readonly command: Command; readonly rest: readonly string[] } {
  const at = args.findIndex((word) => !word.startsWith("-"));
  const child = command.commands.find((each) => [each.name(), ...each.aliases()].includes(args[at] ?? ""));
  return child === undefined ? { command, rest: args } : resolveSubcommand(child, args.slice(at + 1));
}

function matchesOption({ short, long }: Option, word: string | undefined): boolean {
  return word !== undefined && (word === short || word === long);
}

function toCandidate(option: Option): Candidate {
  return { word: option.long ?? option.short ?? "", description: firstLine(option.description) };
}

function firstLine(text: string): string {
  return text.split("\n")[0] ?? "";
}

async function optionValues(option: Option, before: readonly string[]): Promise<readonly Candidate[]> {
  if (option.argChoices !== undefined) return option.argChoices.map((word) => ({ word, description: "" }));
  return await fetchNames(/[<[]([^\]>]+)/.exec(option.flags)?.[1] ?? "", before);
}

/** Counts the positional arguments. */
function countPositionals(rest: readonly string[], options: readonly Option[]): number {
  const takesNext = (word: string): boolean =>
    !word.includes("=") && options.some((option) => matchesOption(option, word) && !option.isBoolean());
  return rest.filter((word, i) => !word.startsWith("-") && !takesNext(rest[i - 1] ?? "")).length;
}

async function argumentValues(
  command: Command,
  position: number,
  before: readonly string[],
): Promise<readonly Candidate[]> {
  const declared = command.registeredArguments;
  const last = declared.at(-1);
  const argument = declared[position] ?? (last?.variadic === true ? last : undefined);
  if (argument === undefined) return [];
  if (argument.argChoices !== undefined)
    return argument.argChoices.map((word) => ({ word, description: "" }));
  return await fetchNames(argumentKind(argument.name(), command), before);
}

/**
 * A `<name>` argument names an object of the parent command, such as a service. Only `logs` accepts terminated tasks.
 */
function argumentKind(argument: string, command: Command): string {
  if (argument === "name") return command.parent?.name() ?? "";
  return argument === "task" && command.name() !== "logs" ? "running-task" : argument;
}
