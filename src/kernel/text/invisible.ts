// Names the characters that look like a space or like nothing. They get into files that are copied from web pages and chats.

/** For a pattern with the flag `u`. It omits the tag characters, with which some emoji end. */
export const INVISIBLE = "(?![ \\u{e0020}-\\u{e007f}])[\\p{Z}\\p{Cf}]";

const NAMES: Readonly<Record<string, string>> = {
  "00A0": "no-break space",
  "00AD": "soft hyphen",
  "200B": "zero-width space",
  "202F": "narrow no-break space",
  FEFF: "byte order mark",
};

/** Returns the offset of the first invisible character, or -1. */
export function indexOfInvisible(text: string): number {
  return text.search(new RegExp(INVISIBLE, "u"));
}

/** The error message for the invisible character at this offset. */
export function describeInvisible(text: string, offset: number): string {
  const code = (text.codePointAt(offset) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  const isSpace = /\p{Zs}/u.test(text.charAt(offset));
  const name = NAMES[code] ?? (isSpace ? "special space" : "invisible character");
  const column = offset - text.lastIndexOf("\n", offset);
  return `unexpected ${name} (U+${code}) in column ${column}; ${isSpace ? "replace it with a normal space, or " : ""}delete it`;
}

/** The 1-based line of an offset. */
export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}
