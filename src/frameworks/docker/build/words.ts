// Splits an instruction's arguments into words, with Dockerfile's rules for quotes and variables.
import { invalid } from "../http/errors.ts";
import { EXPANDED_CHARACTERS_MAX } from "./limits.ts";

export type Variables = ReadonlyMap<string, string>;

/** `$NAME`, or `${NAME}` with an optional modifier whose value can contain one more level of variables. */
const VARIABLE = String.raw`\$(?:(?<bare>\w+)|\{(?<name>\w+)(?:(?<modifier>:?[-+?])(?<value>(?:\{[^{}]*\}|[^{}])*))?\})`;

export function expandWords(text: string, variables: Variables, escapeCharacter = "\\"): readonly string[] {
  const escaped = `[\\${escapeCharacter === "`" ? "x60" : "\\"}]`;
  const quoted = `"(?<double>(?:${escaped}.|(?!${escaped})[^"])*)"|'(?<single>[^']*)'`;
  const outside = new RegExp(`${escaped}(?<literal>.)|${quoted}|${VARIABLE}`, "g");
  const inside = new RegExp(`${escaped}(?<literal>["$]|${escaped})|${VARIABLE}`, "g");
  function expand(part: string, tokens: RegExp): string {
    let length = 0;
    return part.replace(tokens, (...match) => {
      const value = replacementOf(match.at(-1));
      length += value.length;
      if (length <= EXPANDED_CHARACTERS_MAX) return value;
      throw invalid(`a value has more than ${EXPANDED_CHARACTERS_MAX} characters (EXPANDED_CHARACTERS_MAX)`);
    });
  }
  function replacementOf(groups: Readonly<Record<string, string | undefined>>): string {
    const { literal, single, double, bare, name = bare, modifier = "", value = "" } = groups;
    if (name === undefined) return literal ?? single ?? expand(double ?? "", inside);
    const current = variables.get(name);
    const isSet = modifier.startsWith(":") ? Boolean(current) : current !== undefined;
    if (modifier.endsWith("+")) return isSet ? expand(value, outside) : "";
    if (modifier.endsWith("?") && !isSet) throw invalid(`${name}: ${value || "is not allowed to be unset"}`);
    return isSet ? (current ?? "") : expand(value, outside);
  }
  const words = text.match(new RegExp(`(?:${escaped}.|${quoted}|${VARIABLE}|\\S)+`, "g")) ?? [];
  return words.map((word) => expand(word, outside));
}

/** Splits `NAME=value` at the first `=`. */
export function splitAssignment(word: string): readonly [name: string, value: string | undefined] {
  const at = word.indexOf("=");
  return at < 0 ? [word, undefined] : [word.slice(0, at), word.slice(at + 1)];
}
