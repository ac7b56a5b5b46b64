// Lists the machine's listening sockets and their processes from /proc. Binding the ports to test them could make a
// daemon fail that starts at the same moment.
import { readdir, readFile, readlink } from "node:fs/promises";
import { SocketAddress } from "node:net";

export interface ListeningSocket {
  readonly protocol: "tcp" | "udp";
  readonly host: string;
  readonly port: number;
  readonly inode: string;
}

export interface SocketOwner {
  readonly pid: number;
  readonly argv: readonly string[];
}

/** TCP_LISTEN, and TCP_CLOSE for a UDP socket that is bound but not connected. */
const LISTENING_STATES = { tcp: "0A", udp: "07" };

export async function listeningSockets(): Promise<readonly ListeningSocket[]> {
  const tables = (["tcp", "udp"] as const).flatMap((protocol) =>
    // The IPv6 tables are missing if IPv6 is disabled.
    ["", "6"].map(async (suffix) =>
      parseSockets(protocol, await readFile(`/proc/net/${protocol}${suffix}`, "latin1").catch(() => "")),
    ),
  );
  return (await Promise.all(tables)).flat();
}

function parseSockets(protocol: "tcp" | "udp", table: string): readonly ListeningSocket[] {
  return table.split("\n").flatMap((line) => {
    const { 1: local = "", 3: state, 9: inode = "" } = line.trim().split(/\s+/);
    if (state !== LISTENING_STATES[protocol]) return [];
    const [address = "", port = ""] = local.split(":");
    return { protocol, host: parseHexAddress(address), port: Number.parseInt(port, 16), inode };
  });
}

/** The kernel prints an address as little-endian 32-bit words. */
function parseHexAddress(hex: string): string {
  const bytes = Buffer.from(hex, "hex").swap32();
  if (bytes.length === 4) return bytes.join(".");
  const address = bytes.toString("hex").replace(/(.{4})(?!$)/g, "$1:");
  return new SocketAddress({ address, family: "ipv6" }).address.replace(/^::ffff:(?=\d+\.)/, "");
}

/** Keyed by inode. Only root can see the sockets of other users' processes. */
export async function findOwners(inodes: readonly string[]): Promise<ReadonlyMap<string, SocketOwner>> {
  const owners = new Map<string, SocketOwner>();
  const wanted = new Set(inodes);
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    if (owners.size === wanted.size) break;
    const fds = await readdir(`/proc/${pid}/fd`).catch(() => []);
    const links = await Promise.all(fds.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")));
    for (const link of links) {
      const inode = /^socket:\[(\d+)\]$/.exec(link)?.[1] ?? "";
      if (!wanted.has(inode)) continue;
      const argv = (await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")).split("\0");
      owners.set(inode, { pid: Number(pid), argv });
    }
  }
  return owners;
}
