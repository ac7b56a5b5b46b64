// Extracts a tar archive: the `tar` library parses it, and SandboxWriter writes the entries safely.
import type { Readable } from "node:stream";
import type { ReadEntry } from "tar";
import type { SandboxWriter } from "./sandbox-writer.ts";

const FILE_MODE = 0o644;
/** The name that GNU tar gives a sparse file in POSIX format. Such an entry does not hold the plain content. */
export const SPARSE_NAME = /(?:^|\/)GNUSparseFile\.\d+\//;

/** Rejects with an error that names the entry that cannot be written. */
export function extractTar(content: Readable, writer: SandboxWriter): Promise<void> {
  return readTar(content, (entry) => write(entry, writer));
}

/** Visits the entries one at a time. `visit` must consume or resume its entry. */
export async function readTar(content: Readable, visit: (entry: ReadEntry) => Promise<void>): Promise<void> {
  // Loaded lazily: few agents need it, and it would slow down every agent's startup.
  const { Parser } = await import("tar");
  const parser = new Parser({ strict: true });
  let written = Promise.resolve();
  let current: ReadEntry | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      parser.on("entry", (entry: ReadEntry) => {
        current = entry;
        written = written.then(() => visit(entry));
        written.catch(reject);
      });
      parser.on("ignoredEntry", (entry: ReadEntry) => reject(unsupportedEntry(entry)));
      parser.on("error", reject);
      parser.on("end", () => void written.then(resolve, reject));
      content.on("error", reject);
      content.on("data", (chunk: Buffer) => {
        if (!parser.write(chunk)) content.pause();
      });
      parser.on("drain", () => content.resume());
      content.on("end", () => parser.end());
    });
  } finally {
    content.destroy();
    current?.destroy();
    await written.catch(() => undefined);
  }
}

async function write(entry: ReadEntry, writer: SandboxWriter): Promise<void> {
  const { path, type, linkpath = "", mode = FILE_MODE, mtime } = entry;
  const modified = mtime === undefined ? {} : { modified: mtime };
  if (SPARSE_NAME.test(path)) throw unsupportedEntry(entry);
  switch (type) {
    case "File":
    case "OldFile":
    case "ContiguousFile":
      await writer.file(path, { mode, ...modified }, contentOf(entry));
      return;
    case "Directory":
    case "GNUDumpDir":
      await writer.dir(path);
      break;
    case "SymbolicLink":
      await writer.link(path, linkpath, mtime);
      break;
    case "Link":
      await writer.hardLink(path, linkpath);
      break;
    default:
      throw unsupportedEntry(entry);
  }
  entry.resume();
}

/** Fails when parsing stops, which would otherwise leave the entry's reader waiting forever. */
export async function* contentOf(entry: ReadEntry): AsyncGenerator<Uint8Array> {
  const chunks = entry[Symbol.asyncIterator]();
  for (;;) {
    if (entry.destroyed) throw new Error(`the archive is truncated in "${entry.path}"`);
    const next = await chunks.next();
    if (next.done === true) return;
    yield next.value;
  }
}

function unsupportedEntry({ path, type }: ReadEntry): Error {
  const isSparse = type === "SparseFile" || SPARSE_NAME.test(path);
  const kind = isSparse
    ? "sparse files (tar --sparse) are not supported"
    : `the entry type ${type} is not supported`;
  return new Error(`"${path}" cannot be extracted: ${kind}`);
}
