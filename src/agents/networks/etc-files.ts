// Writes hosts, hostname and resolv.conf for a container with its own network namespace.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { JoinedNetwork } from "../../contract/container-options/network-types.ts";
import { overrideResolvConf, withSearchDomains } from "./resolv-conf.ts";
import type { Dns } from "./results.ts";

const HOST_RESOLVER = "/etc/resolv.conf";
/** Lists systemd-resolved's upstream servers. With systemd-resolved, /etc/resolv.conf lists only the local stub. */
const RESOLVED_RESOLVER = "/run/systemd/resolve/resolv.conf";

/**
 * @param dns overrides the host's settings field by field
 * @param search precedes all other search domains
 */
export async function writeEtcFiles(
  dir: string,
  hostname: string,
  addresses: readonly string[],
  dns: Dns,
  search: readonly string[] = [],
): Promise<JoinedNetwork["files"]> {
  const [first] = addresses;
  const hosts = [
    "127.0.0.1 localhost",
    "::1 localhost ip6-localhost ip6-loopback",
    ...(first === undefined ? [] : [`${first} ${hostname}`]),
  ];
  const texts = {
    hosts: hosts.join("\n"),
    hostname,
    "resolv.conf": withSearchDomains(overrideResolvConf(await readHostResolvConf(dns), dns), search),
  };
  const names = Object.entries(texts);
  await Promise.all(names.map(([name, text]) => writeFile(join(dir, name), `${text.trimEnd()}\n`)));
  return names.map(([name]) => ({ source: join(dir, name), target: `/etc/${name}` }));
}

/** Avoids name servers on the host's loopback interface, which other network namespaces cannot reach. */
async function readHostResolvConf({ nameservers = [] }: Dns): Promise<string> {
  const [hostFile, resolved] = await Promise.all(
    [HOST_RESOLVER, RESOLVED_RESOLVER].map((path) => readFile(path, "utf8").catch(() => "")),
  );
  const isLoopbackServer = (line: string) => /^\s*nameserver\s+(127\.|::1\s*$)/.test(line);
  const lines = (hostFile ?? "").split("\n");
  if (nameservers.length > 0 || !lines.some(isLoopbackServer)) return hostFile ?? "";
  return resolved || lines.filter((line) => !isLoopbackServer(line)).join("\n");
}
