// The files by which a container with a network of its own knows itself and finds others: hosts, hostname, resolv.conf.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { overrideResolvConf } from "./resolv-conf.ts";
import type { Dns } from "./results.ts";
import type { JoinedNetwork } from "./types.ts";

const HOST_RESOLVER = "/etc/resolv.conf";
/** What systemd-resolved asks itself; the file above names only its own address then. */
const RESOLVED_RESOLVER = "/run/systemd/resolve/resolv.conf";

/** @param dns replaces the machine's settings, each by itself */
export async function writeNameFiles(
  folder: string,
  hostname: string,
  addresses: readonly string[],
  dns: Dns,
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
    "resolv.conf": overrideResolvConf(await hostResolver(dns), dns),
  };
  const names = Object.entries(texts);
  await Promise.all(names.map(([name, text]) => writeFile(join(folder, name), `${text.trimEnd()}\n`)));
  return names.map(([name]) => ({ source: join(folder, name), target: `/etc/${name}` }));
}

/** A server on the machine's loopback cannot be reached from another network namespace. */
async function hostResolver({ nameservers = [] }: Dns): Promise<string> {
  const [own, resolved] = await Promise.all(
    [HOST_RESOLVER, RESOLVED_RESOLVER].map((path) => readFile(path, "utf8").catch(() => "")),
  );
  const isWithin = (line: string) => /^\s*nameserver\s+(127\.|::1\s*$)/.test(line);
  const lines = (own ?? "").split("\n");
  if (nameservers.length > 0 || !lines.some(isWithin)) return own ?? "";
  return resolved || lines.filter((line) => !isWithin(line)).join("\n");
}
