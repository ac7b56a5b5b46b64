// Resolves a user from an image's /etc/passwd and /etc/group. Reads the snapshot's layer directories directly, so
// nothing has to be mounted.
import { type FileHandle, lstat, open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { RuntimeFailure } from "../../../runtime.ts";
import { type Account, findAccount } from "../../accounts.ts";
import { MAX_ACCOUNT_FILE_BYTES } from "../../limits.ts";
import type { Mount } from "../client/methods.ts";

/**
 * Rejects with a RuntimeFailure "unknown-user".
 * @param user empty for root
 */
export async function resolveUser(user: string, image: string, mounts: readonly Mount[]): Promise<Account> {
  if (user === "" || user === "root") return { uid: 0, gid: 0, groups: [0] };
  const layers = layersOf(mounts);
  const [passwd, group] = await Promise.all([
    readFromTopLayer(layers, "etc/passwd"),
    readFromTopLayer(layers, "etc/group"),
  ]);
  const account = findAccount(user, passwd, group);
  if (account !== undefined) return account;
  const reason = `the image ${image} has no user "${user}" in /etc/passwd`;
  throw new RuntimeFailure("unknown-user", `${reason}; use a numeric UID or a user that exists in the image`);
}

/** A snapshot's directories, topmost first: the overlay layers, or the source of a bind mount. */
export function layersOf(mounts: readonly Mount[]): readonly string[] {
  return mounts.flatMap((mount) => {
    if (mount.type !== "overlay") return [mount.source];
    const value = (name: string) =>
      mount.options.find((option) => option.startsWith(`${name}=`))?.slice(name.length + 1);
    const upper = value("upperdir");
    return [...(upper === undefined ? [] : [upper]), ...(value("lowerdir")?.split(":") ?? [])];
  });
}

/** Reads the file from the topmost layer that has it. A whiteout means that it was deleted. */
async function readFromTopLayer(layers: readonly string[], path: string): Promise<string> {
  for (const layer of layers) {
    const found = await lstat(join(layer, path)).catch(() => undefined);
    if (found === undefined) continue;
    // A symlink could point outside the image.
    return found.isFile() && found.size <= MAX_ACCOUNT_FILE_BYTES
      ? await readFile(join(layer, path), "latin1")
      : "";
  }
  return "";
}

/** Creates an output file for appending, owned by the user. */
export async function prepareOutput(path: string, owner: Account): Promise<void> {
  let file: FileHandle | undefined;
  try {
    file = await open(path, "a", 0o644);
    await file.chown(owner.uid, owner.gid);
  } catch (error) {
    throw new RuntimeFailure("launch-failed", `cannot write ${path}: ${(error as Error).message}`, {
      cause: error,
    });
  } finally {
    await file?.close();
  }
}
