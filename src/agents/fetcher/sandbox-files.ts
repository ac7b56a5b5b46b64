// Operations on a sandbox during a fetch: checking it, logging to its `stderr`, and cleaning up.
import { constants } from "node:fs";
import { appendFile, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { withSandbox } from "../sandboxes/untrusted-path.ts";
import { removeTree } from "../sandboxes/untrusted-tree.ts";

const LOG = "stderr";
const WRITABLE_BY_OTHERS = 0o022;

/** For a sandbox's output files, which a user may have replaced with a symlink, or with a FIFO that would block the open. */
export const APPEND_FLAGS =
  constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** Ignores errors: the log line is not essential, and a full disk is reported by the fetch itself. */
export async function logToSandbox(sandbox: string, line: string): Promise<void> {
  const append = (dir: string) => appendFile(join(dir, LOG), `${line}\n`, { flag: APPEND_FLAGS });
  await withSandbox(sandbox, append).catch(() => undefined);
}

/** The user of a parent container can replace a new nested sandbox with a directory to which that user can write. */
export async function assertNoOtherWriter(sandbox: string): Promise<void> {
  const { uid, mode } = await stat(sandbox);
  if (uid !== process.getuid?.() || (mode & WRITABLE_BY_OTHERS) !== 0 || (await readdir(sandbox)).length > 0)
    throw new Error("Another process changed the sandbox before the fetch");
}

/** A fetch that failed may have filled the disk. */
export async function removeFetched(sandbox: string): Promise<void> {
  const names = (await readdir(sandbox)).filter((name) => name !== LOG);
  for (const name of names) await removeTree(join(sandbox, name));
}
