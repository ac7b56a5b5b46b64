// Translates changes of the agent's table into nft commands on the sets of ruleset.ts. It remembers the elements of
// each row, so the commands for a change cover only what differs.
import { createHash } from "node:crypto";
import { CLUSTER_NETWORK, type VirtualAddress } from "../../contract/cluster-network.ts";
import { assignSlots } from "./backend-slots.ts";
import { type Fenced, fencedIn } from "./fences.ts";
import { NFT_TABLE } from "./limits.ts";
import { slotKey } from "./ruleset.ts";
import type { ChangedKeys, NetworkTable } from "./table.ts";

interface Element {
  readonly set: string;
  readonly key: string;
  /** Only in a map. */
  readonly value?: string;
}

/** The backends of a virtual address, or of one of its ports. */
interface Pool {
  /** Undefined if the backends serve all ports. */
  readonly protocol: string | undefined;
  /** As `ADDRESS`, or with a protocol as `ADDRESS:PORT`. */
  readonly slots: readonly string[];
}

/** By the part of the elements' keys that precedes the slot. No pool is empty. */
type Pools = ReadonlyMap<string, Pool>;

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
  /** By virtual address. */
  readonly #pools = new Map<string, Pools>();
  /** The sets of the named networks that have a member on this agent. */
  #networks: ReadonlyMap<string, string> = new Map();
  /** The sets that contain each member. */
  readonly #members = new Map<string, readonly string[]>();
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
    for (const address of new Set([...members, ...networks.members])) this.#updateMember(batch, address);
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
    const prefixes = [...fenced.subnets].map((subnet) => subnet.replace(/\/.*/, ""));
    const sets = Object.entries({ addresses: [...fenced.addresses], prefixes, ports: [...fenced.ports] });
    const elements = sets.flatMap(([name, keys]) => keys.map((key) => ({ set: `fenced_${name}`, key })));
    this.#setRow(batch, "fences", elements);
    return fenced;
  }

  #updateVirtualAddress(batch: Batch, address: string): readonly RemovedBackend[] {
    const old: Pools = this.#pools.get(address) ?? new Map();
    const current = poolsOf(this.#table.usableAt(address), old);
    if (current.size === 0) this.#pools.delete(address);
    else this.#pools.set(address, current);
    for (const [key, pool] of old)
      for (const element of elementsOnlyIn(pool, current.get(key), key)) batch.delete(element);
    for (const [key, pool] of current)
      for (const element of elementsOnlyIn(pool, old.get(key), key)) batch.add(element);
    return removedUdpBackendsOf(address, old, current);
  }

  #updateMember(batch: Batch, key: string): void {
    const old = this.#members.get(key) ?? [];
    const current = this.#setsOf(key);
    for (const set of old) if (!current.includes(set)) batch.delete({ set, key });
    for (const set of current) if (!old.includes(set)) batch.add({ set, key });
    if (current.length === 0) this.#members.delete(key);
    else this.#members.set(key, current);
  }

  #setsOf(address: string): readonly string[] {
    const sets = this.#table
      .networksOf(address)
      .map(({ name }) => (name === CLUSTER_NETWORK ? "cluster" : this.#networks.get(name)))
      .filter((set) => set !== undefined);
    if (this.#table.localMembers.get(address)?.namespace !== undefined) sets.push("namespaced");
    if (this.#table.isInternal(address)) sets.push("internal");
    return [...new Set(sets)];
  }

  /** @returns the commands to run before and after the element changes, and the members whose elements change */
  #updateNetworks(): Record<"before" | "after" | "members", readonly string[]> {
    const local = [...this.#table.localMembers.keys()].flatMap((address) => this.#table.networksOf(address));
    const current = new Set(local.map(({ name }) => name).filter((name) => name !== CLUSTER_NETWORK));
    const added = [...current].filter((name) => !this.#networks.has(name));
    const removed = [...this.#networks.keys()].filter((name) => !current.has(name));
    if (added.length + removed.length === 0) return { before: [], after: [], members: [] };
    this.#networks = new Map([...current].map((name) => [name, setOf(name)]));
    return {
      before: added.map((name) => `add set ${NFT_TABLE} ${setOf(name)} { type ipv4_addr; }`),
      after: [
        `flush chain ${NFT_TABLE} shared`,
        ...[...this.#networks.values()].map(
          (set) => `add rule ${NFT_TABLE} shared ip saddr @${set} ip daddr @${set} accept`,
        ),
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
    this.#deleted.getOrInsert(`delete element ${NFT_TABLE} ${set}`, []).push(key);
  }

  add({ set, key, value }: Element): void {
    this.#added
      .getOrInsert(`add element ${NFT_TABLE} ${set}`, [])
      .push(value === undefined ? key : `${key} : ${value}`);
  }

  commands(): readonly string[] {
    return [...this.#deleted, ...this.#added].map(([command, items]) => `${command} { ${items.join(", ")} }`);
  }
}

/** A hash, because a framework chooses the network's name. */
function setOf(network: string): string {
  return `network_${createHash("sha256").update(network).digest("hex").slice(0, 20)}`;
}

function poolsOf(value: VirtualAddress | undefined, old: Pools): Pools {
  const pools = new Map<string, Pool>();
  if (value === undefined) return pools;
  const add = (key: string, backends: readonly string[], protocol?: string) => {
    if (backends.length > 0)
      pools.set(key, { protocol, slots: assignSlots(old.get(key)?.slots ?? [], backends) });
  };
  add(value.address, value.backends);
  for (const { protocol, port, backends } of value.ports) {
    const targets = backends.map((each) => `${each.address}:${each.port}`);
    add(`${value.address} . ${protocol} . ${port}`, targets, protocol);
  }
  return pools;
}

function* elementsOnlyIn(
  { protocol, slots }: Pool,
  other: Pool | undefined,
  poolKey: string,
): Generator<Element> {
  if (protocol !== undefined && other === undefined) yield { set: "ports", key: poolKey };
  for (const [slot, backend] of slots.entries()) {
    if (backend === other?.slots[slot]) continue;
    const key = `${poolKey} . ${slotKey(slot)}`;
    if (protocol === undefined) yield { set: "backends", key, value: backend };
    else {
      const [address = "", port = ""] = backend.split(":");
      yield { set: "backend_addresses", key, value: address };
      yield { set: "backend_ports", key, value: port };
    }
  }
}

function removedUdpBackendsOf(virtualAddress: string, old: Pools, current: Pools): readonly RemovedBackend[] {
  if (old.size === 0) return [];
  const kept = udpBackends(current);
  return [...udpBackends(old)]
    .filter((each) => !kept.has(each))
    .map((each) => {
      const [backend = "", port] = each.split(":");
      return { virtualAddress, backend, ...(port !== undefined && { port: Number(port) }) };
    });
}

function udpBackends(pools: Pools): ReadonlySet<string> {
  return new Set([...pools.values()].flatMap(({ protocol, slots }) => (protocol === "tcp" ? [] : slots)));
}
