// Renders the CLI reference as Markdown from the command definitions.
import type { Argument, Command, Option } from "commander";
import { commandPath, examplesFor, formatExamples } from "../../src/cli/commands/examples.ts";
import { COMMANDS } from "../../src/cli/commands/registry.ts";
import { createProgram } from "../../src/cli/program.ts";
import { code, fenced, fileName, item, list, type Pages, page, row, table } from "./markdown.ts";

/** An option that is identical in at least this many commands is described on the overview page. */
const SHARED_MIN = 5;
const SHARED_LINK = "[Shared options](../cli.md#shared-options)";

const CONVENTIONS = `A command takes its arguments in the listed order. \`<name>\` is required, \`[name]\` is optional, and dots mean
that the argument can be repeated. The options that are listed for a group apply to all its subcommands.

An option's environment variable is \`TEPUI_\` and its name in capitals, with \`_\` for \`-\`, unless its description
names another, or its command lists it under "No variables". A group's name can be singular or plural, and the subcommands \`ls\`, \`show\` and \`rm\` have
[synonyms](../guides/using-the-cli.md#list-show-and-remove).`;

/** The synonyms that `CONVENTIONS` covers. */
const USUAL_SYNONYMS = "ls list show inspect describe get info status rm remove delete".split(" ");

/** Maps the description of each option to the only place that has it: a command or a group, or else the overview. */
type Places = ReadonlyMap<string, Command | undefined>;

/** These pages divide the large groups of `tepui help --all`. Every other command is on the page of its group. */
const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  Services: ["apply", "app", "service", "rebalance"],
  Jobs: ["job"],
  Docker: ["docker"],
  Kubernetes: ["kubernetes"],
  Networking: ["network", "dns"],
  Volumes: ["volume"],
  "Images and layers": ["image", "layer"],
  "Secrets and stores": ["secret", "store"],
  "Roles and quotas": ["roles", "quota", "usage", "weights"],
  "Backup and recovery": ["orphans"],
};

export async function cliReference(): Promise<Pages> {
  const program = await createProgram(COMMANDS);
  const shared = sharedOptions(program);
  const places = new Map<string, Command | undefined>(shared.map((text) => [text, undefined]));
  for (const command of descendants(program))
    for (const option of commonOptions(command)) places.getOrInsert(optionItem(option), command);
  const subjects = [...Map.groupBy(program.commands, subjectOf)].map(([title, commands]) => ({
    title,
    commands,
    path: `cli/${fileName(title)}`,
  }));
  const overview = page([
    "# CLI reference",
    escapeText(program.description()),
    CONVENTIONS,
    table(
      ["Subject", "Commands"],
      subjects.map(({ title, commands, path }) => row([`[${title}](${path})`, links(commands, path)])),
    ),
    "## Shared options",
    "Each command, or its group, lists which of these options it accepts.",
    list(shared),
  ]);
  const pages = subjects.map(({ title, commands, path }) => [path, subjectPage(title, commands, places)]);
  return { "cli.md": overview, ...Object.fromEntries(pages) };
}

function subjectOf(command: Command): string {
  if (command.parent?.parent) return subjectOf(command.parent);
  const subject = Object.keys(SUBJECTS).find((title) => SUBJECTS[title]?.includes(command.name()));
  return subject ?? command.helpGroup().replace(/:$/, "");
}

function subjectPage(title: string, commands: readonly Command[], places: Places): string {
  const groups = commands.filter((command) => command.commands.length > 0);
  return page([
    `# CLI: ${title}`,
    "The [CLI reference](../cli.md) explains the notation and the environment variables.",
    list(groups.map((group) => `${links([group])}: ${links(group.commands)}`)),
    ...commands.flatMap((command) => commandSection(command, places, "##")),
  ]);
}

function leaves(command: Command): readonly Command[] {
  return command.commands.length === 0 ? [command] : command.commands.flatMap(leaves);
}

/** A group comes before its subcommands. */
function descendants(command: Command): readonly Command[] {
  return command.commands.flatMap((child) => [child, ...descendants(child)]);
}

/** The options of a command, or those that all subcommands of a group have. */
function commonOptions(command: Command): readonly Option[] {
  const [first = [], ...others] = leaves(command).map(visibleOptions);
  return first.filter((option) => others.every((each) => each.map(optionItem).includes(optionItem(option))));
}

/** Only the most common variant of a flag is shared, so that a reference to the flag is unambiguous. */
function sharedOptions(program: Command): readonly string[] {
  const byFlag = Map.groupBy(leaves(program).flatMap(visibleOptions), ({ long }) => long);
  return [...byFlag.values()].flatMap((options) => {
    const [commonest = []] = [...Map.groupBy(options, optionItem).values()].sort(
      (a, b) => b.length - a.length,
    );
    return commonest.length >= SHARED_MIN ? commonest.slice(0, 1).map(optionItem) : [];
  });
}

/** @param stated the arguments and options that the command's group has already described */
function commandSection(
  command: Command,
  places: Places,
  heading: string,
  stated: readonly string[] = [],
): string[] {
  const path = commandPath(command);
  const synonyms = command.aliases().filter((alias) => !isUsualSynonym(command, alias));
  const intro = [
    `${heading} tepui ${path}`,
    sentence(command.description()),
    synonyms.length === 0 ? "" : `Synonyms: ${synonyms.map(code).join(", ")}.`,
  ];
  if (command.commands.length > 0)
    return [...intro, ...subcommandSections(command, places, `${heading}#`, stated)];
  const options = visibleOptions(command).filter((option) => !stated.includes(optionItem(option)));
  const flagsOnly = visibleOptions(command).filter(({ envVar }) => envVar === undefined);
  const byPlace = Map.groupBy(options, (option) => places.get(optionItem(option)));
  const ownArguments = command.registeredArguments.filter(
    (each) => !stated.includes(groupArgumentItem(each)),
  );
  return [
    ...intro,
    usageOf(command, ownArguments),
    list([...ownArguments.map(argumentItem), ...(byPlace.get(command) ?? []).map(optionItem)]),
    ...[...byPlace].map(([place, each]) => (place === command ? "" : optionsElsewhere(place, each))),
    flagsOnly.length === 0 ? "" : `No variables: ${flagsOf(flagsOnly)}.`,
    fenced("text", helpNotes(command)),
    fenced("sh", examplesOf(command)),
  ];
}

/** The usual synopsis only repeats the heading and the list of arguments. */
function usageOf(command: Command, listed: readonly Argument[]): string {
  const terms = command.registeredArguments.map(argumentTerm);
  if (command.usage() !== ["[options]", ...terms].join(" "))
    return fenced("text", `tepui ${commandPath(command)} ${command.usage()}`);
  return listed.length === terms.length ? "" : `Arguments: ${code(terms.join(" "))}.`;
}

/** Starts with the arguments that mean the same in several subcommands, and the options that all of them have. */
function subcommandSections(
  group: Command,
  places: Places,
  heading: string,
  stated: readonly string[],
): string[] {
  const all = leaves(group);
  const byName = Map.groupBy(
    all.flatMap((each) => each.registeredArguments),
    (argument) => argument.name(),
  );
  const repeated = [...byName.values()]
    .map((same) => same.map(groupArgumentItem))
    .flatMap((texts) => (texts.length > 1 && new Set(texts).size === 1 ? texts.slice(0, 1) : []))
    .filter((text) => !stated.includes(text));
  const common = commonOptions(group).filter((option) => !stated.includes(optionItem(option)));
  const byPlace = Map.groupBy(common, (option) => places.get(optionItem(option)));
  const nowStated = [...stated, ...repeated, ...common.map(optionItem)];
  return [
    list([...repeated, ...(byPlace.get(group) ?? []).map(optionItem)]),
    ...[...byPlace].map(([place, each]) => (place === group ? "" : optionsElsewhere(place, each))),
    ...group.commands.flatMap((child) => commandSection(child, places, heading, nowStated)),
  ];
}

/** The comment of a command's only example repeats its description. */
function examplesOf(command: Command): string {
  const all = examplesFor(command);
  const shown = all.filter(([, line]) => !repeatsUsage(command, line));
  return all.length > 1 ? formatExamples(shown) : (shown[0]?.[1] ?? "");
}

/** An example with only one name and options without a value shows nothing that the lists above it do not. */
function repeatsUsage(command: Command, line: string): boolean {
  const switches = command.options.filter(({ required, optional }) => !required && !optional);
  const flags = switches.flatMap(({ short, long }) => [short, long]);
  const rest = line.replace(`tepui ${commandPath(command)}`, "").split(" ");
  return /^[\w/-]*$/.test(rest.filter((word) => word !== "" && !flags.includes(word)).join(" "));
}

function isUsualSynonym(command: Command, alias: string): boolean {
  const name = command.name();
  return (
    (USUAL_SYNONYMS.includes(name) && USUAL_SYNONYMS.includes(alias)) ||
    [`${name}s`, name.slice(0, -1)].includes(alias)
  );
}

function optionsElsewhere(place: Command | undefined, options: readonly Option[]): string {
  const link =
    place && `As for [\`tepui ${commandPath(place)}\`](${fileName(subjectOf(place))}#${anchor(place)})`;
  return `${link ?? SHARED_LINK}: ${flagsOf(options)}.`;
}

function flagsOf(options: readonly Option[]): string {
  return options.map(({ long = "" }) => code(long)).join(", ");
}

/** The text that `--help` prints between the options and the synonyms or examples. */
function helpNotes(command: Command): string {
  const parts: string[] = [];
  command.configureOutput({ writeOut: (text) => void parts.push(text) }).outputHelp();
  const notes = parts.join("").slice(command.helpInformation().length);
  return notes
    .slice(0, notes.lastIndexOf("\nExamples:"))
    .replace(/^Synonyms: .*/m, "")
    .trim();
}

function visibleOptions(command: Command): readonly Option[] {
  return command.options.filter(({ hidden }) => !hidden);
}

function argumentTerm(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? "..." : ""}`;
  return argument.required ? `<${name}>` : `[${name}]`;
}

function argumentItem(argument: Argument): string {
  return item(code(argumentTerm(argument)), sentence(argument.description) + choices(argument));
}

/** Omits the brackets, because subcommands differ in whether they require or repeat the argument. */
function groupArgumentItem(argument: Argument): string {
  return argumentItem(argument).replace(argumentTerm(argument), argument.name());
}

function optionItem(option: Option): string {
  // A default that is not a value is part of the description.
  const [, description = option.description, inlineDefault] =
    /^(.*) \(default: (.*)\)$/s.exec(option.description) ?? [];
  const defaultText = option.defaultValueDescription ?? inlineDefault;
  const defaultValue = option.defaultValue === undefined ? "" : code(String(option.defaultValue));
  const shown = defaultText === undefined ? defaultValue : escapeText(defaultText);
  const details = `${choices(option)}${shown === "" ? "" : ` Default: ${shown}.`}${variable(option)}`;
  return item(code(option.flags), sentence(description) + details);
}

function variable({ long = "", envVar }: Option): string {
  const usual = `TEPUI_${long.slice(2).toUpperCase().replaceAll("-", "_")}`;
  return envVar === undefined || envVar === usual ? "" : ` Variable: ${code(envVar)}.`;
}

function choices({ argChoices }: Argument | Option): string {
  return argChoices === undefined ? "" : ` One of ${argChoices.map(code).join(", ")}.`;
}

/** Capitalizes the first word only if it is an ordinary word, not a value such as `json:` or `host:port`. */
function sentence(text: string): string {
  const capitalized = text.replace(/^[a-z](?=[a-z-]*(,? |$))/, (letter) => letter.toUpperCase());
  return `${escapeText(capitalized.replaceAll("\n", " ")).replace(/\.$/, "")}.`;
}

function escapeText(text: string): string {
  return text.replace(/[<*[\\]/g, "\\$&");
}

function links(commands: readonly Command[], path = ""): string {
  return commands.map((command) => `[${code(command.name())}](${path}#${anchor(command)})`).join(", ");
}

function anchor(command: Command): string {
  return `tepui-${commandPath(command).replaceAll(" ", "-")}`;
}
