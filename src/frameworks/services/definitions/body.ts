// Parses request bodies. Syntax errors use the messages of Marathon's JSON parser (Jackson) where possible.
import { endOfString } from "../../../contract/json-parse.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { BODY_DEPTH_MAX } from "./limits.ts";
import { type Refusal, refusal } from "./refusal.ts";

/** Rejects invalid JSON with HTTP 400. */
export function parseBody(text: string): Result<unknown, Refusal> {
  if (text.trim() === "") {
    const at = '[Source: (byte[])""; line: 1, column: 0]';
    const details = `No content to map due to end-of-input\n at ${at}`;
    return err(refusal(400, "Please specify data in JSON format", details));
  }
  const { open, depth } = bracketsOf(text);
  if (depth > BODY_DEPTH_MAX) {
    const reason = `Objects and arrays are nested more than ${BODY_DEPTH_MAX} levels deep (BODY_DEPTH_MAX)`;
    return err(refusal(400, "Invalid JSON", reason));
  }
  try {
    return ok(JSON.parse(text));
  } catch (cause) {
    const at = open.at(-1);
    return err(refusal(400, "Invalid JSON", at === undefined ? faultIn(text, cause) : unclosed(text, at)));
  }
}

const SHOWN_CHARACTERS = 500;

/** Returns the offsets of unclosed brackets, innermost last, and the maximum nesting depth. */
function bracketsOf(text: string): { readonly open: readonly number[]; readonly depth: number } {
  const open: number[] = [];
  let depth = 0;
  for (const { 0: bracket, index } of outsideOfTexts(text, /["{}[\]]/g)) {
    if (bracket === "{" || bracket === "[") depth = Math.max(depth, open.push(index));
    else open.pop();
  }
  return { open, depth };
}

/**
 * Yields the matches outside of string literals, which can be very long or unterminated.
 * @param pattern must also match the double quote
 */
function* outsideOfTexts(text: string, pattern: RegExp): Generator<RegExpExecArray, void> {
  for (let found = pattern.exec(text); found !== null; found = pattern.exec(text)) {
    if (found[0] === '"') pattern.lastIndex = endOfString(text, found.index) + 1;
    else yield found;
  }
}

function unclosed(text: string, at: number): string {
  const before = text.slice(0, at).split("\n");
  const kind = text[at] === "{" ? "Object" : "Array";
  const place = `line: ${before.length}, column: ${(before.at(-1)?.length ?? 0) + 1}`;
  const source = `[Source: (byte[])"${text.slice(0, SHOWN_CHARACTERS)}"; ${place}]`;
  return `Unexpected end-of-input: expected close marker for ${kind} (start marker at ${source})`;
}

const VALUES = "(JSON String, Number, Array, Object or token 'null', 'true' or 'false')";
/** Fragments of Node's syntax errors, and the equivalent Jackson messages. */
const MISSING = [
  ["Expected ':'", "was expecting a colon to separate field name and value"],
  ["Expected ',' or '}'", "was expecting comma to separate Object entries"],
  ["Expected ',' or ']'", "was expecting comma to separate Array entries"],
  ["property name", "was expecting double-quote to start field name"],
] as const;

/** Falls back to Node's message if there is no simple Jackson equivalent. */
function faultIn(text: string, cause: unknown): string {
  const reason = cause instanceof Error ? cause.message : String(cause);
  const missing = MISSING.find(([start]) => reason.includes(start))?.[1];
  const character = text[Number(/at position (\d+)/.exec(reason)?.[1])];
  if (missing !== undefined && character !== undefined)
    return `Unexpected character ('${character}' (code ${character.charCodeAt(0)})): ${missing}`;
  const word = wordIn(text);
  return word === undefined ? reason : `Unrecognized token '${word}': was expecting ${VALUES}`;
}

/** Returns the first bare word that is not a JSON literal. */
function wordIn(text: string): string | undefined {
  for (const [word] of outsideOfTexts(text, /"|[A-Za-z_$][\w$]*/g)) {
    if (!["true", "false", "null"].includes(word)) return word;
  }
  return undefined;
}
