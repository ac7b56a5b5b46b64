// Backs up a log directory before it is modified. Mutable files are copied; immutable ones are hard-linked where
// possible.
import { copyFile, link, mkdir, open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { syncDir } from "../../files/replace.ts";
import { hasCode } from "../../kernel/errors.ts";
import { PRIVATE_DIR_MODE } from "../node/disk.ts";

/** Files that are never modified after they get their final name. */
const IMMUTABLE = /\.(snap|zst|gz|damaged)$/;
/** Errors for a cross-device link, a file system without hard links, or too many links. */
const LINK_UNSUPPORTED = ["EXDEV", "EPERM", "EMLINK", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"];

/**
 * The copy is durable when this resolves. `to` must not exist.
 * @param linkFile overridden in tests
 */
export async function copyTree(from: string, to: string, linkFile: typeof link = link): Promise<void> {
  await mkdir(to, PRIVATE_DIR_MODE);
  for (const name of await readdir(from)) {
    const source = join(from, name);
    const target = join(to, name);
    if ((await stat(source)).isDirectory()) await copyTree(source, target, linkFile);
    else if (!IMMUTABLE.test(name) || !(await tryLink(source, target, linkFile))) {
      await copyDurably(source, target);
    }
  }
  await syncDir(to);
}

async function tryLink(from: string, to: string, linkFile: typeof link): Promise<boolean> {
  try {
    await linkFile(from, to);
    return true;
  } catch (error) {
    if (hasCode(error, ...LINK_UNSUPPORTED)) return false;
    throw error;
  }
}

async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to);
  const file = await open(to, "r");
  await file.sync();
  await file.close();
}
