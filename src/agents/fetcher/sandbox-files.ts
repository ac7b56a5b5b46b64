// Operations on a sandbox during a fetch: logging to its `stderr`, and cleaning up.
import { constants } from "node:fs";
import { appendFile, readdir, rm } from "node:fs/promises";
import { join } from "node:path";

const LOG = "stderr";

/** For a sandbox's output files, which a user may have replaced with a symlink, or with a FIFO that would block the open. */
export const APPEND_FLAGS =
  constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** Ignores errors: the log line is not essential, and a full disk is reported by the fetch itself. */
export async function logToSandbox(sandbox: string, line: string): Promise<void> {
  await appendFile(join(sandbox, LOG), `${line}\n`, { flag: APPEND_FLAGS }).catch(() => undefined);
}

/** A fetch that failed may have filled the disk. */
export async function removeFetched(sandbox: string): Promise<void> {
  const names = (await readdir(sandbox)).filter((name) => name !== LOG);
  await Promise.all(names.map((name) => rm(join(sandbox, name), { recursive: true, force: true })));
}
