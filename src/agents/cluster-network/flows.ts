// Deletes the conntrack entries that outlive their purpose. A UDP flow has no end, so it would keep its NAT binding to a
// removed backend. Established flows bypass isolation, so those of a removed container would reach the next one that gets
// its address.
import type { Logger } from "../../kernel/ports.ts";
import { runProgram } from "../networks/programs.ts";
import type { RemovedBackend } from "./elements.ts";
import { abortFencedSockets } from "./fenced-sockets.ts";
import type { Fenced } from "./fences.ts";
import { contains, type Layout } from "./layout.ts";
import { FLOW_DUMP_BYTES_MAX, FLOW_DUMP_BYTES_PER_DELETION, REMOVED_MEMBERS_MAX } from "./limits.ts";
import type { NetworkTable } from "./table.ts";

interface Deletion {
  /** Addresses that the flows have. */
  readonly addresses: readonly string[];
  readonly isUdpOnly: boolean;
  /** Options of `conntrack --delete`. */
  readonly filter: readonly string[];
}

/** What tells one container from the next. For those of other agents, only the networks are known. */
interface Holder {
  readonly isLocal: boolean;
  readonly identity: string;
}

const UDP = ["--proto", "udp"];

/** Works in the background, because conntrack scans all connections of the host. */
export class Flows {
  readonly #table: NetworkTable;
  readonly #logger: Logger;
  readonly #holders = new Map<string, Holder>();
  /** The identities of other agents' removed containers, oldest first. */
  readonly #removed = new Map<string, string>();
  /** The deletions in progress, by the address of a removed local container. */
  readonly #local = new Map<string, Promise<void>>();
  #pending: Deletion[] = [];
  #last: Promise<void> = Promise.resolve();
  #hasWarned = false;

  constructor(table: NetworkTable, logger: Logger) {
    this.#table = table;
    this.#logger = logger;
  }

  /** Resolves when no flow of an earlier local container with this address remains. */
  async forgotten(address: string): Promise<void> {
    await this.#local.get(address);
  }

  /** @param addresses of the members that have changed */
  follow(addresses: Iterable<string>): void {
    for (const address of addresses) {
      const old = this.#holders.get(address);
      const current = this.#holderOf(address);
      const previous = old?.identity ?? this.#removed.get(address);
      if (current === undefined) this.#holders.delete(address);
      else this.#holders.set(address, current);
      if (old?.isLocal) {
        if (current?.identity !== previous) this.#local.set(address, this.#forget(address, false));
      } else if (current !== undefined) {
        this.#removed.delete(address);
        if (previous !== undefined && this.#isReused(address, previous, current))
          void this.#forget(address, false);
      } else if (old !== undefined) this.#removeRemote(address, old);
    }
    for (const oldest of this.#removed.keys()) {
      if (this.#removed.size <= REMOVED_MEMBERS_MAX) break;
      this.#removed.delete(oldest);
    }
  }

  /** @param ownAddress the agent's address */
  leaveBackends(backends: readonly RemovedBackend[], ownAddress: string): void {
    for (const { virtualAddress, backend, port } of backends) {
      const source = ["--reply-src", backend, ...(port === undefined ? [] : ["--reply-port-src", `${port}`])];
      // portmap translates a published port of this host once more, so the reply source may not be the backend.
      const isOwn = backend === ownAddress;
      const filter = ["--orig-dst", virtualAddress, ...(isOwn ? [] : source)];
      void this.#delete({
        addresses: isOwn ? [virtualAddress] : [virtualAddress, backend],
        isUdpOnly: true,
        filter,
      });
    }
  }

  /** Ends the TCP connections of this host and its containers with tasks that were declared gone. */
  abort(fenced: Fenced): void {
    if (fenced.addresses.size + fenced.subnets.size + fenced.ports.size > 0)
      void this.#enqueue(() => abortFencedSockets(fenced));
  }

  /** Finds the UDP flows to virtual addresses that began while the nftables table was missing or out of date. */
  sweep({ virtualRange, address: ownAddress }: Layout): void {
    const isStale = (destination: string, source: string) => {
      const { backends = [], ports = [] } = this.#table.virtualAddressAt(destination) ?? {};
      const all = [...backends, ...ports.flatMap((port) => port.backends.map(({ address }) => address))];
      if (all.length === 0) return contains(virtualRange, destination);
      return source === destination || !(all.includes(source) || all.includes(ownAddress));
    };
    void this.#enqueue(async () => {
      const { stdout } = await runProgram(["conntrack", "--dump", ...UDP], {}, "", FLOW_DUMP_BYTES_MAX);
      const flows = stdout.matchAll(/ dst=([\d.]+) .* src=([\d.]+) /g);
      for (const pair of new Set(Array.from(flows, ([, to, from]) => `${to} ${from}`))) {
        const [to = "", from = ""] = pair.split(" ");
        if (isStale(to, from))
          await runProgram(["conntrack", "--delete", ...UDP, "--orig-dst", to, "--reply-src", from]);
      }
    });
  }

  #holderOf(address: string): Holder | undefined {
    const local = this.#table.localMembers.get(address);
    if (local !== undefined) return { isLocal: true, identity: local.owner ?? "" };
    const names = this.#table.members.get(address)?.networks.map(({ name }) => name);
    return names && { isLocal: false, identity: names.toSorted().join(" ") };
  }

  /** A container whose own networks change keeps its connections. */
  #isReused(address: string, previous: string, { isLocal, identity }: Holder): boolean {
    const { changedContainer, adoptedBy } = this.#table.members.get(address) ?? {};
    return !isLocal && identity !== previous && (changedContainer ?? adoptedBy) === undefined;
  }

  /** The container may still run, as on an unreachable agent, so its TCP connections stay until the address is reused. */
  #removeRemote(address: string, { identity }: Holder): void {
    this.#removed.set(address, identity);
    void this.#forget(address, true);
  }

  #forget(address: string, isUdpOnly: boolean): Promise<void> {
    void this.#delete({ addresses: [address], isUdpOnly, filter: ["--orig-src", address] });
    return this.#delete({ addresses: [address], isUdpOnly, filter: ["--reply-src", address] });
  }

  /** Deletions that arrive during a run share the next one. */
  #delete(deletion: Deletion): Promise<void> {
    if (this.#pending.push(deletion) > 1) return this.#last;
    return this.#enqueue(() => deleteFlows(this.#pending.splice(0)));
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    this.#last = this.#last.then(work).catch((error: unknown) => {
      if (!this.#hasWarned) this.#logger.warn("cluster-network.flows-not-deleted", { error });
      this.#hasWarned = true;
    });
    return this.#last;
  }
}

function addressesIn(flows: string): ReadonlySet<string> {
  return new Set(flows.match(/(?<= (?:src|dst)=)\S+/g));
}

/** Lists the flows first, because most addresses have none. */
async function deleteFlows(deletions: readonly Deletion[]): Promise<void> {
  const protocol = deletions.every(({ isUdpOnly }) => isUdpOnly) ? UDP : [];
  const bytesMax = Math.min(deletions.length * FLOW_DUMP_BYTES_PER_DELETION, FLOW_DUMP_BYTES_MAX);
  const listed = await runProgram(["conntrack", "--dump", ...protocol], {}, "", bytesMax);
  const inAll = addressesIn(listed.stdout);
  const inUdp = addressesIn(listed.stdout.match(/^udp .*/gm)?.join("\n") ?? "");
  for (const { addresses, isUdpOnly, filter } of deletions) {
    // A list that is too long is cut off.
    if (listed.succeeded && !addresses.every((each) => (isUdpOnly ? inUdp : inAll).has(each))) continue;
    // The exit code is 1 if no flow matches.
    await runProgram(["conntrack", "--delete", ...(isUdpOnly ? UDP : []), ...filter]);
  }
}
