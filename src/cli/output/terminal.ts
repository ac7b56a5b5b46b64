// Terminal output. Commands print everything through this module, line by line, so that names chosen by frameworks and
// tasks cannot inject control sequences or forge lines. Only task output bypasses it.
import { AsyncLocalStorage } from "node:async_hooks";
import type { Interface } from "node:readline";
import { stripVTControlCharacters } from "node:util";

/** An emoji, which may be a sequence joined by zero-width characters. */
const EMOJI = "\\p{ExtPict}[\\p{EMod}\\ufe0f]?(?:\\u200d\\p{ExtPict}[\\p{EMod}\\ufe0f]?)*";
/** Control, bidirectional and invisible characters. */
const INVISIBLE = "[\\p{Cc}\\p{Cs}\\p{Zl}\\p{Zp}\\p{Bidi_Control}\\p{Default_Ignorable_Code_Point}]";
const EMOJI_OR_INVISIBLE = new RegExp(`(${EMOJI})|${INVISIBLE}`, "gu");
const PLAIN = /^[ -~]*$/;

/** Escapes line breaks and control and invisible characters, for example ESC as `\u001b`. */
export function escapeControls(text: string): string {
  return PLAIN.test(text)
    ? text
    : text.replace(EMOJI_OR_INVISIBLE, (found, emoji?: string) => emoji ?? toUnicodeEscapes(found));
}

/** Formats as JSON escape sequences. */
function toUnicodeEscapes(text: string): string {
  return text
    .split("")
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .join("");
}

/** A line with Tepui's own colors, whose text is already escaped. */
export class StyledLine {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Line = string | StyledLine;

/** Prints one or more lines, by default to standard output. */
export function print(lines: Line | readonly Line[], out: NodeJS.WritableStream = process.stdout): void {
  const all = typeof lines === "string" || lines instanceof StyledLine ? [lines] : lines;
  write(
    all.map((line) => `${line instanceof StyledLine ? line.text : escapeControls(line)}\n`).join(""),
    out,
  );
}

const capturedOutput = new AsyncLocalStorage<string[]>();

/** Runs the action and returns its standard output instead of printing it. */
export async function captureOutput(action: () => Promise<void>): Promise<string> {
  const parts: string[] = [];
  await capturedOutput.run(parts, action);
  return parts.join("");
}

function write(text: string, out: NodeJS.WritableStream): void {
  const parts = out === process.stdout ? capturedOutput.getStore() : undefined;
  if (parts === undefined) out.write(text);
  else parts.push(text);
}

/** Prints a value as JSON, with control characters escaped. */
export function printJson(value: unknown, options: JsonOptions = {}): void {
  const { replacer, indent = 2 } = options;
  write(`${escapeJson(JSON.stringify(value, replacer, indent))}\n`, process.stdout);
}

export interface OutputFlags {
  readonly json?: boolean | undefined;
}

/** The result of a command, in both output formats. */
export interface CommandResult {
  readonly json: object;
  readonly lines: readonly string[];
}

/** Prints the value with `--json`, and otherwise the text. */
export function printResult(flags: OutputFlags, value: unknown, text: Line | readonly Line[]): void {
  if (flags.json === true) printJson(value);
  else print(text);
}

export function printUnlessJson(flags: OutputFlags, ...lines: readonly Line[]): void {
  if (flags.json !== true) print(lines);
}

export interface JsonOptions {
  readonly replacer?: (this: unknown, key: string, value: unknown) => unknown;
  /** 0 for one line. */
  readonly indent?: number;
}

/** In JSON, such characters occur only in strings, where escaping does not change the value. */
function escapeJson(json: string): string {
  return json.split("\n").map(escapeControls).join("\n");
}

/** Prints a progress or error message to standard error. */
export function printNotice(message: string): void {
  print(messageLines(`tepui: ${message}`), process.stderr);
}

/** For a message that may have line breaks. Its further lines are marked, so that they cannot pass for other output. */
export function messageLines(message: string): readonly string[] {
  const [first = "", ...rest] = message.trimEnd().replaceAll("\t", "  ").split(/\r?\n/);
  const indent = " ".repeat(first.length - first.trimStart().length);
  return [first, ...rest.map((line) => `${indent}  | ${line}`)];
}

/** Prints a prompt without a trailing newline. */
export function prompt(promptText: string): void {
  process.stderr.write(escapeControls(promptText));
}

/** Prints a notice on its own line while a task controls the terminal and may be in the middle of a line. */
export function printNoticeOnNewLine(line: string): void {
  process.stderr.write("\r\n");
  printNotice(line);
  process.stderr.write("\r");
}

/** Overwrites the current line, truncating the text to the terminal's width. */
export function overwriteLine(out: NodeJS.WriteStream, line: string): void {
  const columns = out.columns > 1 ? out.columns - 1 : undefined;
  out.write(`\r\u001b[2K${escapeControls(line).slice(0, columns)}`);
}

/** Prints captured output. On a terminal it replaces the previous screen; otherwise it is appended. */
export function redraw(text: string): void {
  const { stdout } = process;
  stdout.write(stdout.isTTY ? renderScreen(text, stdout.rows, stdout.columns) : text);
}

/** Renders text from the top left corner, truncated to the screen. A size of 0 means unknown. */
export function renderScreen(text: string, rows: number, columns: number): string {
  const lines = text.trimEnd().split("\n");
  const fitting: string[] = [];
  const width = columns || Number.POSITIVE_INFINITY;
  let rowsLeft = (rows || Number.POSITIVE_INFINITY) - 1;
  for (const line of lines) {
    rowsLeft -= Math.max(1, Math.ceil(stripVTControlCharacters(line).length / width));
    if (rowsLeft < 0) break;
    fitting.push(line);
  }
  const more = lines.length - fitting.length;
  if (more > 0) fitting.splice(-1, 1, `… and ${more + 1} more lines`);
  return `\u001b[H${fitting.map((line) => `${line}\u001b[K\n`).join("")}\u001b[J`;
}

/** Clears partially typed input. */
export function clearInput(lines: Interface): void {
  lines.write(null, { ctrl: true, name: "u" });
}

/** `process.exit` discards what a pipe has not accepted yet. */
export function flushOutput(): Promise<void> {
  return new Promise((resolve) => void process.stdout.write("", () => resolve()));
}
