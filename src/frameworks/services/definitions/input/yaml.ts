// How the CLI and the web UI read YAML scalars in a definition.

import { type Document, isMap, isPair, isScalar, isSeq, visit } from "yaml";
import { INVISIBLE, indexOfInvisible } from "../../../../kernel/text/invisible.ts";

/** Fields that are string maps. Numbers and booleans in them are converted to strings. */
export const STRING_MAPS: ReadonlySet<string> = new Set(["env", "environment", "labels"]);

/** Replaces the numbers and booleans of string maps and config files with their source text. */
export function keepStrings(document: Document): void {
  visit(document, {
    // `VERSION: 1.10` means the string "1.10", not the number 1.1, and `mode: 0644` is not the number 644.
    Pair(_, { key, value }) {
      const name = isScalar(key) ? String(key.value) : "";
      const maps = name === "configs" && isSeq(value) ? value.items : STRING_MAPS.has(name) ? [value] : [];
      for (const item of maps.flatMap((each) => (isMap(each) ? each.items : []))) {
        if (isPair(item) && isScalar(item.value) && item.value.value !== null) {
          item.value.value = item.value.source ?? item.value.value;
        }
      }
    },
  });
}

/** At either end of an unquoted value, or in place of the space after a dash or before a comment. */
const AROUND_VALUE = new RegExp(`(?<=^-?|\\n *)${INVISIBLE}|${INVISIBLE}(?=#|$)`, "u");
const AFTER_KEY = new RegExp(`(?<=^\\S+:)${INVISIBLE}`, "u");

/**
 * Returns the offset of an invisible character that stands for a space of the syntax, or is part of a field's name. YAML
 * reads it as a letter, often without an error. Quoted values, block scalars and comments may contain any character.
 */
export function findMisplacedInvisible(document: Document, text: string): number | undefined {
  if (indexOfInvisible(text) < 0) return undefined;
  let found: number | undefined;
  visit(document, {
    Scalar(role, { range, type }) {
      if (!range || (role !== "key" && type !== "PLAIN")) return undefined;
      const source = text.slice(range[0], range[1]);
      const before = text.slice(startOfLine(text, range[0]), range[0]);
      const at = role === "key" ? indexOfInvisible(source) : indexInValue(source, before);
      if (at < 0) return undefined;
      found = range[0] + at;
      return visit.BREAK;
    },
  });
  return found ?? invisibleAtError(document, text);
}

/** A value that starts a line may be meant as a field. @param before the preceding text of its line */
function indexInValue(source: string, before: string): number {
  const at = /^[\s-]*$/.test(before) ? source.search(AFTER_KEY) : -1;
  return at < 0 ? source.search(AROUND_VALUE) : at;
}

/** The parser drops text that it does not expect, as after a closing quote or the colon of a quoted key. */
function invisibleAtError({ errors }: Document, text: string): number | undefined {
  return errors
    .flatMap(({ pos: [from, to] }) => [from, to + 1])
    .find((at) => indexOfInvisible(text.charAt(at)) === 0);
}

function startOfLine(text: string, offset: number): number {
  return text.lastIndexOf("\n", offset) + 1;
}
