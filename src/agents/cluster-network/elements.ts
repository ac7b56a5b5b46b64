// Translates changes of the agent's table into nft commands on the sets of ruleset.ts. It remembers the elements of
// each row, so the commands for a change cover only that row.
import { createHash } from "node:crypto";
import { CLUSTER_NETWORK, type VirtualAddress } from "../../contract/cluster-network.ts";
import { type Fenced, fencedIn } from "./fences.ts";
import { BACKENDS_MAX, NFT_TABLE } from "./limits.ts";
import { slotKey } from "./ruleset.ts";
import type { ChangedKeys, NetworkTable } from "./table.ts";

interface Element {
  readonly set: string;
  readonly key: string;
  /** Only in a map. */
  readonly value?: string;
}

/** A backend that a virtual address no longer has. */
export interface RemovedBackend {
  readonly virtualAddress: string;
  readonly backend: string;
  /** Absent if the backend served all ports. */
  readonly port?: number;
}

export interface Update {
  /** One nft transaction; empty if nothing has changed. */
  readonly script: string;
  readonly removedUdpBackends: readonly RemovedBackend[];
  /** Null unless it may have changed. */
  readonly fenced: Fenced | null;
}

/** The elements that are in the kernel. Discard the object if a script fails. */
export class Elements {
  readonly #table: NetworkTable;
  /** By row, then by the element's text. */
  readonly #rows = new Map<string, ReadonlyMap<string, Element>>();
  readonly #virtualAddresses = new Map<string, VirtualAddress>();
  /** The named networks that have a set: those with a member on this agent. */
  #networks: ReadonlySet<string> = new Set();
  /** The container addresses of all fences, also those that a member has. */
  #fenceAddresses: ReadonlySet<string> = new Set();

  constructor(table: NetworkTable) {
    this.#table = table;
  }

  /** Fills the empty table. */
  initial(): string {
    const { peers, virtualAddresses, members, localMembers, fences } = this.#table;
    return this.update({
      subnets: new Set(peers.keys()),
      virtualAddresses: new Set([...virtualAddresses.values()].map(({ address }) => address)),
      members: new Set([...members.keys(), ...localMembers.keys()]),
      fences: new Set(fences.keys()),
    }).script;
  }

  update(changed: ChangedKeys): Update {
    const { subnets, virtualAddresses, members } = changed;
    const batch = new Batch();
    const networks = this.#updateNetworks();
    // One row, because two subnets have the same endpoint while an agent's old registration lingers.
    if (subnets.size > 0)
      this.#setRow(
        batch,
        "peers",
        [...this.#table.peers.values()].map((key) => ({ set: "peers", key })),
      );
    for (const address of new Set([...members, ...networks.members]))
      this.#setRow(batch, `member ${address}`, this.#memberships(address));
    const listings = this.#table.listings.map(({ host, port }) => ({
      set: "listings",
      key: `${host} . ${port}`,
    }));
    this.#setRow(batch, "listings", listings);
    const removedUdpBackends = [...virtualAddresses].flatMap((address) =>
      this.#updateVirtualAddress(batch, address),
    );
    const fenced = this.#updateFences(batch, changed);
    const script = [...networks.before, ...batch.commands(), ...networks.after].join("\n");
    return { script, removedUdpBackends, fenced };
  }

  #updateFences(batch: Batch, { fences, subnets, members }: ChangedKeys): Fenced | null {
    if (fences.size + subnets.size === 0 && ![...members].some((each) => this.#fenceAddresses.has(each)))
      return null;
    this.#fenceAddresses = new Set([...this.#table.fences.values()].flatMap(({ addresses }) => addresses));
    const fenced = fencedIn(this.#table);
    const elements = (["addresses", "subnets", "ports"] as const).flatMap((name) =>
      [...fenced[name]].map((key) => ({ set: `fenced_${name}`, key })),
    );
    this.#setRow(batch, "fences", elements);
    return fenced;
  }

  #updateVirtualAddress(batch: Batch, address: string): readonly RemovedBackend[] {
    const [old, current] = [this.#virtualAddresses.get(address), this.#table.virtualAddressAt(address)];
    if (current === undefined) this.#virtualAddresses.delete(address);
    else this.#virtualAddresses.set(address, current);
    this.#setRow(batch, `virtual ${address}`, current === undefined ? [] : backendElements(current));
    const kept = udpBackends(current);
    return [...udpBackends(old)].filter(([key]) => !kept.has(key)).map(([, backend]) => backend);
  }

  #memberships(address: string): readonly Element[] {
    const sets = this.#table
      .networksOf(address)
      .filter(({ name }) => name === CLUSTER_NETWORK || this.#networks.has(name))
      .map(({ name }) => setOf(name));
    if (this.#table.localMembers.get(address)?.namespace !== undefined) sets.push("namespaced");
    if (this.#table.isInternal(address)) sets.push("internal");
    return sets.map((set) => ({ set, key: address }));
  }

  /** @returns the commands to run before and after the element changes, and the members whose elements change */
  #updateNetworks(): Record<"before" | "after" | "members", readonly string[]> {
    const local = [...this.#table.localMembers.keys()].flatMap((address) => this.#table.networksOf(address));
    const current = new Set(local.map(({ name }) => name).filter((name) => name !== CLUSTER_NETWORK));
    const added = [...current].filter((name) => !this.#networks.has(name));
    const removed = [...this.#networks].filter((name) => !current.has(name));
    this.#networks = current;
    if (added.length + removed.length === 0) return { before: [], after: [], members: [] };
    return {
      before: added.map((name) => `add set ${NFT_TABLE} ${setOf(name)} { type ipv4_addr; }`),
      after: [
        `flush chain ${NFT_TABLE} shared`,
        ...[...current]
          .map(setOf)
          .map((set) => `add rule ${NFT_TABLE} shared ip saddr @${set} ip daddr @${set} accept`),
        ...removed.map((name) => `delete set ${NFT_TABLE} ${setOf(name)}`),
      ],
      members: [...added, ...removed].flatMap((name) => [...this.#table.addressesIn(name)]),
    };
  }

  #setRow(batch: Batch, row: string, elements: readonly Element[]): void {
    const old = this.#rows.get(row) ?? new Map<string, Element>();
    const current = new Map(elements.map((each) => [`${each.set} ${each.key} ${each.value}`, each]));
    for (const [text, element] of old) if (!current.has(text)) batch.delete(element);
    for (const [text, element] of current) if (!old.has(text)) batch.add(element);
    if (current.size === 0) this.#rows.delete(row);
    else this.#rows.set(row, current);
  }
}

/** Groups element changes into one command per set. Deletions come first, because a key may get a new value. */
class Batch {
  readonly #deleted = new Map<string, string[]>();
  readonly #added = new Map<string, string[]>();

  delete({ set, key }: Element): void {
    append(this.#deleted, `delete element ${NFT_TABLE} ${set}`, key);
  }

  add({ set, key, value }: Element): void {
    append(this.#added, `add element ${NFT_TABLE} ${set}`, value === undefined ? key : `${key} : ${value}`);
  }

  commands(): readonly string[] {
    return [...this.#deleted, ...this.#added].map(([command, items]) => `${command} { ${items.join(", ")} }`);
  }
}

function append(lists: Map<string, string[]>, key: string, item: string): void {
  const list = lists.get(key) ?? [];
  list.push(item);
  lists.set(key, list);
}

/** A hash, because a framework chooses the network's name. */
function setOf(network: string): string {
  if (network === CLUSTER_NETWORK) return "cluster";
  return `network_${createHash("sha256").update(network).digest("hex").slice(0, 20)}`;
}

function backendElements({ address, backends, ports }: VirtualAddress): readonly Element[] {
  return [
    ...backends
      .slice(0, BACKENDS_MAX)
      .map((value, slot) => ({ set: "backends", key: `${address} . ${slotKey(slot)}`, value })),
    ...ports.flatMap(({ protocol, port, backends: targets }) => {
      const key = `${address} . ${protocol} . ${port}`;
      const slots = targets.slice(0, BACKENDS_MAX).flatMap((target, slot) => [
        { set: "backend_addresses", key: `${key} . ${slotKey(slot)}`, value: target.address },
        { set: "backend_ports", key: `${key} . ${slotKey(slot)}`, value: String(target.port) },
      ]);
      return slots.length === 0 ? [] : [{ set: "ports", key }, ...slots];
    }),
  ];
}

function udpBackends(value: VirtualAddress | undefined): ReadonlyMap<string, RemovedBackend> {
  if (value === undefined) return new Map();
  const { address: virtualAddress, backends, ports } = value;
  const all: readonly RemovedBackend[] = [
    ...backends.map((backend) => ({ virtualAddress, backend })),
    ...ports
      .filter(({ protocol }) => protocol === "udp")
      .flatMap((each) => each.backends)
      .map(({ address, port }) => ({ virtualAddress, backend: address, port })),
  ];
  return new Map(all.map((each) => [`${each.backend} ${each.port}`, each]));
}
