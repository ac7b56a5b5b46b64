// Persistent network namespaces: a bind mount on a file keeps the namespace alive without a process.
import { realpath, writeFile } from "node:fs/promises";
import { isMountPoint } from "../runtimes/mount-points.ts";
import { runOrThrow } from "./programs.ts";

/**
 * As with dockerd, every user may listen on any port and send pings. A kernel may lack these sysctls, and an agent in a
 * container may be unable to write them.
 */
const PREPARE = `echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
echo 0 2147483647 >/proc/sys/net/ipv4/ping_group_range
ip link set lo up && echo up
exit 0`;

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
