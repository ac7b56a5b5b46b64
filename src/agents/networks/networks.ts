// Sets up and tears down container networks with CNI plugins. Each container has a directory under the agent's work
// directory with its network namespace, its attachment record and its name resolution files.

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
import { asId, type ContainerId } from "../../kernel/ids.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { ClusterNetwork } from "../cluster-network/cluster-network.ts";
import {
  type Delegate,
  delegateAddresses,
  type PreparedHost,
  revokeAddresses,
} from "../cluster-network/delegation.ts";
import { CNI_NETWORK, cniConfiguration } from "../cluster-network/layout.ts";
import { membershipsOf, mergeRequests } from "../cluster-network/local-members.ts";
import { localMember } from "../cluster-network/table.ts";
import type { DnsServers, Networks } from "../ports.ts";
import { Semaphore } from "../runtimes/semaphore.ts";
import { type Attachment, type AttachTarget, attach, detach, planAttachment } from "./attachment.ts";
import {
  type LoadedConfigurations,
  type NetworkConfiguration,
  readConfigurations,
} from "./configurations.ts";
import { type Bridge, bridgeOf, defaultBridge, type Subnet } from "./default-bridge.ts";
import { type DefaultDns, defaultDnsOf } from "./default-dns.ts";
import { writeEtcFiles } from "./etc-files.ts";
import { containersWithPortMappings, ensureBridgeRules } from "./firewall.ts";
import type { HostResolver } from "./host-resolver.ts";
import { NETWORK_CHANGES_IN_FLIGHT_MAX } from "./limits.ts";
import { createNamespace, isNamespace, releaseNamespace } from "./namespace.ts";
import { MARKER_VARIABLE, stopOrphanedPlugins } from "./orphaned-plugins.ts";
import { type NetworkRecord, readRecord, recordedOwners, removeRecord, writeRecord } from "./records.ts";
import { addressesIn, type Dns, dnsIn, gatewaysIn } from "./results.ts";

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
  /** Restores the rules and port mappings of the built-in networks if they are missing, as after a firewall reload. */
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
      return network;
    });
  }

  find(owner: ContainerId): Promise<JoinedNetwork | null> {
    return this.#change(owner, () => this.#find(owner));
  }

  leave(owner: ContainerId): Promise<void> {
    return this.#change(owner, () => this.#remove(owner));
  }

  async owners(): Promise<readonly ContainerId[]> {
    return (await recordedOwners(this.#dir)).map((name) => asId<ContainerId>(name));
  }

  async hostResolvConf(): Promise<string | null> {
    return (await this.#hostResolver?.resolvConf()) ?? null;
  }

  async repairFirewall(): Promise<void> {
    await this.#cluster?.repair();
    const bridges = new Map<string, Bridge>();
    const publishers = new Set<ContainerId>();
    for (const owner of await this.owners()) {
      for (const attachment of await this.#liveAttachments(owner)) {
        const bridge = bridgeOf(attachment);
        if (bridge !== null) bridges.set(bridge.device, bridge);
        if (isBuiltIn(attachment) && "portMappings" in attachment.capabilities) publishers.add(owner);
      }
    }
    for (const bridge of bridges.values()) await this.#ensureBridgeRules(bridge);
    if (publishers.size === 0) return;
    const mapped = await containersWithPortMappings();
    for (const owner of publishers)
      if (!mapped.has(owner)) await this.#change(owner, () => this.#restorePortMappings(owner));
  }

  /** Empty unless the owner's network is completely set up. */
  async #liveAttachments(owner: ContainerId): Promise<readonly Attachment[]> {
    const record = await readRecord(this.#dirOf(owner));
    const isLive = record?.joined !== undefined && (await isNamespace(record.joined.namespace));
    return isLive ? record.attachments : [];
  }

  async #ensureBridgeRules(bridge: Bridge): Promise<void> {
    const added = await this.#firewallLock.run(() => ensureBridgeRules(bridge));
    if (added) this.#logger.info("network.firewall-rules-added", { bridge: bridge.device });
  }

  /** Repeats the ADD of the plugins after the first, which is idempotent. */
  async #restorePortMappings(owner: ContainerId): Promise<void> {
    for (const attachment of await this.#liveAttachments(owner)) {
      if (!isBuiltIn(attachment)) continue;
      const plugins = attachment.plugins.slice(1);
      await attach({ ...attachment, plugins }, this.#targetOf(owner), async () => undefined);
      this.#logger.info("network.port-mappings-restored", { owner });
    }
  }

  #change<T>(owner: ContainerId, work: () => Promise<T>): Promise<T> {
    const before = this.#changes.get(owner) ?? Promise.resolve();
    this.#orphans ??= this.#killOrphans();
    const change = Promise.all([before, this.#orphans]).then(() => this.#slots.run(work));
    const settled = change
      .catch(() => undefined)
      .then(() => {
        if (this.#changes.get(owner) === settled) this.#changes.delete(owner);
      });
    this.#changes.set(owner, settled);
    return change;
  }

  async #killOrphans(): Promise<void> {
    if ((await this.owners()).length > 0) await stopOrphanedPlugins(this.#dir);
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
    const host = await this.#prepareCluster();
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

  async #prepareCluster(): Promise<PreparedHost> {
    if (this.#cluster === undefined) throw new Error("the agent has no cluster network");
    return await this.#cluster.prepare();
  }

  async #create(
    owner: ContainerId,
    { networks, hostname = owner, scope }: NetworkSpec,
  ): Promise<JoinedNetwork> {
    if (process.getuid?.() !== 0) throw new Error("container networking requires an agent that runs as root");
    const dir = this.#dirOf(owner);
    const planned = await this.#plan(networks, scope);
    const record: NetworkRecord = {
      version: 1,
      ...(scope === undefined ? {} : { scope }),
      attachments: [...new Set(planned.map(({ attachment }) => attachment))],
    };
    await writeRecord(dir, record);
    const target = this.#targetOf(owner);
    await createNamespace(target.namespace, target.environment);
    // The loopback interface is destroyed with the namespace, so it is not recorded.
    const loopback = await planAttachment(0, { name: "lo", info: {} }, LOOPBACK, this.#pluginSearchPath());
    await attach({ ...loopback, interface: "lo" }, target, async () => undefined);
    for (const attachment of record.attachments) {
      const bridge = bridgeOf(attachment);
      if (bridge !== null) await this.#ensureBridgeRules(bridge);
      await this.#attach(attachment, target, () => writeRecord(dir, record));
    }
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
    const host = await this.#prepareCluster();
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
    const bridge = await defaultBridge(this.#settings.bridgeSubnet, hasPorts(request.info));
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
    const { scope, namespace } = localMember(
      shared.map(({ request }) => request.info),
      record.scope,
    );
    // The masters do not know a namespace's names, and musl accepts the first NXDOMAIN from any server.
    const nameservers =
      isMember && namespace !== undefined ? servers.filter((each) => gateways.includes(each)) : servers;
    const search = isMember ? this.#nameServers?.searchDomains?.(scope) : [];
    if (nameservers.length > 0) record.nameServers = nameservers;
    const settings = needsServers ? { ...dns, nameservers } : dns;
    const files = await writeEtcFiles(this.#dirOf(owner), hostname, addresses, settings, search);
    return { namespace: this.#targetOf(owner).namespace, hostname, files, networks };
  }

  async #remove(owner: ContainerId): Promise<void> {
    const dir = this.#dirOf(owner);
    const record = await readRecord(dir);
    const target = this.#targetOf(owner);
    const namespace = (await isNamespace(target.namespace)) ? target.namespace : "";
    // Before the address is released, because the next container may get it.
    for (const [address] of membershipsOf(record)) void this.#cluster?.setLocal(address, null);
    if (record?.delegated != null) this.#nameServers?.release?.(record.delegated.nameServer);
    if (record?.delegated !== undefined && this.#cluster !== undefined)
      await revokeAddresses(this.#cluster.leasesDir, this.#delegateOf(owner));
    const errors: unknown[] = [];
    for (const attached of record?.attachments.toReversed() ?? []) {
      const dirs = new Set([...attached.pluginFolders, ...this.#pluginSearchPath()]);
      const attachment = { ...attached, pluginFolders: [...dirs] };
      await detach(attachment, { ...target, namespace }).catch((error: unknown) => errors.push(error));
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

function isBuiltIn(attachment: Attachment): boolean {
  return attachment.network === CNI_NETWORK || bridgeOf(attachment) !== null;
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
