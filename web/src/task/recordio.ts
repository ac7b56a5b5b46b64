// RecordIO, the framing of the agent's streams: the length in bytes as decimal text, a newline, and the JSON message.
import { concatBytes } from "./bytes.ts";

const NEWLINE = 0x0a;

export function encodeRecord(message: object): Uint8Array<ArrayBuffer> {
  const bytes = new TextEncoder().encode(JSON.stringify(message));
  const header = new TextEncoder().encode(`${bytes.length}\n`);
  return concatBytes(header, bytes);
}

/** Decodes one stream, whose chunks can end in the middle of a record. */
export class RecordDecoder {
  #rest: Uint8Array = new Uint8Array(0);

  /** Returns the messages that this chunk completes. */
  decode(chunk: Uint8Array): readonly unknown[] {
    const bytes = concatBytes(this.#rest, chunk);
    const messages: unknown[] = [];
    let from = 0;
    for (;;) {
      const start = bytes.indexOf(NEWLINE, from) + 1;
      const end = start + Number(new TextDecoder().decode(bytes.subarray(from, start)));
      if (start === 0 || end > bytes.length) break;
      messages.push(JSON.parse(new TextDecoder().decode(bytes.subarray(start, end))));
      from = end;
    }
    this.#rest = bytes.slice(from);
    return messages;
  }
}
