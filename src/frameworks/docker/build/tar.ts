// Reads and writes the tar archives in which the engine exchanges files with a builder.
import { on } from "node:events";
import type { Readable } from "node:stream";
import { Header, Parser, type ReadEntry } from "tar";

const BLOCK_BYTES = 512;

/** The consumer must read each entry to its end before it requests the next. */
export async function* entriesOf(archive: Readable): AsyncGenerator<ReadEntry> {
  const parser = new Parser({ strict: true });
  const entries = on(parser, "entry", { close: ["end"] });
  let current: ReadEntry | undefined;
  function fail(error: Error): void {
    parser.emit("error", error);
    current?.emit("error", error);
  }
  // An error after the consumer has stopped would otherwise be unhandled.
  parser.on("error", () => undefined);
  archive.on("error", fail).pipe(parser);
  try {
    for await (const [entry] of entries as AsyncIterable<[ReadEntry]>) {
      current = entry.on("error", () => undefined);
      if (archive.errored !== null) throw archive.errored;
      yield entry;
    }
  } finally {
    archive.destroy();
  }
}

/** @param files by short relative path; a path that ends with `/` is a directory */
export function archiveOf(files: Readonly<Record<string, string>>): Uint8Array {
  const blocks = Object.entries(files).flatMap(([path, text]) => {
    const content = Buffer.from(text);
    const header = Buffer.alloc(BLOCK_BYTES);
    const type = path.endsWith("/") ? "Directory" : "File";
    new Header({ path, type, mode: 0o755, size: content.length, uid: 0, gid: 0, mtime: new Date(0) }).encode(
      header,
    );
    return [header, content, Buffer.alloc((BLOCK_BYTES - (content.length % BLOCK_BYTES)) % BLOCK_BYTES)];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK_BYTES)]);
}
