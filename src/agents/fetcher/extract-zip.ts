// Extracts a zip archive: the `yauzl` library parses it, and SandboxWriter writes the entries safely.
import { isUtf8 } from "node:buffer";
import { addAbortSignal } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { Entry, ZipFile } from "yauzl";
import type { SandboxWriter } from "./sandbox-writer.ts";

const FILE_MODE = 0o644;
const TYPE_BITS = 0o170000;
const DIR_TYPE = 0o040000;
const LINK_TYPE = 0o120000;
/** The id for Unix in the upper byte of an entry's "version made by" field. */
const UNIX = 3;
/** Maximum size of a symlink entry. No valid path is longer. */
const LINK_BYTES_MAX = 4096;

/** Rejects with an error that names the entry that cannot be written. */
export async function extractZip(path: string, writer: SandboxWriter, signal: AbortSignal): Promise<void> {
  // Loaded lazily: few agents need it, and it would slow down every agent's startup.
  const { openPromise } = await import("yauzl");
  const zip = await openPromise(path, { lazyEntries: true, autoClose: false });
  try {
    for await (const entry of zip.eachEntry()) {
      signal.throwIfAborted();
      await write(zip, entry, writer, signal);
    }
  } finally {
    zip.close();
  }
}

async function write(zip: ZipFile, entry: Entry, writer: SandboxWriter, signal: AbortSignal): Promise<void> {
  const { externalFileAttributes, uncompressedSize } = entry;
  const attributes = isMadeOnUnix(entry) ? externalFileAttributes >>> 16 : 0;
  const fileName = nameOf(entry);
  const type = attributes & TYPE_BITS;
  if (fileName.endsWith("/") || type === DIR_TYPE) {
    await writer.dir(fileName);
    return;
  }
  const modified = entry.getLastModDate();
  if (type !== LINK_TYPE) {
    const mode = attributes === 0 ? FILE_MODE : attributes;
    const content = addAbortSignal(signal, await zip.openReadStreamPromise(entry));
    await writer.file(fileName, { mode, modified }, content);
    return;
  }
  if (uncompressedSize > LINK_BYTES_MAX) throw new Error(`the link "${fileName}" is too long`);
  const target = await buffer(await zip.openReadStreamPromise(entry));
  await writer.link(fileName, target.toString(), modified);
}

/** Unix tools store a name's raw bytes and often do not set the UTF-8 flag. */
function nameOf(entry: Entry): string {
  const { fileName, fileNameRaw } = entry;
  return isMadeOnUnix(entry) && isUtf8(fileNameRaw) ? fileNameRaw.toString("utf8") : fileName;
}

function isMadeOnUnix({ versionMadeBy }: Entry): boolean {
  return versionMadeBy >>> 8 === UNIX;
}
