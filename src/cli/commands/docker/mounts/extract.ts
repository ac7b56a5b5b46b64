// Extracts a download.
import { mkdir, symlink } from "node:fs/promises";
import { basename, dirname, join, posix } from "node:path";
import type { Readable } from "node:stream";
import type { ReadEntry } from "tar";

/**
 * Extracts an archive of one directory or file under another name. The cluster chooses the entries, so none may lead out of
 * the destination, not even as a link that a later upload would follow.
 * @param to must not exist
 * @returns the entries that were left out, by their paths in the destination
 */
export async function extractAs(archive: Readable, to: string): Promise<readonly string[]> {
  // The tar package stops reading at the archive's end marker. An unread response would keep its connection, and so the command, alive.
  const chunks: AsyncIterator<Uint8Array> = archive[Symbol.asyncIterator]();
  try {
    const skipped = await extractEntries(
      { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) },
      to,
    );
    while (!(await chunks.next()).done);
    return skipped;
  } finally {
    archive.destroy();
  }
}

async function extractEntries(archive: AsyncIterable<Uint8Array>, to: string): Promise<readonly string[]> {
  const { extract } = await import("tar");
  await mkdir(dirname(to), { recursive: true });
  const renamed = (path: string) => posix.join(basename(to), path.replace(/^[^/]*/, ""));
  const skipped: string[] = [];
  const symlinks = new Map<string, string>();
  function filter(path: string, entry: ReadEntry): boolean {
    if (!isSafe(entry)) return !skipped.push(renamed(path).slice(basename(to).length));
    entry.path = renamed(path);
    if (entry.type === "SymbolicLink")
      return !symlinks.set(join(dirname(to), entry.path), entry.linkpath ?? "");
    if (entry.type === "Link") entry.linkpath = renamed(entry.linkpath ?? "");
    if (entry.mode !== undefined) entry.mode &= 0o777;
    return true;
  }
  await extract({ input: archive, cwd: dirname(to), strict: true, preserveOwner: false, filter });
  await createSymlinks(symlinks);
  return skipped;
}

/**
 * The tar package refuses a symlink to another symlink, such as a shared library's `libz.so`. All parent directories are
 * created first, so that no symlink is created through another.
 */
async function createSymlinks(targets: ReadonlyMap<string, string>): Promise<void> {
  for (const path of targets.keys()) await mkdir(dirname(path), { recursive: true });
  for (const [path, target] of targets) await symlink(target, path);
}

function isSafe({ path, type, linkpath = "" }: ReadEntry): boolean {
  const [names, target] = [
    path.split("/").filter((name) => name !== "" && name !== "."),
    linkpath.split("/"),
  ];
  if (names.includes("..") || !path.startsWith(names[0] ?? "/")) return false;
  if (type === "Link") return !target.includes("..");
  if (type !== "SymbolicLink") return type === "File" || type === "Directory";
  // After another symlink, `..` could lead anywhere, so it may only come first.
  const ascents = target.lastIndexOf("..") + 1;
  return (
    target[0] !== "" && target.slice(0, ascents).every((name) => name === "..") && ascents <= names.length - 2
  );
}
