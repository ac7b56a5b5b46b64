// Persistent network namespaces: a bind mount on a file keeps the namespace alive without a process.
import { readFileSync } from "node:fs";
import { realpath, writeFile } from "node:fs/promises";
import { isMountPoint } from "../runtimes/mount-points.ts";
import { runOrThrow } from "./programs.ts";

/**
 * As with dockerd, every user may listen on any port and send pings. A kernel may lack these sysctls, and an agent in a
 * container may be unable to write them.
 */
const PREPARE = readFileSync(new URL("./prepare-namespace.sh", import.meta.url), "utf8");

/**
 * @param path absolute path of the file to create
 * @returns whether the loopback interface is up, which needs iproute2
 */
export async function createNamespace(
  path: string,
  environment: Readonly<Record<string, string>>,
): Promise<boolean> {
  await writeFile(path, "", { flag: "a" });
  return (await runOrThrow(["unshare", `--net=${path}`, "sh", "-c", PREPARE], environment)) !== "";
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
