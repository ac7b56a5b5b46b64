// Sanitizes task output for a terminal, so that it cannot inject control sequences. Colors are preserved but reset at
// the end of each line. Output to a file or pipe is not sanitized.
import { StringDecoder } from "node:string_decoder";
import { escapeControls } from "./terminal.ts";

const ESCAPE = "\u001b";
/** Select Graphic Rendition sequences, which set colors and styles but cannot move the cursor. */
const COLOR = new RegExp(`(${ESCAPE}\\[[\\d;:]*m)`);
/** An incomplete SGR sequence or CRLF at the end of a chunk. */
const INCOMPLETE_SEQUENCE = new RegExp(`${ESCAPE}(\\[[\\d;:]{0,32})?$|\r$`);
const RESET = `${ESCAPE}[0m`;
/** Above this many characters, a chunk is printed without holding back an incomplete sequence. */
const LINE_LENGTH_MAX = 64 * 1024;

/** Use one per file: it reassembles characters and sequences that are split across chunks. */
export class OutputSanitizer {
  readonly #decoder = new StringDecoder("utf8");
  /** An incomplete sequence from the previous chunk. */
  #rest = "";

  /** Returns the sanitized text of a chunk. */
  write(bytes: Uint8Array): string {
    const text = this.#rest + this.#decoder.write(Buffer.from(bytes));
    const incomplete = INCOMPLETE_SEQUENCE.exec(text);
    this.#rest = incomplete === null || text.length > LINE_LENGTH_MAX ? "" : incomplete[0];
    return sanitizeOutput(text.slice(0, text.length - this.#rest.length));
  }

  end(): string {
    return sanitizeOutput(this.#rest + this.#decoder.end());
  }
}

/** A lone carriage return could overwrite the line, so it is converted to a newline. */
export function sanitizeOutput(text: string): string {
  return text
    .split(/\r?\n|\r/)
    .map(sanitizeLine)
    .join("\n");
}

function sanitizeLine(line: string): string {
  const parts = line.split(COLOR);
  const sanitized = parts.map((part, i) => (i % 2 === 1 ? part : escapeExceptTabs(part))).join("");
  return parts.length === 1 ? sanitized : `${sanitized}${RESET}`;
}

function escapeExceptTabs(text: string): string {
  return text.split("\t").map(escapeControls).join("\t");
}
