// Reads an agent's tar archive into numbered files. No name in the archive reaches the file system here, so none leads out of
// the directory. The tar package would change or drop legal names and targets, such as those with a line break.
import { randomUUID } from "node:crypto";
import { closeSync, constants, linkSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { TAR_BLOCK_BYTES, tarPadding } from "../../../../../contract/images/tar-entry.ts";
import { DIRECTORY } from "../../../../../contract/uploads/api.ts";
import { ByteReader } from "../../../../../contract/uploads/byte-reader.ts";
import { fileDigest, linkDigest } from "../../../../../contract/uploads/file-digest.ts";
import { UPLOAD_SMALL_FILE_BYTES } from "../../../../../contract/uploads/limits.ts";
import { type Remote, UNREAD } from "./changes.ts";

/** @returns the entries by their names */
export async function readArchive(
  body: AsyncIterable<Uint8Array>,
  directory: string,
): Promise<ReadonlyMap<string, Remote>> {
  const { Header } = await import("tar");
  const reader = new ByteReader(body, () => new Error("the download is incomplete"));
  const entries = new Map<string, Remote>();
  try {
    for (let extended = new Map<string, string>(); ;) {
      const header = new Header(await reader.whole(TAR_BLOCK_BYTES));
      // Reading to the end frees the connection for the next request.
      if (header.nullBlock)
        return await reader
          .whole(TAR_BLOCK_BYTES)
          .then(() => reader.isAtEnd())
          .then(() => entries);
      const { type, mode = 0, mtime, cksumValid } = header;
      const size = Number(extended.get("size") ?? header.size);
      if (!cksumValid || (type === "ExtendedHeader" && size > UPLOAD_SMALL_FILE_BYTES))
        throw new Error("the download is not a tar archive");
      const name = (extended.get("path") ?? header.path ?? "").replace(/^\.\/|\/$/g, "");
      const target = extended.get("linkpath") ?? header.linkpath ?? "";
      const [file, first] = [join(directory, randomUUID()), entries.get(target)];
      const add = (kind: number, fields: Omit<Remote, "mode">) =>
        entries.set(name, { mode: kind | (mode & 0o7777), mtimeMs: mtime?.getTime(), ...fields });
      extended = type === "ExtendedHeader" ? parseExtended(await reader.whole(size)) : new Map();
      if (type === "File") add(constants.S_IFREG, { file, digest: await save(reader.parts(size), file) });
      else if (type === "Link" && first?.file !== undefined) {
        linkSync(first.file, file);
        entries.set(name, { ...first, file });
      } else if (type === "SymbolicLink") add(constants.S_IFLNK, { target, digest: linkDigest(target) });
      else if (type === "Directory") add(constants.S_IFDIR, { digest: DIRECTORY });
      else if (type !== "ExtendedHeader") add(constants.S_IFIFO, { digest: UNREAD });
      await reader.whole(tarPadding(size).length);
    }
  } finally {
    await reader.close();
  }
}

/** A pax record is `LENGTH KEY=VALUE\n`. */
function parseExtended(bytes: Buffer): Map<string, string> {
  const fields = new Map<string, string>();
  for (let rest = bytes; rest.length > 0;) {
    const length = Number.parseInt(rest.toString("latin1", 0, 10), 10);
    const [, key, value] = /^\d+ ([^=]+)=(.*)\n$/s.exec(rest.toString("utf8", 0, length)) ?? [];
    if (key === undefined || value === undefined) throw new Error("the download has an invalid pax header");
    fields.set(key, value);
    rest = rest.subarray(length);
  }
  return fields;
}

async function save(content: AsyncIterable<Uint8Array>, file: string): Promise<string> {
  const fd = openSync(file, "wx", 0o600);
  return await fileDigest(content, async (chunk) => writeFileSync(fd, chunk)).finally(() => closeSync(fd));
}
