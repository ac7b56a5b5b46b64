// Parses request bodies. Syntax errors use the messages of Marathon's JSON parser (Jackson) where possible.

import { endOfString } from "../../../contract/codec/json-parse.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { describeInvisible, INVISIBLE, lineAt } from "../../../kernel/text/invisible.ts";
import { BODY_DEPTH_MAX } from "./limits.ts";
import { createRejection, type Rejection } from "./rejection.ts";

/** Rejects invalid JSON with HTTP 400. */
export function parseBody(text: string): Result<unknown, Rejection> {
  if (text.trim() === "") {
    const at = '[Source: (byte[])""; line: 1, column: 0]';
    const details = `No content to map due to end-of-input\n at ${at}`;
    return err(createRejection(400, "Please specify data in JSON format", details));
  }
  const { open, depth } = scanBrackets(text);
  if (depth > BODY_DEPTH_MAX) {
    const reason = `Objects and arrays are nested more than ${BODY_DEPTH_MAX} levels deep (BODY_DEPTH_MAX)`;
    return err(createRejection(400, "Invalid JSON", reason));
  }
  try {
    return ok(JSON.parse(text));
  } catch (cause) {
    const at = open.at(-1);
    return err(
      createRejection(
        400,
        "Invalid JSON",
        at === undefined ? syntaxErrorMessage(text, cause) : unclosedBracketMessage(text, at),
      ),
    );
  }
}

/** Counts separators instead of parsing, and stops at the limit. An empty object or array counts twice. */
export function hasMoreValues(text: string, limit: number): boolean {
  let values = 1;
  for (const _ of matchOutsideStrings(text, /[",{[]/g)) if (++values > limit) return true;
  return false;
}

const SOURCE_EXCERPT_LENGTH = 500;

/** Returns the offsets of unclosed brackets, innermost last, and the maximum nesting depth. */
function scanBrackets(text: string): { readonly open: readonly number[]; readonly depth: number } {
  const open: number[] = [];
  let depth = 0;
  for (const { 0: bracket, index } of matchOutsideStrings(text, /["{}[\]]/g)) {
    if (bracket === "{" || bracket === "[") depth = Math.max(depth, open.push(index));
    else open.pop();
  }
  return { open, depth };
}

/**
 * Yields the matches outside of string literals, which can be very long or unterminated.
 * @param pattern must also match the double quote
 */
function* matchOutsideStrings(text: string, pattern: RegExp): Generator<RegExpExecArray, void> {
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    if (match[0] === '"') pattern.lastIndex = endOfString(text, match.index) + 1;
    else yield match;
  }
}

function unclosedBracketMessage(text: string, at: number): string {
  const before = text.slice(0, at).split("\n");
  const kind = text[at] === "{" ? "Object" : "Array";
  const position = `line: ${before.length}, column: ${(before.at(-1)?.length ?? 0) + 1}`;
  const source = `[Source: (byte[])"${text.slice(0, SOURCE_EXCERPT_LENGTH)}"; ${position}]`;
  return `Unexpected end-of-input: expected close marker for ${kind} (start marker at ${source})`;
}

const VALUES = "(JSON String, Number, Array, Object or token 'null', 'true' or 'false')";
/** Fragments of Node's syntax errors, and the equivalent Jackson messages. */
const JACKSON_MESSAGES = [
  ["Expected ':'", "was expecting a colon to separate field name and value"],
  ["Expected ',' or '}'", "was expecting comma to separate Object entries"],
  ["Expected ',' or ']'", "was expecting comma to separate Array entries"],
  ["property name", "was expecting double-quote to start field name"],
] as const;

/** Falls back to Node's message if there is no simple Jackson equivalent. */
function syntaxErrorMessage(text: string, cause: unknown): string {
  const [invisible] = matchOutsideStrings(text, new RegExp(`"|${INVISIBLE}`, "gu"));
  if (invisible !== undefined)
    return `Line ${lineAt(text, invisible.index)}: ${describeInvisible(text, invisible.index)}`;
  const reason = errorMessage(cause);
  const missing = JACKSON_MESSAGES.find(([start]) => reason.includes(start))?.[1];
  const character = text[Number(/at position (\d+)/.exec(reason)?.[1])];
  if (missing !== undefined && character !== undefined)
    return `Unexpected character ('${character}' (code ${character.charCodeAt(0)})): ${missing}`;
  const token = findUnknownToken(text);
  return token === undefined ? reason : `Unrecognized token '${token}': was expecting ${VALUES}`;
}

/** Returns the first bare word that is not a JSON literal. */
function findUnknownToken(text: string): string | undefined {
  for (const [token] of matchOutsideStrings(text, /"|[A-Za-z_$][\w$]*/g)) {
    if (!["true", "false", "null"].includes(token)) return token;
  }
  return undefined;
}
