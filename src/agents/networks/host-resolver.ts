// The resolv.conf for containers on the host network. It points to the agent's DNS server on a loopback address, so
// that these containers can resolve task names like containers with their own network namespace.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { replaceFile } from "../../files/replace.ts";
import type { DnsServers } from "../ports.ts";
import { overrideResolvConf, parseResolvConfLines } from "./resolv-conf.ts";

/**
 * External names must still resolve while the agent is down. Masters that serve DNS on port 53 ensure that; without
 * them, the host's name servers are the fallback. They are omitted otherwise, because musl queries all servers in
 * parallel and accepts the first NXDOMAIN.
 * @param servers the agent's address, followed by the masters'
 */
export function hostNetworkResolvConf(hostFile: string, servers: readonly string[]): string {
  const fallbacks = servers.length > 1 ? [] : (parseResolvConfLines(hostFile.split("\n")).nameservers ?? []);
  return overrideResolvConf(hostFile, { nameservers: [...servers, ...fallbacks] });
}

export class HostResolver {
  readonly #file: string;
  readonly #servers: DnsServers;
  /** Derived from the file's path: stable across restarts, and different for each agent on a host. */
  readonly #address: string;
  #writing: Promise<unknown> = Promise.resolve();

  constructor(file: string, servers: DnsServers) {
    const [high = 0, low = 0] = createHash("sha256").update(file).digest();
    this.#file = file;
    this.#servers = servers;
    this.#address = `127.53.${high}.${(low % 254) + 1}`;
  }

  /** Resumes serving DNS for containers that were started before the agent restarted. */
  async resume(): Promise<void> {
    if (existsSync(this.#file)) await this.#servers.resume([this.#address]);
  }

  /**
   * @returns the file's path; null if the cluster has no DNS or the disk is full, in which case the host's file is used
   */
  resolvConf(): Promise<string | null> {
    const written = this.#writing.then(() => this.#write()).catch(() => null);
    this.#writing = written;
    return written;
  }

  async #write(): Promise<string | null> {
    const servers = await this.#servers.serve([this.#address]);
    if (servers.length === 0) return null;
    const hostFile = await readFile("/etc/resolv.conf", "utf8");
    const text = this.#servers.outlivesAgent?.(this.#address)
      ? overrideResolvConf(hostFile, { nameservers: [this.#address] })
      : hostNetworkResolvConf(hostFile, servers);
    if (text === (await readFile(this.#file, "utf8").catch(() => null))) return this.#file;
    // Replace by rename, so that running containers keep the file that they have mounted.
    await replaceFile(this.#file, text, { mode: 0o644, isDurable: false });
    return this.#file;
  }
}
