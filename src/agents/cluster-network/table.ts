// The agent's in-memory copy of the cluster network: peers, virtual addresses and members from the leader, and the
// agent's own containers. The nftables code and the DNS relay read it.
import {
  ADDRESS_LABEL,
  ALIAS_LABEL,
  type FencedTargets,
  INTERNAL_LABEL,
  isStaticAddress,
  LINK_LABEL,
  type Member,
  type NameScope,
  type NetworkChange,
  type NetworkConfig,
  type NetworkMembership,
  SCOPE_LABEL,
  TOP_SCOPE_LABEL,
  type VirtualAddress,
} from "../../contract/cluster-network.ts";
import { hasPorts } from "../../contract/container-options/network-spec.ts";
import { WATCHING_AGENTS_MIN } from "../../contract/network-table/limits.ts";
import type { NetworkInfo } from "../../contract/types.ts";
import type { Address } from "../../kernel/address.ts";
import { overlaps, subnetOf } from "../../kernel/cidr.ts";
import { setOrDelete } from "../../kernel/lists.ts";
import { prefixOf, qualifiedDnsName, type TaskScope } from "../../kernel/namespaced-names.ts";

/** A container of this agent. It is known before it starts, and so before the leader reports it. */
export interface LocalMember extends Pick<Member, "networks">, NameScope {
  readonly namespace?: string;
  /** It has port mappings, which are open to everyone. */
  readonly isPublished?: true;
  /** The id of the container that owns the address. */
  readonly owner?: string | undefined;
}

/** The keys of the rows that have changed or have been removed. */
export interface ChangedKeys {
  readonly subnets: Set<string>;
  readonly virtualAddresses: Set<string>;
  readonly members: Set<string>;
  readonly fences: Set<string>;
}

/** Virtual addresses and names of networks; null for all of them. See NetworkWatchFrame. */
export type Topics = ReadonlySet<string> | null;

const NONE: ReadonlySet<string> = new Set();

export class NetworkTable {
  config: NetworkConfig | null = null;
  /** The masters' DNS HTTP API, which containers in namespaces must not reach. */
  listings: readonly Address[] = [];
  /** VXLAN endpoints by subnet. */
  readonly #peers = new Map<string, string>();
  readonly #publicKeys = new Map<string, string>();
  readonly #byName = new Map<string, VirtualAddress>();
  readonly #byAddress = new Map<string, VirtualAddress>();
  readonly #members = new Map<string, Member>();
  readonly #fences = new Map<string, FencedTargets>();
  readonly #local = new Map<string, LocalMember>();
  /** Member addresses by `NETWORK` and by `NETWORK ALIAS`. */
  readonly #index = new Map<string, Set<string>>();
  #changed = noChanges();
  #watched: Topics = null;
  #wasLarge = false;

  /** Whether agents watch only what they use. It stays true, so that a cluster near the limit does not keep switching. */
  get isLarge(): boolean {
    this.#wasLarge ||= this.#peers.size >= WATCHING_AGENTS_MIN;
    return this.#wasLarge;
  }

  /** What the leader keeps current. */
  get watched(): Topics {
    return this.#watched;
  }

  get peers(): ReadonlyMap<string, string> {
    return this.#peers;
  }

  /** The peers' WireGuard keys, by subnet. */
  get publicKeys(): ReadonlyMap<string, string> {
    return this.#publicKeys;
  }

  /** By name, such as `db.shop.svc` or `db.marathon.l4lb.thisdcos.directory`. */
  get virtualAddresses(): ReadonlyMap<string, VirtualAddress> {
    return this.#byName;
  }

  /** By address, as the leader reports them. */
  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /** By address. */
  get localMembers(): ReadonlyMap<string, LocalMember> {
    return this.#local;
  }

  /** By id. */
  get fences(): ReadonlyMap<string, FencedTargets> {
    return this.#fences;
  }

  virtualAddressAt(address: string): VirtualAddress | undefined {
    return this.#byAddress.get(address);
  }

  /** The virtual address with only the backends that may get new connections. */
  usableAt(address: string): VirtualAddress | undefined {
    const value = this.#byAddress.get(address);
    if (value?.stable === undefined || (this.#watched?.has(address) ?? true)) return value;
    const { stable, backends, ports } = value;
    return {
      ...value,
      backends: backends.filter((each) => stable.includes(each)),
      ports: ports.map((port) => ({
        ...port,
        backends: port.backends.filter((each) => stable.includes(each.address)),
      })),
    };
  }

  watch(topics: Topics): void {
    const old = this.#watched;
    this.#watched = topics;
    if (old === topics) return;
    const affected =
      old === null || topics === null ? this.#byAddress.keys() : old.symmetricDifference(topics);
    for (const address of affected)
      if (this.#byAddress.get(address)?.stable !== undefined) this.#changed.virtualAddresses.add(address);
  }

  /** The networks of the container with this address, whether it is local or not. */
  networksOf(address: string): Member["networks"] {
    const local = this.#local.get(address);
    const reported = this.#members.get(address);
    const isAdopted = local?.namespace === undefined && reported?.adoptedBy !== undefined;
    const isChanged = local?.owner !== undefined && local.owner === reported?.changedContainer;
    return (isAdopted || isChanged ? reported : (local ?? reported))?.networks ?? [];
  }

  /** Whether a container of this agent must reach nothing beyond its networks. */
  isInternal(address: string): boolean {
    return this.#local.has(address) && this.networksOf(address).every(({ isInternal }) => isInternal);
  }

  /** The namespace of a container of this agent. */
  namespaceOf(address: string): string | undefined {
    return this.#local.get(address)?.namespace ?? this.#members.get(address)?.adoptedBy;
  }

  /** The addresses of a network's members, ready or not; with a lower-case alias, only of those that have it. */
  addressesIn(network: string, alias?: string): ReadonlySet<string> {
    return this.#index.get(alias === undefined ? network : `${network} ${alias}`) ?? NONE;
  }

  /** The static address at which a member of the network reaches another one. Both need an address in the same subnet. */
  staticAddressOf(peer: string, { name, address: own }: NetworkMembership): string | undefined {
    if (own === undefined) return undefined;
    const { address = "" } = this.networksOf(peer).find((each) => each.name === name) ?? {};
    const [host = ""] = address.split("/");
    return isStaticAddress(address) && overlaps(subnetOf(own), host) ? host : undefined;
  }

  /** @param infos the container's NetworkInfos on the cluster network; null removes the container */
  setLocal(address: string, infos: readonly NetworkInfo[] | null, scope?: TaskScope, owner?: string): void {
    const published = infos?.some(hasPorts) ? ({ isPublished: true } as const) : {};
    const member = infos && { ...localMember(infos, scope), ...published, owner };
    this.#changeMember(address, () => setOrDelete(this.#local, address, member));
  }

  /** The leader's rows. */
  rows(): readonly NetworkChange[] {
    return [
      ...[...this.#peers].map(([subnet, address]): NetworkChange => {
        const publicKey = this.#publicKeys.get(subnet);
        return { kind: "peer", subnet, address, ...(publicKey !== undefined && { publicKey }) };
      }),
      ...[...this.#members].map(([address, value]): NetworkChange => ({ kind: "member", address, value })),
      ...[...this.#byName].map(([name, value]): NetworkChange => ({ kind: "virtual-address", name, value })),
      ...[...this.#fences].map(([id, value]): NetworkChange => ({ kind: "fence", id, value })),
    ];
  }

  /** Returns what has changed since the previous call. */
  takeChanges(): ChangedKeys {
    const changed = this.#changed;
    this.#changed = noChanges();
    return changed;
  }

  apply(row: NetworkChange): void {
    if (row.kind === "peer") {
      setOrDelete(this.#peers, row.subnet, row.address);
      setOrDelete(this.#publicKeys, row.subnet, row.address === null ? null : (row.publicKey ?? null));
      this.#changed.subnets.add(row.subnet);
    } else if (row.kind === "member")
      this.#changeMember(row.address, () => setOrDelete(this.#members, row.address, row.value));
    else if (row.kind === "virtual-address") this.#setVirtualAddress(row.name, row.value);
    else if (row.kind === "fence") {
      setOrDelete(this.#fences, row.id, row.value);
      this.#changed.fences.add(row.id);
    }
  }

  #setVirtualAddress(name: string, value: VirtualAddress | null): void {
    const old = this.#byName.get(name);
    // The address may already belong to another name.
    if (old !== undefined && this.#byAddress.get(old.address) === old) this.#byAddress.delete(old.address);
    if (value !== null) this.#byAddress.set(value.address, value);
    setOrDelete(this.#byName, name, value);
    for (const each of [old, value]) if (each != null) this.#changed.virtualAddresses.add(each.address);
  }

  #changeMember(address: string, change: () => void): void {
    for (const key of this.#indexKeys(address)) {
      this.#index.get(key)?.delete(address);
      if (this.#index.get(key)?.size === 0) this.#index.delete(key);
    }
    change();
    for (const key of this.#indexKeys(address))
      this.#index.set(key, (this.#index.get(key) ?? new Set<string>()).add(address));
    this.#changed.members.add(address);
  }

  #indexKeys(address: string): readonly string[] {
    return this.networksOf(address).flatMap(({ name, aliases }) => [
      name,
      ...aliases.map((alias) => `${name} ${alias}`),
    ]);
  }
}

function noChanges(): ChangedKeys {
  return { subnets: new Set(), virtualAddresses: new Set(), members: new Set(), fences: new Set() };
}

export function localMember(infos: readonly NetworkInfo[], taskScope?: TaskScope): LocalMember {
  const values = ({ labels }: NetworkInfo, label: string) =>
    (labels?.labels ?? [])
      .filter(({ key }) => key === label)
      .map(({ value = "" }) => value.trim().toLowerCase());
  const addressOf = (info: NetworkInfo) => {
    const address = values(info, ADDRESS_LABEL).find(isStaticAddress);
    return address === undefined ? {} : { address };
  };
  const networks = infos.map((info) => ({
    name: info.name ?? "",
    ...addressOf(info),
    aliases: values(info, ALIAS_LABEL),
    links: values(info, LINK_LABEL),
    isInternal: values(info, INTERNAL_LABEL).includes("true"),
  }));
  const scope = infos.flatMap((info) => values(info, SCOPE_LABEL))[0] ?? null;
  const [topScope] = infos.flatMap((info) => values(info, TOP_SCOPE_LABEL));
  const top = topScope === undefined ? {} : { topScope };
  if (taskScope === undefined) return { networks, scope, ...top };
  const { namespace, sharedNetworks } = taskScope;
  // The master has not checked the networks of a nested container, so a name with another prefix is qualified too.
  const isFinal = (name: string) => sharedNetworks.includes(name) || prefixOf(name) === namespace;
  return {
    networks: networks.map((each) =>
      isFinal(each.name) ? each : { ...each, name: `${namespace}/${each.name}` },
    ),
    scope: qualifiedDnsName(namespace, scope ?? namespace),
    ...top,
    namespace,
  };
}
