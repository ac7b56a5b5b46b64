// What containers' networks leave on a machine that is a network namespace.
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../netns/commands.ts";

const LEASES = "/var/lib/cni/networks";

/**
 * Ends of cables, rules, leased addresses and mounts that belong to containers. What is there for all of them, the bridge and the
 * chains that it needs, is none.
 * @param inside words that run a program there @param prefix of the addresses @param folder that mounts lie in
 */
export async function traces(
  inside: readonly string[],
  prefix: string,
  folder: string,
): Promise<readonly string[]> {
  const [enter = "", ...rest] = inside;
  const lines = async (...words: readonly string[]) => (await run(enter, [...rest, ...words])).split("\n");
  const links = (await lines("ip", "-o", "link")).filter((line) => line.includes("veth"));
  const rules = (await lines("iptables-save")).filter(
    (line) => line.includes(prefix) || line.includes("id:"),
  );
  const leases = (await readdir(LEASES, { recursive: true }).catch(() => [])).filter((path) =>
    path.includes(`/${prefix}`),
  );
  const mounts = (await readFile("/proc/self/mountinfo", "utf8")).split("\n");
  return [...links, ...rules, ...leases, ...mounts.filter((line) => line.includes(`${folder}/`))];
}

/** What the plugin remembers of a subnet beyond its containers. */
export async function removeLeases(prefix: string): Promise<void> {
  for (const name of await readdir(LEASES).catch(() => [])) {
    const last = await readFile(join(LEASES, name, "last_reserved_ip.0"), "utf8").catch(() => "");
    if (last.startsWith(prefix)) await rm(join(LEASES, name), { recursive: true });
  }
}
