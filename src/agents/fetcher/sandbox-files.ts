// Operations on a sandbox during a fetch: logging to its `stderr`, changing the owner of its files, and cleaning up.
import { appendFile, lchown, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Account } from "../runtimes/accounts.ts";

const LOG = "stderr";

/** Ignores errors: the log line is not essential, and a full disk is reported by the fetch itself. */
export async function logToSandbox(sandbox: string, line: string): Promise<void> {
  await appendFile(join(sandbox, LOG), `${line}\n`).catch(() => undefined);
}

/**
 * Changes the owner of a directory's contents, but not of the directory itself. Works bottom-up, because the new owner
 * of a directory could plant symlinks in it while it is being traversed.
 */
export async function chownContents(dir: string, account: Account): Promise<void> {
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    if (entry.isDirectory()) await chownContents(path, account);
    await lchown(path, account.uid, account.gid);
  }
}

/** A fetch that failed may have filled the disk. */
export async function removeFetched(sandbox: string): Promise<void> {
  const names = (await readdir(sandbox)).filter((name) => name !== LOG);
  await Promise.all(names.map((name) => rm(join(sandbox, name), { recursive: true, force: true })));
}
