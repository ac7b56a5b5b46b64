// Reads a large file as blocks, with a digest of each. The digest is GMAC, which is several times faster than SHA-256.
// Only the two agents see its key and its values, so a task cannot construct two blocks with the same digest.
import { createCipheriv, type KeyObject } from "node:crypto";
import { constants } from "node:fs";
import { type FileHandle, open, realpath } from "node:fs/promises";
import { orElse } from "../../expected-errors.ts";
import { O_PATH } from "../../files/file-tree.ts";
import { PATH_BYTES } from "../../files/limits.ts";
import { inside, withDirectory } from "../contents/handles.ts";
import { BLOCK_BYTES, BLOCKS_PER_READ } from "./limits.ts";

export const KEY_BYTES = 16;
export const DIGEST_BYTES = 16;
const NONCE = Buffer.alloc(12);

export interface Block {
  readonly index: number;
  /** Valid until the next blocks are requested. */
  readonly bytes: Buffer;
  readonly digest: Buffer;
}

export function digestOf(key: KeyObject, bytes: Buffer): Buffer {
  const cipher = createCipheriv("aes-128-gcm", key, NONCE).setAAD(bytes);
  cipher.final();
  return cipher.getAuthTag();
}

/** The next read is in progress while the digests are computed. The last block may be short. */
export async function* readBlocks(file: FileHandle, key: KeyObject): AsyncGenerator<Block[]> {
  const readBytes = BLOCK_BYTES * BLOCKS_PER_READ;
  let spare: Buffer = Buffer.allocUnsafe(readBytes);
  let reading = file.read(Buffer.allocUnsafe(readBytes), 0, readBytes, 0);
  for (let first = 0; ; first += BLOCKS_PER_READ) {
    const { buffer, bytesRead } = await reading;
    if (bytesRead === readBytes) {
      reading = file.read(spare, 0, readBytes, first * BLOCK_BYTES + readBytes) as typeof reading;
      // The caller may stop before it awaits this read.
      reading.catch(() => undefined);
    }
    yield Array.from({ length: Math.ceil(bytesRead / BLOCK_BYTES) }, (_, i) => {
      const bytes = buffer.subarray(i * BLOCK_BYTES, Math.min((i + 1) * BLOCK_BYTES, bytesRead));
      return { index: first + i, bytes, digest: digestOf(key, bytes) };
    });
    if (bytesRead < readBytes) return;
    spare = buffer;
  }
}

/**
 * Returns undefined unless the path leads, without any symlink, to a regular file that has no other name.
 * @param path relative, with one character for each byte
 */
export async function openPlainFile(
  dir: string,
  path: string,
  flags: number,
): Promise<FileHandle | undefined> {
  const names = path.split("/");
  if (path.length > PATH_BYTES || names.some((name) => ["", ".", ".."].includes(name))) return undefined;
  const missing = orElse(undefined, "ENOENT", "ENAMETOOLONG");
  const inode = await openInode(await realpath(dir, "buffer"), names).catch(missing);
  if (inode === undefined) return undefined;
  try {
    const stats = await inode.stat();
    const isPlain = stats.isFile() && stats.nlink === 1;
    return isPlain ? await open(inside(inode), flags).catch(orElse(undefined, "EACCES")) : undefined;
  } finally {
    await inode.close();
  }
}

function openInode(path: Buffer, [name, ...rest]: readonly string[]): Promise<FileHandle | undefined> {
  return name === undefined
    ? open(path, O_PATH | constants.O_NOFOLLOW)
    : withDirectory(path, (dir) => openInode(inside(dir, Buffer.from(name, "latin1")), rest));
}
