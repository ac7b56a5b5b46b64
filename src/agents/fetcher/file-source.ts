// Reads a local file with the permissions of the task's user, so that an agent running as root does not expose other
// users' files.
import { readFileSync } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { addAbortSignal } from "node:stream";
import { O_PATH } from "../files/file-tree.ts";
import { allowedDirectories, withHostPath } from "../policy/host-checks.ts";
import { plainEnvironment, streamOutput } from "../programs/run.ts";
import type { LaunchPolicy } from "../runtime.ts";
import type { Account } from "../runtimes/accounts.ts";
import { findHostUser } from "../runtimes/host-users.ts";
import { findShare } from "../shares/find-share.ts";

/** A user that exists only in the image reads host files as `nobody`. */
const NOBODY: Account = { uid: 65_534, gid: 65_534, groups: [65_534] };

export interface FileSource {
  readonly content: AsyncIterable<Uint8Array>;
  readonly mode: number;
  /** The expected size; 0 if unknown. */
  readonly bytes: number;
}

/** @param user null for the agent's own */
export async function fileSource(
  path: string,
  user: string | null,
  policy: LaunchPolicy | undefined,
  signal: AbortSignal,
): Promise<FileSource> {
  const found = await stat(path).catch(() => undefined);
  if (found !== undefined && !found.isFile()) throw new Error("not a regular file");
  const account = await findHostAccount(user);
  const content =
    account === null ? readAsAgent(path, policy, signal) : readAs(account ?? NOBODY, path, policy, signal);
  return { content, mode: 0o644 | ((found?.mode ?? 0) & 0o111), bytes: found?.size ?? 0 };
}

/** Returns null for the agent's own user, and undefined for a user that does not exist on the host. */
export async function findHostAccount(user: string | null): Promise<Account | null | undefined> {
  if (user === null || process.getuid?.() !== 0) return null;
  const account = await findHostUser(user);
  return account?.uid === 0 ? null : account;
}

/** A share may hang in the middle of the file, so a child process reads it. */
async function* readAsAgent(
  path: string,
  policy: LaunchPolicy | undefined,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const isOnShare = (await findShare(path)) !== undefined;
  const file = await withHostPath(policy, path, (found) => openRegularFile(found, isOnShare ? O_PATH : "r"));
  if (!isOnShare) return yield* addAbortSignal(signal, file.createReadStream());
  try {
    yield* streamOutput(["cat", "/proc/self/fd/0"], { env: plainEnvironment(), input: file.fd, signal });
  } finally {
    await file.close();
  }
}

async function openRegularFile(path: string, flags: number | string): Promise<FileHandle> {
  if (!(await stat(path)).isFile()) throw new Error("not a regular file");
  return await open(path, flags);
}

/**
 * Prints the file $1 if, once it is open, it lies in one of the other arguments. Root cannot open it instead, because NFS
 * may deny that. The kernel's path counts only for a mount of this mount namespace. The slash keeps a final newline.
 */
const READ_WITHIN = readFileSync(new URL("./read-within.sh", import.meta.url), "utf8");

async function* readAs(
  { uid, gid, groups }: Account,
  path: string,
  policy: LaunchPolicy | undefined,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const identityArgs = [`--reuid=${uid}`, `--regid=${gid}`, `--groups=${groups.join(",")}`];
  const allowed = policy === undefined ? ["/"] : await allowedDirectories(policy, path);
  const command = allowed.includes("/")
    ? ["cat", "--", path]
    : ["sh", "-c", READ_WITHIN, "sh", path, ...allowed];
  yield* streamOutput(["setpriv", ...identityArgs, "--", ...command], { env: plainEnvironment(), signal });
}
