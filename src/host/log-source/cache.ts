// The private directories in which tools keep a source's unpacked files and its history index.
import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { mkdir, mkdtemp, readdir, realpath, rm, stat, utimes } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { hasCode } from "../../kernel/errors.ts";
import { PRIVATE_DIR_MODE } from "../node/disk.ts";

export interface WorkDir {
  readonly dir: string;
  release(): Promise<void>;
}

/** A cache that has been unused for this long is deleted. */
const CACHE_TTL_MS = 7 * 86_400_000;
const UNWRITABLE_CODES = ["EACCES", "EPERM", "EROFS", "ENOTDIR", "ENOENT"];

/** The source's directory in the user's cache, or a temporary one if the cache is not writable. */
export async function openCacheDir(source: string): Promise<WorkDir> {
  const found = await stat(source);
  const version = found.isFile() ? [found.size, found.mtimeMs, found.ctimeMs] : [];
  const key = JSON.stringify([await realpath(source), ...version]);
  const root = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "tepui", "debug");
  const dir = join(root, createHash("sha256").update(key).digest("hex").slice(0, 32));
  try {
    await mkdir(dir, { recursive: true, mode: PRIVATE_DIR_MODE });
    await utimes(dir, new Date(), new Date());
    await removeExpired(root);
    return { dir, release: async () => undefined };
  } catch (error) {
    if (!UNWRITABLE_CODES.some((code) => hasCode(error, code))) throw error;
    return await openTempDir();
  }
}

/** It is also removed if the process exits first, as it does when the reader of its output closes the pipe. */
export async function openTempDir(): Promise<WorkDir> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-debug-"));
  const remove = (): void => rmSync(dir, { recursive: true, force: true });
  process.once("exit", remove);
  return {
    dir,
    async release() {
      process.off("exit", remove);
      remove();
    },
  };
}

async function removeExpired(root: string): Promise<void> {
  for (const name of await readdir(root)) {
    const dir = join(root, name);
    const used = await stat(dir).catch(() => null);
    if (used !== null && Date.now() - used.mtimeMs > CACHE_TTL_MS)
      await rm(dir, { recursive: true, force: true });
  }
}
