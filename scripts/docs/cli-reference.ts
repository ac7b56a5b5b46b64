// Renders the CLI reference as Markdown from the command definitions.
import type { Argument, Command, Option } from "commander";
import { commandPath, examplesFor, formatExamples } from "../../src/cli/commands/examples.ts";
import { COMMANDS } from "../../src/cli/commands/registry.ts";
import { createProgram } from "../../src/cli/program.ts";
import { code, fenced, fileName, type Pages, page, row, table } from "./markdown.ts";

/** An option that is identical in at least this many commands is described only once. */
const SHARED_MIN = 5;
const OPTION_COLUMNS = ["Option", "Description", "Default", "Environment variable"];

/** These pages divide the large groups of `tepui --help`. Every other command is on the page of its group. */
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
  const shared = sharedOptionRows(program);
  const subjects = [...new Set(program.commands.map(subjectOf))].map((title) => ({
    title,
    commands: program.commands.filter((command) => subjectOf(command) === title),
    path: `cli/${fileName(title)}`,
  }));
  const overview = page([
    "# CLI reference",
    escapeText(program.description()),
    table(
      ["Subject", "Commands"],
      subjects.map(({ title, commands, path }) => row([`[${title}](${path})`, links(commands, path)])),
    ),
    "## Shared options",
    "Each command lists which of these options it accepts.",
    table(OPTION_COLUMNS, [...shared]),
  ]);
  const pages = subjects.map(({ title, commands, path }) => [path, subjectPage(title, commands, shared)]);
  return { "cli.md": overview, ...Object.fromEntries(pages) };
}

function subjectOf(command: Command): string {
  const subject = Object.keys(SUBJECTS).find((title) => SUBJECTS[title]?.includes(command.name()));
  return subject ?? command.helpGroup().replace(/:$/, "");
}

function subjectPage(title: string, commands: readonly Command[], shared: ReadonlySet<string>): string {
  return page([
    `# CLI: ${title}`,
    "This page is part of the [CLI reference](../cli.md).",
    commands
      .map((command) => `- ${[links([command]), links(command.commands)].filter(Boolean).join(": ")}`)
      .join("\n"),
    ...commands.flatMap((command) => commandSection(command, shared, "##")),
  ]);
}

/** Only the most common variant of a flag is shared, so that a reference to the flag is unambiguous. */
function sharedOptionRows(program: Command): ReadonlySet<string> {
  const options = (command: Command): Option[] => [
    ...visibleOptions(command),
    ...command.commands.flatMap(options),
  ];
  const all = options(program);
  const shared = new Set<string>();
  for (const flag of new Set(all.map(({ long }) => long))) {
    const rows = all.filter(({ long }) => long === flag).map(optionRow);
    const count = (text: string) => rows.filter((other) => other === text).length;
    const [commonest = ""] = rows.toSorted((a, b) => count(b) - count(a));
    if (count(commonest) >= SHARED_MIN) shared.add(commonest);
  }
  return shared;
}

function commandSection(command: Command, shared: ReadonlySet<string>, heading: string): string[] {
  const path = commandPath(command);
  const aliases = command.aliases();
  const intro = [
    `${heading} tepui ${path}`,
    sentence(command.description()),
    aliases.length === 0 ? "" : `Synonyms: ${aliases.map(code).join(", ")}.`,
  ];
  if (command.commands.length > 0)
    return [...intro, ...command.commands.flatMap((child) => commandSection(child, shared, `${heading}#`))];
  const options = visibleOptions(command);
  const sharedFlags = options
    .filter((option) => shared.has(optionRow(option)))
    .map(({ long = "" }) => code(long));
  return [
    ...intro,
    fenced("text", `tepui ${path} ${command.usage()}`),
    table(["Argument", "Description"], command.registeredArguments.map(argumentRow)),
    table(
      OPTION_COLUMNS,
      options.map(optionRow).filter((text) => !shared.has(text)),
    ),
    sharedFlags.length === 0 ? "" : `[Shared options](../cli.md#shared-options): ${sharedFlags.join(", ")}.`,
    fenced("text", helpNotes(command)),
    fenced("sh", formatExamples(examplesFor(command))),
  ];
}

/** The text that `--help` prints between the options and the examples. */
function helpNotes(command: Command): string {
  const parts: string[] = [];
  command.configureOutput({ writeOut: (text) => void parts.push(text) }).outputHelp();
  const help = parts.join("");
  return help.slice(command.helpInformation().length, help.lastIndexOf("\nExamples:")).trim();
}

function visibleOptions(command: Command): readonly Option[] {
  return command.options.filter(({ hidden }) => !hidden);
}

function argumentRow(argument: Argument): string {
  return row([code(argument.name()), sentence(argument.description) + choices(argument)]);
}

function optionRow(option: Option): string {
  // A default that is not a value is part of the description.
  const [, description = option.description, inlineDefault] =
    /^(.*) \(default: (.*)\)$/s.exec(option.description) ?? [];
  const defaultText = option.defaultValueDescription ?? inlineDefault;
  const defaultValue = option.defaultValue === undefined ? "" : code(String(option.defaultValue));
  return row([
    code(option.flags),
    sentence(description) + choices(option),
    defaultText === undefined ? defaultValue : escapeText(defaultText),
    code(option.envVar ?? ""),
  ]);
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
  return commands
    .map((command) => `[${code(command.name())}](${path}#tepui-${commandPath(command).replaceAll(" ", "-")})`)
    .join(", ");
}
