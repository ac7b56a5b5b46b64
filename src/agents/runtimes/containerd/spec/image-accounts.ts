// Resolves a user from an image's /etc/passwd and /etc/group.

import { open, readFile } from "node:fs/promises";
import { errorMessage } from "../../../../kernel/errors.ts";
import { APPEND_FLAGS } from "../../../fetcher/sandbox-files.ts";
import { RuntimeFailure } from "../../../runtime.ts";
import { type Account, findAccount } from "../../accounts.ts";
import { MAX_ACCOUNT_FILE_BYTES } from "../../limits.ts";
import type { Mount } from "../client/methods.ts";
import { resolveInImage } from "./image-paths.ts";

/**
 * Rejects with a RuntimeFailure "unknown-user".
 * @param user empty for root
 */
export async function resolveUser(user: string, image: string, mounts: readonly Mount[]): Promise<Account> {
  if (user === "" || user === "root") return { uid: 0, gid: 0, groups: [0] };
  const numeric = /^\d+:\d+$/.test(user) ? findAccount(user, "", "") : undefined;
  if (numeric !== undefined) return numeric;
  const [passwd, group] = await Promise.all([
    readAccountFile(mounts, "/etc/passwd", image),
    readAccountFile(mounts, "/etc/group", image),
  ]);
  const account = findAccount(user, passwd, group);
  if (account !== undefined) return account;
  const [name = "", groupName] = user.split(":", 2);
  if (findAccount(name, passwd, group) !== undefined) {
    throw new RuntimeFailure("unknown-user", `the image ${image} has no group "${groupName}" in /etc/group`);
  }
  const reason = `the image ${image} has no user "${user}" in /etc/passwd`;
  throw new RuntimeFailure("unknown-user", `${reason}; use a numeric UID or a user that exists in the image`);
}

/** A missing file has no entries. A file that cannot be read is an error, or the user would get the wrong groups. */
export async function readAccountFile(
  mounts: readonly Mount[],
  path: string,
  image: string,
): Promise<string> {
  try {
    const steps = await resolveInImage(mounts, path);
    const { entry, path: target = "/" } = steps.at(-1) ?? {};
    if (entry === undefined && target === path) return "";
    if (entry === undefined) throw new Error(`it leads to ${target}, which is not a file of the image`);
    if (!entry.stats.isFile()) throw new Error("it is not a regular file");
    if (entry.stats.size > MAX_ACCOUNT_FILE_BYTES)
      throw new Error(`it exceeds ${MAX_ACCOUNT_FILE_BYTES} bytes`);
    return await readFile(entry.hostPath, "latin1");
  } catch (error) {
    const text = `cannot read ${path} of the image ${image}: ${errorMessage(error)}`;
    throw new RuntimeFailure("unknown-user", text, { cause: error });
  }
}

/** Creates an output file for appending, owned by the user. */
export async function prepareOutput(path: string, owner: Account): Promise<void> {
  try {
    await using file = await open(path, APPEND_FLAGS, 0o644);
    await file.chown(owner.uid, owner.gid);
  } catch (error) {
    throw new RuntimeFailure("launch-failed", `cannot write ${path}: ${(error as Error).message}`, {
      cause: error,
    });
  }
}
