// Sets up and tears down container networks with CNI plugins. Each container has a directory under the agent's work
// directory with its network namespace, its attachment record and its name resolution files.

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { CLUSTER_NETWORK } from "../../contract/cluster-network.ts";
import type { DelegatedNetwork } from "../../contract/container-options/delegated-network.ts";
import { BRIDGE, hasPorts } from "../../contract/container-options/network-spec.ts";
import type {
  DelegationSpec,
  JoinedNetwork,
  NetworkRequest,
  NetworkSpec,
} from "../../contract/container-options/network-types.ts";
import { Semaphore } from "../../kernel/concurrency/semaphore.ts";
import { asId, type ContainerId } from "../../kernel/ids.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import type { Logger } from "../../kernel/ports.ts";
import { removeFirewallPlugin } from "../../migrations/agents/firewall-plugin.ts";
import type { ClusterNetwork } from "../cluster-network/cluster-network.ts";
import {
  type Delegate,
  delegateAddresses,
  HOST_ADDRESSES,
  type PreparedHost,
  revokeAddresses,
} from "../cluster-network/delegation.ts";
import { CNI_NETWORK, cniConfiguration } from "../cluster-network/layout.ts";
import { membershipsOf, mergeRequests } from "../cluster-network/local-members.ts";
import { awaitMemberName } from "../cluster-network/member-name.ts";
import { localMember } from "../cluster-network/table.ts";
import { allowInFirewalld, removeFromFirewalld } from "../firewall/firewalld.ts";
import { customSources, localSources } from "../firewall/sources.ts";
import type { DnsServers, Networks } from "../ports.ts";
import { type Attachment, type AttachTarget, attach, detach, planAttachment } from "./attachment.ts";
import { bridgeRepairs, bridgesOf } from "./bridge-link.ts";
import {
  type LoadedConfigurations,
  type NetworkConfiguration,
  readConfigurations,
} from "./configurations.ts";
import { type Bridge, bridgeOf, defaultBridge, type Subnet } from "./default-bridge.ts";
import { type DefaultDns, defaultDnsOf } from "./default-dns.ts";
import { writeEtcFiles } from "./etc-files.ts";
import { bridgeChains, ensureChains } from "./firewall.ts";
import { deleteFlowsOf } from "./flows.ts";
import { bridgeMtu } from "./host-interfaces.ts";
import { applyRepairs } from "./host-repairs.ts";
import type { HostResolver } from "./host-resolver.ts";
import { NETWORK_CHANGES_IN_FLIGHT_MAX } from "./limits.ts";
import { createNamespace, isNamespace, releaseNamespace } from "./namespace.ts";
import { MARKER_VARIABLE, stopOrphanedPlugins } from "./orphaned-plugins.ts";
import {
  hasPortMappings,
  readCachedAttachment,
  readPortMappings,
  restorePortMappings,
} from "./port-mappings.ts";
import { type NetworkRecord, readRecord, recordedOwners, removeRecord, writeRecord } from "./records.ts";
import { addressesIn, type Dns, dnsIn, gatewaysIn } from "./results.ts";
import {
  delegatedLeases,
  type Ownership,
  releaseUnrecorded,
  removeStaleAddresses,
  removeStaleMappings,
} from "./stale-state.ts";
import { removeTranslatedRules } from "./translated-rules.ts";

export interface NetworksOptions {
  /** Under the work directory. Must survive restarts and must not be shared with another agent. */
  readonly dir: string;
  readonly settings: NetworkSettings;
  /** Used unless the CNI result or `defaultDns` sets name servers. Defaults to the host's name servers. */
  readonly nameServers?: DnsServers;
  readonly hostResolver?: HostResolver;
  readonly clusterNetwork?: ClusterNetwork;
  readonly logger: Logger;
}

export interface NetworkSettings {
  /** Directory of CNI network configurations. */
  readonly configurations: string;
  /** Directories of CNI plugins, in search order. */
  readonly plugins: readonly string[];
  /** Subnet of the default bridge; null to pick a subnet that the host has no route to. */
  readonly bridgeSubnet: Subnet | null;
  readonly defaultDns: DefaultDns;
  /** Whether the agent joins the cluster network. Defaults to `auto`: unless the cluster is on the loopback interface. */
  readonly clusterNetwork?: "auto" | "on" | "off";
}

export const DEFAULT_CONFIGURATIONS = "/etc/cni/net.d";
/** The locations used by Debian, upstream CNI releases and RHEL. */
export const DEFAULT_PLUGINS: readonly string[] = ["/usr/lib/cni", "/opt/cni/bin", "/usr/libexec/cni"];

export interface HostNetworks extends Networks {
  /** Resolves once the host may have state of this agent's containers. Until then, a repair does not look at the host. */
  readonly whenInUse: Promise<void>;
  /** Adds the containers' missing rules and port mappings, and removes those of containers that no longer exist. */
  repairContainers(): Promise<void>;
  /** Also repairs the cluster network. */
  repairFirewall(): Promise<void>;
}

/** Has no side effects until a method is called. */
export function createNetworks(options: NetworksOptions): HostNetworks {
  return new CniNetworks(options);
}

/** Requests for the cluster network and for named networks share one attachment. */
interface PlannedRequest {
  readonly request: NetworkRequest;
  readonly attachment: Attachment;
}

const LOOPBACK: NetworkConfiguration = {
  name: "loopback",
  versions: ["0.4.0"],
  plugins: [{ type: "loopback" }],
};

class CniNetworks implements HostNetworks {
  readonly #dir: string;
  readonly #settings: NetworkSettings;
  readonly #nameServers: DnsServers | null;
  readonly #hostResolver: HostResolver | undefined;
  readonly #cluster: ClusterNetwork | undefined;
  readonly #logger: Logger;
  readonly #slots = new Semaphore(NETWORK_CHANGES_IN_FLIGHT_MAX);
  /** The latest operation on each owner's network. Operations are serialized per owner. */
  readonly #changes = new Map<ContainerId, Promise<unknown>>();
  /** Concurrent checks could add the same rule twice. */
  readonly #firewallLock = new Semaphore(1);
  readonly #firstAdds = new Map<string, Promise<void>>();
  readonly #repairLock = new Semaphore(1);
  /** The records of completed networks, for repairs, which every launch causes. Null for the others. */
  readonly #liveRecords = new Map<ContainerId, Promise<NetworkRecord | null>>();
  #onFirstUse: () => void = () => undefined;
  readonly whenInUse = new Promise<void>((resolve) => {
    this.#onFirstUse = resolve;
  });
  #isInUse = false;
  #orphans: Promise<void> | undefined;

  constructor({ dir, settings, nameServers, hostResolver, clusterNetwork, logger }: NetworksOptions) {
    this.#cluster = clusterNetwork;
    this.#hostResolver = hostResolver;
    this.#nameServers = nameServers ?? null;
    this.#dir = resolve(dir);
    this.#settings = settings;
    this.#logger = logger;
  }

  join(owner: ContainerId, spec: NetworkSpec): Promise<JoinedNetwork> {
    return this.#change(
      owner,
      async () => (await this.#find(owner)) ?? this.#setUp(owner, () => this.#create(owner, spec)),
    );
  }

  delegate(owner: ContainerId, spec: DelegationSpec): Promise<DelegatedNetwork> {
    return this.#change(owner, async () => {
      const found = (await readRecord(this.#dirOf(owner)))?.delegated;
      const network = found ?? (await this.#setUp(owner, () => this.#delegate(owner, spec)));
      await this.#nameServers?.serve([network.nameServer], true);
      await removeFirewallPlugin(network.cniConfigDir);
      return network;
    });
  }

  find(owner: ContainerId): Promise<JoinedNetwork | null> {
    return this.#change(owner, () => this.#find(owner));
  }

  async leave(owner: ContainerId): Promise<void> {
    const hasLostRecord = await this.#change(owner, async () => {
      const dir = this.#dirOf(owner);
      const isUnrecorded = isRoot() && (await readRecord(dir)) === null;
      const hasState =
        isUnrecorded && ((await releaseUnrecorded(this.#ownership(), owner)) || existsSync(dir));
      await this.#remove(owner);
      return hasState;
    });
    if (!hasLostRecord) return;
    this.#use();
    await this.repairContainers();
  }

  async owners(): Promise<readonly ContainerId[]> {
    return (await recordedOwners(this.#dir)).map((name) => asId<ContainerId>(name));
  }

  async hostResolvConf(): Promise<string | null> {
    return (await this.#hostResolver?.resolvConf()) ?? null;
  }

  async repairFirewall(): Promise<void> {
    await this.#cluster?.repair();
    await this.repairContainers();
  }

  async repairContainers(): Promise<void> {
    if (isRoot() && (this.#cluster?.ownsHost === true || existsSync(this.#dir))) this.#use();
    if (!this.#isInUse) return;
    await this.#removeOrphans();
    await this.#repairLock.run(async () => {
      const records = await this.#readLiveRecords();
      const attachments = [...records.values()].flatMap((record) => record.attachments);
      for (const bridge of bridgesOf(attachments))
        await applyRepairs(await bridgeRepairs(bridge, attachments));
      if (await this.#firewallLock.run(removeTranslatedRules))
        this.#logger.info("network.saved-rules-removed", {});
      for (const bridge of bridgesOf(attachments)) await this.#ensureBridgeRules(bridge);
      await this.#repairPortMappings(records);
      await removeStaleAddresses(this.#ownership());
      await allowInFirewalld(await localSources(attachments));
    });
  }

  #use(): void {
    this.#isInUse = true;
    this.#onFirstUse();
  }

  #ownership(): Ownership {
    const cluster = this.#cluster;
    return {
      dir: this.#dir,
      configurations: this.#settings.configurations,
      pluginDirs: this.#pluginSearchPath(),
      cluster: cluster?.ownsHost
        ? { leasesDir: cluster.leasesDir, range: cluster.table.config?.range ?? null }
        : null,
      logger: this.#logger,
    };
  }

  async #readLiveRecords(): Promise<ReadonlyMap<ContainerId, NetworkRecord>> {
    const records = new Map<ContainerId, NetworkRecord>();
    for (const owner of await this.owners()) {
      const reading = this.#liveRecords.get(owner) ?? this.#readLiveRecord(owner).catch(() => null);
      this.#liveRecords.set(owner, reading);
      const record = await reading;
      if (record === null) this.#liveRecords.delete(owner);
      else records.set(owner, record);
    }
    return records;
  }

  /** Null unless the owner's network is completely set up. */
  async #readLiveRecord(owner: ContainerId): Promise<NetworkRecord | null> {
    const record = await readRecord(this.#dirOf(owner));
    const isLive = record?.joined !== undefined && (await isNamespace(record.joined.namespace));
    return isLive || record?.delegated != null ? record : null;
  }

  async #ensureBridgeRules(bridge: Bridge): Promise<void> {
    const added = await this.#firewallLock.run(() => ensureChains(bridgeChains(bridge)));
    if (added) this.#logger.info("network.firewall-rules-added", { bridge: bridge.device });
  }

  async #repairPortMappings(records: ReadonlyMap<ContainerId, NetworkRecord>): Promise<void> {
    const found = await readPortMappings();
    if (found === null) return;
    const inEffect = new Set(
      found.filter((each) => each.isInEffect).map(({ network, containerId }) => `${network} ${containerId}`),
    );
    const findMissing = async (owner: ContainerId, record: NetworkRecord | null) =>
      (await this.#publishersOf(owner, record)).filter(
        ([containerId, { network }]) => !inEffect.has(`${network} ${containerId}`),
      );
    // A stale mapping comes first in the chain, so it would shadow a restored one.
    await removeStaleMappings(this.#ownership(), found);
    for (const [owner, record] of records) {
      if ((await findMissing(owner, record)).length === 0) continue;
      await this.#change(owner, async () => {
        for (const [containerId, attachment] of await findMissing(owner, await this.#readLiveRecord(owner))) {
          await restorePortMappings(attachment, { ...this.#targetOf(owner), containerId });
          this.#logger.info("network.port-mappings-restored", { owner, containerId });
        }
      }).catch((error: unknown) => this.#logger.warn("network.firewall-not-repaired", { owner, error }));
    }
  }

  /** The attachments with port mappings: the owner's, or those of the containers that it starts as an executor. */
  async #publishersOf(
    owner: ContainerId,
    record: NetworkRecord | null,
  ): Promise<readonly (readonly [containerId: string, Attachment])[]> {
    const cacheDir = record?.delegated?.cniCacheDir;
    if (cacheDir === undefined)
      return (record?.attachments ?? []).filter(hasPortMappings).map((attachment) => [owner, attachment]);
    const cached = (await delegatedLeases(this.#dirOf(owner))).map(async ({ holder }) => {
      const attachment = await readCachedAttachment(cacheDir, CNI_NETWORK, holder, this.#pluginSearchPath());
      return attachment === null ? [] : [[holder, attachment] as const];
    });
    return (await Promise.all(cached)).flat();
  }

  #change<T>(owner: ContainerId, work: () => Promise<T>): Promise<T> {
    const before = this.#changes.get(owner) ?? Promise.resolve();
    const change = Promise.all([before, this.#removeOrphans()]).then(() => this.#slots.run(work));
    const settled = change
      .catch(() => undefined)
      .then(() => {
        this.#liveRecords.delete(owner);
        if (this.#changes.get(owner) === settled) this.#changes.delete(owner);
      });
    this.#changes.set(owner, settled);
    return change;
  }

  /** Runs once, before the first change. */
  #removeOrphans(): Promise<void> {
    this.#orphans ??= this.owners().then(async (owners) => {
      if (owners.length > 0) await stopOrphanedPlugins(this.#dir);
      // No container is starting, so a lease without a record is stale.
      await this.#cluster?.quarantine
        .release((holder) => !owners.includes(asId<ContainerId>(holder)))
        .catch((error: unknown) => this.#logger.warn("network.not-removed", { error }));
    });
    return this.#orphans;
  }

  async #find(owner: ContainerId): Promise<JoinedNetwork | null> {
    const record = await readRecord(this.#dirOf(owner));
    const exists = record?.joined !== undefined && (await isNamespace(record.joined.namespace));
    if (exists && record !== null) await this.#nameServers?.resume(dnsGateways(record));
    return exists ? (record.joined ?? null) : null;
  }

  async #setUp<T>(owner: ContainerId, create: () => Promise<T>): Promise<T> {
    // Clean up a partial setup left by a crashed agent.
    await this.#remove(owner);
    if (isRoot()) this.#use();
    try {
      return await create();
    } catch (error) {
      await this.#remove(owner).catch((cleanupError: unknown) =>
        this.#logger.warn("network.not-removed", { owner, error: cleanupError }),
      );
      throw error;
    }
  }

  async #delegate(owner: ContainerId, { count, scope }: DelegationSpec): Promise<DelegatedNetwork> {
    const host = await this.#prepareCluster(count + HOST_ADDRESSES);
    const record = { version: 1, attachments: [], ...(scope === undefined ? {} : { scope }) } as const;
    await writeRecord(this.#dirOf(owner), { ...record, delegated: null });
    const delegated = await delegateAddresses(host, this.#delegateOf(owner), count);
    await writeRecord(this.#dirOf(owner), { ...record, delegated });
    await this.#addMembers(owner, { ...record, delegated });
    return delegated;
  }

  async #addMembers(owner: ContainerId, record: NetworkRecord): Promise<void> {
    await Promise.all(
      membershipsOf(record).map(([address, infos, scope]) =>
        this.#cluster?.setLocal(address, infos, scope, owner),
      ),
    );
  }

  /** @param count the addresses that the container needs @param requested those that it asks for */
  async #prepareCluster(count: number, requested: readonly string[] = []): Promise<PreparedHost> {
    if (this.#cluster === undefined) throw new Error("the agent has no cluster network");
    await this.#cluster.quarantine.makeRoom(count, requested);
    return await this.#cluster.prepare();
  }

  async #create(
    owner: ContainerId,
    { networks, hostname = owner, scope }: NetworkSpec,
  ): Promise<JoinedNetwork> {
    if (!isRoot()) throw new Error("container networking requires an agent that runs as root");
    const dir = this.#dirOf(owner);
    const planned = await this.#plan(networks, scope);
    const record: NetworkRecord = {
      version: 1,
      ...(scope === undefined ? {} : { scope }),
      attachments: [...new Set(planned.map(({ attachment }) => attachment))],
    };
    await writeRecord(dir, record);
    const target = this.#targetOf(owner);
    if (!(await createNamespace(target.namespace, target.environment))) {
      // The loopback interface is destroyed with the namespace, so it is not recorded.
      const loopback = await planAttachment(0, { name: "lo", info: {} }, LOOPBACK, this.#pluginSearchPath());
      await attach({ ...loopback, interface: "lo" }, target, async () => undefined);
    }
    for (const attachment of record.attachments) {
      const bridge = bridgeOf(attachment);
      if (bridge !== null) await this.#ensureBridgeRules(bridge);
      await this.#attach(attachment, target, () => writeRecord(dir, record));
    }
    await allowInFirewalld(await localSources(record.attachments));
    const joined = await this.#describe(owner, hostname, planned, record);
    record.joined = joined;
    await writeRecord(dir, record);
    await this.#addMembers(owner, record);
    return joined;
  }

  /**
   * The first ADD on a network runs alone. It creates shared state such as iptables chains, which concurrent ADDs could
   * create twice.
   */
  async #attach(attachment: Attachment, target: AttachTarget, save: () => Promise<void>): Promise<void> {
    const first = this.#firstAdds.get(attachment.network);
    if (first !== undefined) {
      await first;
      return attach(attachment, target, save);
    }
    const adding = attach(attachment, target, save);
    this.#firstAdds.set(
      attachment.network,
      adding.catch(() => undefined),
    );
    return adding;
  }

  async #plan(requests: readonly NetworkRequest[], scope?: TaskScope): Promise<readonly PlannedRequest[]> {
    if (requests.length === 0) return [];
    const loaded = await readConfigurations(this.#settings.configurations);
    const isShared = ({ name }: NetworkRequest) =>
      !loaded.networks.has(name) &&
      name !== BRIDGE &&
      (name === CLUSTER_NETWORK || this.#cluster?.hasSubnet === true);
    const shared = requests.filter(isShared);
    const local = requests.find((request) => !isShared(request));
    if (scope?.isConfined === true && local !== undefined)
      throw new Error(
        `The workload policy of namespace '${scope.namespace}' does not allow the network '${local.name}', which does not isolate namespaces (rule host-network). Use the network ${CLUSTER_NETWORK}`,
      );
    const planned: PlannedRequest[] = [];
    for (const request of requests) {
      const index = new Set(planned.map(({ attachment }) => attachment)).size;
      const attachment = isShared(request)
        ? (planned.find((each) => isShared(each.request))?.attachment ??
          (await this.#planCluster(index, mergeRequests(request, shared))))
        : await this.#planLocal(index, request, loaded);
      planned.push({ request, attachment });
    }
    return planned;
  }

  async #planCluster(index: number, request: NetworkRequest): Promise<Attachment> {
    const requested = request.info.ip_addresses?.flatMap(({ ip_address }) => ip_address ?? []);
    const host = await this.#prepareCluster(1, requested);
    const configuration = cniConfiguration(host.layout, { ...host, hasPortMappings: hasPorts(request.info) });
    return await planAttachment(index, request, configuration, this.#pluginSearchPath());
  }

  async #planLocal(
    index: number,
    request: NetworkRequest,
    { networks, errors }: LoadedConfigurations,
  ): Promise<Attachment> {
    const configured = networks.get(request.name);
    if (configured !== undefined)
      return await planAttachment(index, request, configured, this.#settings.plugins);
    if (request.name !== BRIDGE)
      throw new Error(this.#unknownNetworkMessage(request.name, [...networks.keys()], errors));
    // The bridge also works without iproute2.
    const mtu = await bridgeMtu().catch(() => undefined);
    const bridge = await defaultBridge(this.#settings.bridgeSubnet, hasPorts(request.info), mtu);
    return await planAttachment(index, request, bridge, this.#pluginSearchPath());
  }

  /** Adds the default directories, because the configured ones may contain only custom plugins. */
  #pluginSearchPath(): readonly string[] {
    return [...new Set([...this.#settings.plugins, ...DEFAULT_PLUGINS])];
  }

  #unknownNetworkMessage(name: string, names: readonly string[], errors: readonly string[]): string {
    const others =
      names.length === 0 ? "" : `; available networks: ${names.map((each) => `"${each}"`).join(", ")}`;
    const broken = errors.length === 0 ? "" : `; invalid files: ${errors.join("; ")}`;
    return `CNI network "${name}" not found in ${this.#settings.configurations}${others}${broken}`;
  }

  async #describe(
    owner: ContainerId,
    hostname: string,
    planned: readonly PlannedRequest[],
    record: NetworkRecord,
  ): Promise<JoinedNetwork> {
    const { attachments } = record;
    const networks = planned.map(({ request: { name, info }, attachment }) => ({
      ...info,
      // A Docker parameter can name the network without a NetworkInfo.
      ...(attachment.network === CNI_NETWORK ? { name } : {}),
      ip_addresses: addressesIn(attachment.result),
    }));
    const addresses = networks.flatMap(({ ip_addresses }) =>
      ip_addresses.map(({ ip_address = "" }) => ip_address),
    );
    const dns = mergeDns(
      planned.map(({ request, attachment }) =>
        dnsIn(attachment.result, defaultDnsOf(this.#settings.defaultDns, request)),
      ),
    );
    const gateways = attachments.flatMap(({ result }) => gatewaysIn(result));
    const needsServers = dns.nameservers?.length === 0 && gateways.length > 0;
    const shared = planned.filter(({ attachment }) => attachment.network === CNI_NETWORK);
    const isMember = shared.length > 0;
    const servers = (needsServers ? await this.#nameServers?.serve(gateways, isMember) : undefined) ?? [];
    const {
      namespace,
      networks: memberships,
      ...scope
    } = localMember(
      shared.map(({ request }) => request.info),
      record.scope,
    );
    // The masters know neither aliases nor a namespace's names, and musl accepts the first NXDOMAIN from any server.
    const omitsMasters =
      namespace !== undefined || gateways.some((each) => this.#nameServers?.outlivesAgent?.(each));
    const nameservers =
      isMember && omitsMasters ? servers.filter((each) => gateways.includes(each)) : servers;
    const search = isMember ? this.#nameServers?.searchDomains?.(scope) : [];
    if (nameservers.length > 0) record.nameServers = nameservers;
    const settings = needsServers ? { ...dns, nameservers } : dns;
    const own = memberships[0]?.address?.split("/", 1) ?? addresses;
    const infos = shared.map(({ request }) => request.info);
    const member = this.#cluster && (await awaitMemberName(this.#cluster.table, infos, record.scope));
    const files = await writeEtcFiles(this.#dirOf(owner), hostname, own, settings, search, member?.names);
    const joined = { namespace: this.#targetOf(owner).namespace, hostname, files, networks };
    return member === undefined ? joined : { ...joined, memberAddress: member.address };
  }

  async #remove(owner: ContainerId): Promise<void> {
    const dir = this.#dirOf(owner);
    const record = await readRecord(dir);
    const target = this.#targetOf(owner);
    const namespace = (await isNamespace(target.namespace)) ? target.namespace : "";
    // Before the address is released, because the next container may get it.
    for (const [address] of membershipsOf(record)) void this.#cluster?.setLocal(address, null);
    if (record?.delegated != null) this.#nameServers?.release?.(record.delegated.nameServer);
    const releaseAddresses = async () =>
      await this.#cluster?.quarantine.release((holder) => holder === owner);
    if (record?.delegated !== undefined && this.#cluster !== undefined) {
      await revokeAddresses(this.#cluster.leasesDir, this.#delegateOf(owner));
      await releaseAddresses();
    }
    const errors: unknown[] = [];
    for (const attached of record?.attachments.toReversed() ?? []) {
      const dirs = new Set([...attached.pluginFolders, ...this.#pluginSearchPath()]);
      const attachment = { ...attached, pluginFolders: [...dirs] };
      await removeFromFirewalld(customSources(attachment)).catch((error: unknown) => errors.push(error));
      // The cluster network deletes the flows of its own addresses.
      const beforeRelease =
        attachment.network === CNI_NETWORK ? releaseAddresses : () => deleteFlows(attachment);
      await detach(attachment, { ...target, namespace }, beforeRelease).catch((error: unknown) =>
        errors.push(error),
      );
    }
    await releaseNamespace(target.namespace, target.environment);
    // Keep the record after a failed DEL, so that the next agent start retries it.
    if (errors.length > 0) throw errors[0];
    await removeRecord(dir);
  }

  #dirOf(owner: ContainerId): string {
    return join(this.#dir, owner);
  }

  #delegateOf(owner: ContainerId): Delegate {
    return { owner, dir: this.#dirOf(owner), pluginDirs: this.#pluginSearchPath() };
  }

  #targetOf(owner: ContainerId): AttachTarget {
    return {
      containerId: owner,
      namespace: join(this.#dirOf(owner), "namespace"),
      environment: { [MARKER_VARIABLE]: this.#dir },
    };
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

async function deleteFlows({ result }: Attachment): Promise<void> {
  for (const { ip_address = "" } of addressesIn(result)) await deleteFlowsOf(ip_address);
}

/** The gateway addresses on which this agent, or another agent on this host, serves DNS. */
function dnsGateways({ attachments, nameServers = [] }: NetworkRecord): readonly string[] {
  const gateways = attachments.flatMap(({ result }) => gatewaysIn(result));
  return gateways.filter((gateway) => nameServers.includes(gateway));
}

/** Concatenates the lists of several networks. For `domain`, the last network wins. */
function mergeDns(all: readonly Dns[]): Dns {
  const list = (name: "nameservers" | "search" | "options") => [
    ...new Set(all.flatMap((dns) => dns[name] ?? [])),
  ];
  const domain = all.findLast((dns) => dns.domain !== undefined)?.domain;
  return {
    nameservers: list("nameservers"),
    search: list("search"),
    options: list("options"),
    ...(domain === undefined ? {} : { domain }),
  };
}
