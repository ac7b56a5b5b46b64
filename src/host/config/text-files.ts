// Reads user-supplied text files in UTF-8 or UTF-16, with or without a byte order mark and with any line endings. Other
// encodings cannot be detected reliably and are rejected with a line number.
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { decodeText, findInvalidUtf8Line } from "../../contract/decode-text.ts";

export interface Line {
  readonly text: string;
  /** 1-based. */
  readonly number: number;
}

/**
 * @param path a path or file:// URL
 * @throws Error that names the file and the line with invalid UTF-8
 */
export async function readText(path: string): Promise<string> {
  const file = toFilePath(path);
  const bytes = await readFile(file);
  const line = findInvalidUtf8Line(bytes);
  if (line !== null) throw new Error(`${file}:${line}: not UTF-8; save the file as UTF-8`);
  // Concatenated files have byte order marks in the middle.
  return decodeText(bytes).replaceAll("\ufeff", "");
}

export function toFilePath(path: string): string {
  return /^file:\/\//i.test(path) ? fileURLToPath(path) : path;
}

/** Returns the trimmed, non-empty lines, without "#" comments. */
export function contentLines(text: string): readonly Line[] {
  return text
    .split(/\r\n|\n|\r/)
    .map((line, i) => ({ text: line.replace(/(^|\s)#.*/, "").trim(), number: i + 1 }))
    .filter((line) => line.text !== "");
}
