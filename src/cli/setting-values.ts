// From what stands in a flag, the environment or a settings file to the value of a setting: blanks around it, capitals and
// the several words for yes and no make no difference.
import { InvalidArgumentError, Option } from "commander";
import { variableOf } from "./setting-variables.ts";

export interface Setting {
  /** `--data-dir <path>`, or `--once` for a switch. */
  readonly flags: string;
  readonly description: string;
  /** The long name in earlier releases. It still works as a flag, a variable and a key in a settings file. */
  readonly formerName?: string;
  /** Its environment variable, where another command's setting has the usual one. */
  readonly variable?: string;
  readonly default?: string | number | boolean | readonly string[];
  /** What the default is called in the help where its value says too little. */
  readonly defaultText?: string;
  readonly choices?: readonly string[];
  /** Of a list: for each part. */
  readonly parse?: (text: string, before: unknown) => unknown;
  /** A list: given several times, or once with this between its parts. */
  readonly separator?: "," | ";";
  /** One text with this between its parts; a settings file may have them as a JSON list. */
  readonly joint?: "," | ";" | "|";
  /**
   * The value may stand in a file, as with Mesos' flags: `file:///path`, or a path that begins with a slash or a dot; in
   * lines or as JSON. "json": there is no other form, so that whatever is no JSON is a path.
   */
  readonly file?: "lines" | "json";
  /** The value may be an object where it stands in a settings file. */
  readonly isJson?: true;
  /** It says which cluster is called: as whom, a login tells (logins.ts). */
  readonly isCalled?: true;
}

/** With what turns its text into its value, but for one that may stand in a file: see values-in-files.ts. */
export function optionOf(setting: Setting): Option {
  const option = new Option(setting.flags, describedIn(setting));
  option.env(setting.variable ?? variableOf(setting.flags, longName(setting), process.env));
  if (setting.default !== undefined) option.default(setting.default, setting.defaultText);
  if (setting.choices !== undefined) option.choices(setting.choices);
  const parser = parserOf(setting);
  return parser === undefined ? option : option.argParser(parser);
}

/** The hidden option for a setting's former name. It has no default, so that its use can be detected. */
export function formerOptionOf(setting: Setting): Option | undefined {
  const { formerName, default: _, ...rest } = setting;
  if (formerName === undefined) return undefined;
  return optionOf({
    ...rest,
    flags: `--${formerName}${setting.flags.replace(/^.*--[\w-]+/, "")}`,
  }).hideHelp();
}

/** Where a default is no value, commander's help leaves out what it is called. */
function describedIn({ description, default: value, defaultText }: Setting): string {
  return value !== undefined || defaultText === undefined
    ? description
    : `${description} (default: ${defaultText})`;
}

export function longName({ flags }: Setting): string {
  return /--([\w-]+)/.exec(flags)?.[1] ?? flags;
}

function parserOf(setting: Setting): Setting["parse"] {
  const { choices, separator } = setting;
  if (choices !== undefined) return (text) => choiceOf(choices, text);
  if (separator !== undefined)
    return (text, before) => [...partsBefore(setting, before), ...partsOf(setting, text)];
  if (setting.file !== undefined) return undefined;
  return setting.parse ?? (/[<[]/.test(setting.flags) ? wholeLine : undefined);
}

/** A folder whose name ends with a carriage return is nobody's wish. */
function wholeLine(text: string): string {
  if (!/[\r\n]$/.test(text)) return text;
  throw new InvalidArgumentError("It ends with a line break: has its file the line ends of Windows?");
}

/** The default goes once a part is given. */
function partsBefore(setting: Setting, before: unknown): readonly unknown[] {
  return before === setting.default || !Array.isArray(before) ? [] : before;
}

function partsOf({ separator = ",", parse, file, ...setting }: Setting, text: string): readonly unknown[] {
  const parts = text
    .split(separator)
    .map((part) => part.trim())
    .filter((part) => part !== "");
  if (parts.length === 0 && setting.default !== undefined)
    throw new InvalidArgumentError("It names nothing.");
  return parse === undefined || file !== undefined ? parts : parts.map((part) => parse(part, undefined));
}

function choiceOf(choices: readonly string[], text: string): string {
  const word = text.trim().toLowerCase();
  const isYesOrNo = choices.includes("true") && choices.includes("false");
  const choice = isYesOrNo ? String(switchOf(text)) : choices.find((each) => each === word);
  if (choice !== undefined) return choice;
  throw new InvalidArgumentError(`Allowed choices are ${choices.join(", ")}.`);
}

const YES_WORDS: ReadonlySet<string> = new Set(["1", "true", "yes", "y", "on"]);
const NO_WORDS: ReadonlySet<string> = new Set(["", "0", "false", "no", "n", "off"]);

/** @throws InvalidArgumentError */
export function switchOf(text: string): boolean {
  const word = text.trim().toLowerCase();
  if (YES_WORDS.has(word)) return true;
  if (NO_WORDS.has(word)) return false;
  throw new InvalidArgumentError("It must be true or false.");
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** For settings that stay texts. @throws as `read` does if the text is none */
export function checked(text: string, read: (text: string) => unknown): string {
  read(text);
  return text;
}

/** A whole number within bounds. */
export function wholeNumber(low: number, high: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\s*-?\d+\s*$/.test(text) && value >= low && value <= high) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${low} to ${high}.`);
  };
}

/** A number greater than 0, with at most three decimals: Mesos' resources know no more. */
export function positiveNumber(text: string): number {
  const value = Number(text);
  if (/^\s*\d+(\.\d{1,3})?\s*$/.test(text) && value > 0) return value;
  throw new InvalidArgumentError("It must be a number greater than 0 with at most three decimals.");
}
