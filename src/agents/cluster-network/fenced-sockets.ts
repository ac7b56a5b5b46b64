// Aborts the TCP sockets of this host and its containers whose peer is behind a fence. The table's rules reset a
// connection only when it sends a packet, and a client that waits for a response sends none.
import { readdir, readFile, readlink } from "node:fs/promises";
import { subnetOf } from "../../kernel/cidr.ts";
import { runProgram } from "../networks/programs.ts";
import type { Fenced } from "./fences.ts";
import { FLOW_DUMP_BYTES_MAX, SOCKETS_PER_ABORT_MAX } from "./limits.ts";

interface Socket {
  readonly address: string;
  /** An expression of `ss` that matches only this socket. */
  readonly filter: string;
}

const TUPLE = /src=([\d.]+) dst=([\d.]+) sport=(\d+) dport=(\d+)/g;

/** Does nothing on a kernel without CONFIG_INET_DIAG_DESTROY. */
export async function abortFencedSockets(fenced: Fenced): Promise<void> {
  const { stdout } = await runProgram(["conntrack", "--dump", "--proto", "tcp"], {}, "", FLOW_DUMP_BYTES_MAX);
  const sockets = stdout.split("\n").flatMap((flow) => fencedSockets(flow, fenced));
  if (sockets.length === 0) return;
  for (const pid of await oneProcessPerNetwork()) {
    const own = await localAddresses(pid);
    const filters = sockets.filter(({ address }) => own.has(address)).map(({ filter }) => filter);
    // Without a filter, ss would abort every socket.
    while (filters.length > 0) {
      const filter = filters.splice(0, SOCKETS_PER_ABORT_MAX).join(" or ");
      const enter = ["nsenter", `--net=/proc/${pid}/ns/net`];
      await runProgram([...enter, "ss", "--kill", "--tcp", "--numeric", filter]);
    }
  }
}

/** A flow has one tuple for each end, as that end sends it. So the other tuple has the peer's address without NAT. */
function fencedSockets(flow: string, { addresses, subnets, ports }: Fenced): readonly Socket[] {
  // All agents' subnets have one size.
  const prefix = subnets.values().next().value?.split("/")[1] ?? "32";
  const ends = [...flow.matchAll(TUPLE)];
  return ends.flatMap(([, address = "", to, port, toPort], at) => {
    const [, peer, , peerPort] = ends[1 - at] ?? [];
    if (peer === undefined) return [];
    const isFenced =
      addresses.has(peer) || subnets.has(subnetOf(`${peer}/${prefix}`)) || ports.has(`${peer} . ${peerPort}`);
    return isFenced ? [{ address, filter: `( src ${address}:${port} and dst ${to}:${toPort} )` }] : [];
  });
}

/** The agent has no record of the network namespaces that executors create, such as those of Kubernetes' pods. */
async function oneProcessPerNetwork(): Promise<Iterable<string>> {
  const pids = new Map<string, string>();
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const namespace = await readlink(`/proc/${pid}/ns/net`).catch(() => null);
    if (namespace !== null && !pids.has(namespace)) pids.set(namespace, pid);
  }
  return pids.values();
}

async function localAddresses(pid: string): Promise<ReadonlySet<string>> {
  const routes = await readFile(`/proc/${pid}/net/fib_trie`, "utf8").catch(() => "");
  return new Set(routes.match(/[\d.]+(?=\n(?: +\/.*\n)*? +\/32 host LOCAL)/g));
}
