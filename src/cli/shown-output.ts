// Sanitizes task output for a terminal, so that it cannot inject control sequences. Colors are preserved but reset at
// the end of each line. Output to a file or pipe is not sanitized.
import { StringDecoder } from "node:string_decoder";
import { visible } from "./terminal.ts";

const ESCAPE = "\u001b";
/** Select Graphic Rendition sequences, which set colors and styles but cannot move the cursor. */
const COLOUR = new RegExp(`(${ESCAPE}\\[[\\d;:]*m)`);
/** An incomplete SGR sequence or CRLF at the end of a chunk. */
const OPEN_END = new RegExp(`${ESCAPE}(\\[[\\d;:]{0,32})?$|\r$`);
const RESET = `${ESCAPE}[0m`;
/** Above this many characters, a chunk is printed without holding back an incomplete sequence. */
const LINE_LENGTH_MAX = 64 * 1024;

/** Use one per file: it reassembles characters and sequences that are split across chunks. */
export class ShownText {
  readonly #decoder = new StringDecoder("utf8");
  /** An incomplete sequence from the previous chunk. */
  #rest = "";

  /** Returns the sanitized text of a chunk. */
  take(bytes: Uint8Array): string {
    const text = this.#rest + this.#decoder.write(Buffer.from(bytes));
    const open = OPEN_END.exec(text);
    this.#rest = open === null || text.length > LINE_LENGTH_MAX ? "" : open[0];
    return shownText(text.slice(0, text.length - this.#rest.length));
  }

  end(): string {
    return shownText(this.#rest + this.#decoder.end());
  }
}

/** A lone carriage return could overwrite the line, so it is converted to a newline. */
export function shownText(text: string): string {
  return text
    .split(/\r?\n|\r/)
    .map(shownLine)
    .join("\n");
}

function shownLine(line: string): string {
  const parts = line.split(COLOUR);
  const shown = parts.map((part, i) => (i % 2 === 1 ? part : tabbed(part))).join("");
  return parts.length === 1 ? shown : `${shown}${RESET}`;
}

function tabbed(text: string): string {
  return text.split("\t").map(visible).join("\t");
}
