// Reads an uncompressed tar archive as a stream. The tar package's own reader is not used, because it silently skips entries of
// unknown types, and stops before the end of its input, where a decompressor checks its checksum.
import type { EntryData, ParseEvent, Parser } from "tar";

export interface TarItem extends EntryData {
  /** Can be read once, before the next entry is requested. Content that is not read is skipped. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** Throws if the archive is invalid, is truncated within an entry, or has no entries. */
export async function* tarEntries(archive: AsyncIterable<Uint8Array>): AsyncGenerator<TarItem> {
  const events = eventsOf(archive);
  for await (const event of events) {
    if (event.type !== "entry") continue;
    if (event.entry.ignore) throw unsupportedEntry(event.entry);
    yield Object.assign(event.entry, { content: contentOf(events) });
  }
}

export function unsupportedEntry({ path, type }: EntryData): Error {
  const kind =
    type === "SparseFile"
      ? "sparse files (tar --sparse) are not supported"
      : `the entry type ${type} is not supported`;
  return new Error(`"${path}" cannot be extracted: ${kind}`);
}

async function* contentOf(events: AsyncIterator<ParseEvent<EntryData>>): AsyncGenerator<Uint8Array> {
  for (let next = await events.next(); !next.done && next.value.type === "body"; next = await events.next())
    yield next.value.data;
}

async function* eventsOf(archive: AsyncIterable<Uint8Array>): AsyncGenerator<ParseEvent<EntryData>> {
  // The parser is loaded after the first read, because a stream has no error listener until then.
  let parser: Parser | undefined;
  for await (const chunk of archive) {
    parser ??= await createParser();
    parser.push(chunk);
    yield* parsed(parser);
  }
  parser ??= await createParser();
  parser.end();
  yield* parsed(parser);
}

/** The package is loaded on demand, because it would slow down every agent's startup. */
async function createParser(): Promise<Parser> {
  const { Parser } = await import("tar");
  return new Parser({ strict: true });
}

function* parsed(parser: Parser): Generator<ParseEvent<EntryData>> {
  for (let event = parser.next(); event !== undefined; event = parser.next()) yield event;
}
