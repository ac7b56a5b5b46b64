// Parses setting values from flags, environment variables and settings files. Tolerates surrounding whitespace, any
// letter case, and the common spellings of true and false.
import { InvalidArgumentError, Option } from "commander";
import { environmentVariable } from "./setting-variables.ts";

export interface Setting {
  /** `--data-dir <path>`, or `--once` for a boolean flag. */
  readonly flags: string;
  readonly description: string;
  /** Overrides the environment variable, if another command's setting already uses the default name. */
  readonly variable?: string;
  readonly default?: string | number | boolean | readonly string[];
  /** Describes the default in the help, in place of its value. */
  readonly defaultText?: string;
  readonly choices?: readonly string[];
  /** For a list, called for each element. */
  readonly parse?: (text: string, previous: unknown) => unknown;
  /** Makes the setting a list: the flag can be repeated, or its value split at this separator. */
  readonly separator?: "," | ";";
  /**
   * The value is one string whose parts are joined by this character. A settings file may give the parts as a JSON
   * array.
   */
  readonly joiner?: "," | ";" | "|";
  /**
   * The value may be read from a file, as with Mesos' flags: `file:///path`, or a path that starts with a slash or a
   * dot. The file contains lines or JSON. With "json", any value that is not JSON is a path.
   */
  readonly file?: "lines" | "json";
  /** The value may be a JSON object in a settings file. */
  readonly isJson?: true;
  /** The value is the masters of the target cluster, which selects the saved login. */
  readonly isTargetCluster?: true;
  /** The value is a list of addresses, which keep an `https://` until the saved login shows that TLS is set up. */
  readonly allowsHttps?: true;
}

export class SettingOption extends Option {
  readonly setting: Setting;

  constructor(setting: Setting) {
    super(setting.flags, helpText(setting));
    this.setting = setting;
  }
}

/** Creates the option with its parser. Settings that may be read from a file are parsed later, in file-values.ts. */
export function toOption(setting: Setting): Option {
  const option = new SettingOption(setting);
  option.env(setting.variable ?? environmentVariable(setting.flags, longName(setting)));
  if (setting.default !== undefined) option.default(setting.default, setting.defaultText);
  if (setting.choices !== undefined) option.choices(setting.choices);
  const parser = createParser(setting);
  return parser === undefined ? option : option.argParser(parser);
}

/** A switch that is on by default gets a second flag, which turns it off. */
export function toNegatedOption(setting: Setting): Option | undefined {
  if (setting.default !== true) return undefined;
  return new Option(`--no-${longName(setting)}`, `turn --${longName(setting)} off`);
}

/** Commander's help omits the default's description if there is no default value. */
function helpText({ description, default: value, defaultText }: Setting): string {
  return value !== undefined || defaultText === undefined
    ? description
    : `${description} (default: ${defaultText})`;
}

export function longName({ flags }: Setting): string {
  return /--([\w-]+)/.exec(flags)?.[1] ?? flags;
}

function createParser(setting: Setting): Setting["parse"] {
  const { choices, separator } = setting;
  if (choices !== undefined) return (text) => parseChoice(choices, text);
  if (separator !== undefined)
    return (text, previous) => [...previousParts(setting, previous), ...splitParts(setting, text)];
  if (setting.file !== undefined) return undefined;
  return setting.parse ?? (/[<[]/.test(setting.flags) ? rejectTrailingNewline : undefined);
}

/** Rejects a trailing line break, which would otherwise end up in a directory name, for example. */
function rejectTrailingNewline(text: string): string {
  if (!/[\r\n]$/.test(text)) return text;
  throw new InvalidArgumentError(
    "It ends with a line break. Check whether it comes from a file with Windows line endings.",
  );
}

/** The first explicit element replaces the default list. */
function previousParts(setting: Setting, previous: unknown): readonly unknown[] {
  return previous === setting.default || !Array.isArray(previous) ? [] : previous;
}

function splitParts({ separator = ",", parse, file, ...setting }: Setting, text: string): readonly unknown[] {
  const parts = text
    .split(separator)
    .map((part) => part.trim())
    .filter((part) => part !== "");
  if (parts.length === 0 && setting.default !== undefined)
    throw new InvalidArgumentError("It must not be empty.");
  return parse === undefined || file !== undefined ? parts : parts.map((part) => parse(part, undefined));
}

function parseChoice(choices: readonly string[], text: string): string {
  const normalized = text.trim().toLowerCase();
  const isBooleanChoice = choices.includes("true") && choices.includes("false");
  const choice = isBooleanChoice ? String(parseBoolean(text)) : choices.find((each) => each === normalized);
  if (choice !== undefined) return choice;
  throw new InvalidArgumentError(`Allowed choices are ${choices.join(", ")}.`);
}

const TRUE_VALUES: ReadonlySet<string> = new Set(["1", "true", "yes", "y", "on"]);
const FALSE_VALUES: ReadonlySet<string> = new Set(["", "0", "false", "no", "n", "off"]);

/** @throws InvalidArgumentError */
export function parseBoolean(text: string): boolean {
  const normalized = text.trim().toLowerCase();
  if (TRUE_VALUES.has(normalized)) return true;
  if (FALSE_VALUES.has(normalized)) return false;
  throw new InvalidArgumentError("It must be true or false.");
}

/** Validates a setting that stays a string. @throws the error of `read` */
export function validated(text: string, read: (text: string) => unknown): string {
  read(text);
  return text;
}

/** Creates a parser for a flag that can be repeated, and whose value may contain any separator. */
export function repeatable<Value>(parse: (text: string) => Value) {
  return (text: string, previous: unknown): readonly Value[] => [
    ...(Array.isArray(previous) ? previous : []),
    parse(text),
  ];
}

/** Creates a parser for an integer in an inclusive range. */
export function wholeNumber(low: number, high: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\s*-?\d+\s*$/.test(text) && value >= low && value <= high) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${low} to ${high}.`);
  };
}

/** Parses a number greater than 0 with at most three decimals, the precision of Mesos' scalar resources. */
export function positiveNumber(text: string): number {
  const value = Number(text);
  if (/^\s*\d+(\.\d{1,3})?\s*$/.test(text) && value > 0) return value;
  throw new InvalidArgumentError("It must be a number greater than 0 with at most three decimals.");
}
