// Writes the tar archives in which the engine sends files to a builder.
import { Header } from "tar";

const BLOCK_BYTES = 512;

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
