// Terminal output. Commands print everything through this module, line by line, so that names chosen by frameworks and
// tasks cannot inject control sequences or forge lines. Only task output bypasses it.
import { AsyncLocalStorage } from "node:async_hooks";
import type { Interface } from "node:readline";
import { stripVTControlCharacters } from "node:util";

/** An emoji, which may be a sequence joined by zero-width characters. */
const EMOJI = "\\p{ExtPict}[\\p{EMod}\\ufe0f]?(?:\\u200d\\p{ExtPict}[\\p{EMod}\\ufe0f]?)*";
/** Control, bidirectional and invisible characters. */
const UNSEEN = "[\\p{Cc}\\p{Cs}\\p{Zl}\\p{Zp}\\p{Bidi_Control}\\p{Default_Ignorable_Code_Point}]";
const EMOJI_OR_UNSEEN = new RegExp(`(${EMOJI})|${UNSEEN}`, "gu");
const PLAIN = /^[ -~]*$/;

/** Escapes line breaks and control and invisible characters, for example ESC as `\u001b`. */
export function visible(text: string): string {
  return PLAIN.test(text)
    ? text
    : text.replace(EMOJI_OR_UNSEEN, (found, emoji?: string) => emoji ?? codes(found));
}

/** Formats as JSON escape sequences. */
function codes(text: string): string {
  return text
    .split("")
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .join("");
}

/** A line with Tepui's own colors, whose text is already escaped. */
export class Painted {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Line = string | Painted;

/** Prints one or more lines, by default to standard output. */
export function print(lines: Line | readonly Line[], out: NodeJS.WritableStream = process.stdout): void {
  const all = typeof lines === "string" || lines instanceof Painted ? [lines] : lines;
  write(all.map((line) => `${line instanceof Painted ? line.text : visible(line)}\n`).join(""), out);
}

const gathering = new AsyncLocalStorage<string[]>();

/** Runs the action and returns its standard output instead of printing it. */
export async function gathered(action: () => Promise<void>): Promise<string> {
  const parts: string[] = [];
  await gathering.run(parts, action);
  return parts.join("");
}

function write(text: string, out: NodeJS.WritableStream): void {
  const parts = out === process.stdout ? gathering.getStore() : undefined;
  if (parts === undefined) out.write(text);
  else parts.push(text);
}

/** Prints a value as JSON, with control characters escaped. */
export function printJson(value: unknown, options: JsonOptions = {}): void {
  const { replacer, indent = 2 } = options;
  write(`${inJson(JSON.stringify(value, replacer, indent))}\n`, process.stdout);
}

export interface JsonOptions {
  readonly replacer?: (this: unknown, key: string, value: unknown) => unknown;
  /** 0 for one line. */
  readonly indent?: number;
}

/** In JSON, such characters occur only in strings, where escaping does not change the value. */
function inJson(json: string): string {
  return json.split("\n").map(visible).join("\n");
}

/** Prints a progress or error message to standard error. */
export function tell(line: string): void {
  print(`tepui: ${line}`, process.stderr);
}

/** Prints a prompt without a trailing newline. */
export function prompt(question: string): void {
  process.stderr.write(visible(question));
}

/** Prints a notice on its own line while a task controls the terminal and may be in the middle of a line. */
export function tellBetween(line: string): void {
  process.stderr.write("\r\n");
  tell(line);
  process.stderr.write("\r");
}

/** Overwrites the current line, truncating the text to the terminal's width. */
export function printOver(out: NodeJS.WriteStream, line: string): void {
  const columns = out.columns > 1 ? out.columns - 1 : undefined;
  out.write(`\r\u001b[2K${visible(line).slice(0, columns)}`);
}

/** Prints captured output. On a terminal it replaces the previous screen; otherwise it is appended. */
export function showAnew(text: string): void {
  const { stdout } = process;
  stdout.write(stdout.isTTY ? inPlace(text, stdout.rows, stdout.columns) : text);
}

/** Renders text from the top left corner, truncated to the screen. A size of 0 means unknown. */
export function inPlace(text: string, rows: number, columns: number): string {
  const lines = text.trimEnd().split("\n");
  const shown: string[] = [];
  const width = columns || Number.POSITIVE_INFINITY;
  let left = (rows || Number.POSITIVE_INFINITY) - 1;
  for (const line of lines) {
    left -= Math.max(1, Math.ceil(stripVTControlCharacters(line).length / width));
    if (left < 0) break;
    shown.push(line);
  }
  const more = lines.length - shown.length;
  if (more > 0) shown.splice(-1, 1, `… and ${more + 1} more lines`);
  return `\u001b[H${shown.map((line) => `${line}\u001b[K\n`).join("")}\u001b[J`;
}

/** Clears partially typed input. */
export function emptyLine(lines: Interface): void {
  lines.write(null, { ctrl: true, name: "u" });
}
