// Finds leaked container network resources in a network namespace.
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../netns/commands.ts";

/** `useNewContainerd` sets the variable. */
export const PLUGINS = process.env.TEPUI_TEST_CNI_PLUGINS ?? "/usr/lib/cni";
const LEASES = "/var/lib/cni/networks";

/**
 * Returns the veth links, iptables rules, IP leases and mounts that belong to containers. The shared bridge and its
 * chains are ignored.
 * @param inside the command prefix that enters the namespace
 * @param prefix the address prefix
 * @param dir the directory that contains the mounts
 */
export async function networkLeftovers(
  inside: readonly string[],
  prefix: string,
  dir: string,
): Promise<readonly string[]> {
  const [enter = "", ...rest] = inside;
  const lines = async (...args: readonly string[]) => (await run(enter, [...rest, ...args])).split("\n");
  const links = (await lines("ip", "-o", "link")).filter((line) => line.includes("veth"));
  const rules = (await lines("iptables-save")).filter(
    (line) => !line.startsWith("-A TEPUI-") && (line.includes(prefix) || line.includes("id:")),
  );
  const leases = (await readdir(LEASES, { recursive: true }).catch(() => [])).filter((path) =>
    path.includes(`/${prefix}`),
  );
  const mounts = (await readFile("/proc/self/mountinfo", "utf8")).split("\n");
  return [...links, ...rules, ...leases, ...mounts.filter((line) => line.includes(`${dir}/`))];
}

/** Removes the IPAM plugin's state for a subnet. */
export async function removeLeases(prefix: string): Promise<void> {
  for (const name of await readdir(LEASES).catch(() => [])) {
    const last = await readFile(join(LEASES, name, "last_reserved_ip.0"), "utf8").catch(() => "");
    if (last.startsWith(prefix)) await rm(join(LEASES, name), { recursive: true });
  }
}
