// Persistent network namespaces: a bind mount on a file keeps the namespace alive without a process.
import { realpath, writeFile } from "node:fs/promises";
import { isMountPoint } from "../runtimes/mount-points.ts";
import { runOrThrow } from "./programs.ts";

/** @param path absolute path of the file to create */
export async function createNamespace(
  path: string,
  environment: Readonly<Record<string, string>>,
): Promise<void> {
  await writeFile(path, "", { flag: "a" });
  await runOrThrow(["unshare", `--net=${path}`, "true"], environment);
}

export async function isNamespace(path: string): Promise<boolean> {
  const real = await realpath(path).catch(() => null);
  return real !== null && (await isMountPoint(real));
}

/** Unmounts the namespace, which the kernel destroys when its last process exits. Idempotent. */
export async function releaseNamespace(
  path: string,
  environment: Readonly<Record<string, string>>,
): Promise<void> {
  while (await isNamespace(path)) await runOrThrow(["umount", "-l", path], environment);
}
