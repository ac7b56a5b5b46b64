// Extracts a tar archive: the `tar` library parses it, and SandboxWriter writes the entries safely.
import { type TarItem, tarEntries, unsupportedEntry } from "../../contract/images/tar-reader.ts";
import type { SandboxWriter } from "./sandbox-writer.ts";

const FILE_MODE = 0o644;

/** Rejects with an error that names the entry that cannot be written. */
export async function extractTar(archive: AsyncIterable<Uint8Array>, writer: SandboxWriter): Promise<void> {
  for await (const entry of tarEntries(archive)) await write(entry, writer);
}

async function write(entry: TarItem, writer: SandboxWriter): Promise<void> {
  const { path, type, linkpath = "", mode = FILE_MODE, mtime } = entry;
  const modified = mtime === undefined ? {} : { modified: mtime };
  switch (type) {
    case "File":
    case "OldFile":
    case "ContiguousFile":
      await writer.file(path, { mode, ...modified }, entry.content);
      break;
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
}
