// Sets up and tears down container networks with CNI plugins. Each container has a directory under the agent's work
// directory with its network namespace, its attachment record and its name resolution files.
import { join, resolve } from "node:path";
import { asId, type ContainerId } from "../../kernel/ids.ts";
import type { Tracer } from "../../kernel/ports.ts";
import type { NameServers, Networks } from "../ports.ts";
import { Slots } from "../runtimes/slots.ts";
import { type Attachment, attach, detach, type Place, planAttachment } from "./attachment.ts";
import { type NetworkConfiguration, readConfigurations } from "./configurations.ts";
import { type DefaultDns, defaultDnsOf } from "./default-dns.ts";
import type { HostResolver } from "./host-resolver.ts";
import { NETWORK_CHANGES_IN_FLIGHT_MAX } from "./limits.ts";
import { writeNameFiles } from "./name-files.ts";
import { isNamespace, makeNamespace, releaseNamespace } from "./namespace.ts";
import { endOrphanedPlugins, MARK } from "./orphaned-plugins.ts";
import { ownBridge, type Subnet } from "./own-bridge.ts";
import { type NetworkRecord, readRecord, recordedOwners, removeRecord, writeRecord } from "./records.ts";
import { addressesIn, type Dns, dnsIn, gatewaysIn } from "./results.ts";
import type { JoinedNetwork, NetworkWish, NetworkWishes } from "./types.ts";
import { BRIDGE, hasPorts } from "./wishes.ts";

export interface NetworksOptions {
  /** Under the work directory. Must survive restarts and must not be shared with another agent. */
  readonly folder: string;
  readonly settings: NetworkSettings;
  /** Used unless the CNI result or `defaultDns` sets name servers. Defaults to the host's name servers. */
  readonly nameServers?: NameServers;
  readonly hostResolver?: HostResolver;
  readonly tracer: Tracer;
}

export interface NetworkSettings {
  /** Directory of CNI network configurations. */
  readonly configurations: string;
  /** Directories of CNI plugins, in search order. */
  readonly plugins: readonly string[];
  /** Subnet of the default bridge; null to pick a subnet that the host has no route to. */
  readonly bridgeSubnet: Subnet | null;
  readonly defaultDns: DefaultDns;
}

export const DEFAULT_CONFIGURATIONS = "/etc/cni/net.d";
/** The locations used by Debian and by upstream CNI releases. */
export const DEFAULT_PLUGINS: readonly string[] = ["/usr/lib/cni", "/opt/cni/bin"];

/** Has no side effects until a method is called. */
export function createNetworks(options: NetworksOptions): Networks {
  return new CniNetworks(options);
}

const LOOPBACK: NetworkConfiguration = {
  name: "loopback",
  versions: ["0.4.0"],
  plugins: [{ type: "loopback" }],
};

class CniNetworks implements Networks {
  readonly #folder: string;
  readonly #settings: NetworkSettings;
  readonly #nameServers: NameServers | null;
  readonly #hostResolver: HostResolver | undefined;
  readonly #tracer: Tracer;
  readonly #slots = new Slots(NETWORK_CHANGES_IN_FLIGHT_MAX);
  /** The latest operation on each owner's network. Operations are serialized per owner. */
  readonly #changes = new Map<ContainerId, Promise<unknown>>();
  readonly #firsts = new Map<string, Promise<void>>();
  #orphans: Promise<void> | undefined;

  constructor({ folder, settings, nameServers, hostResolver, tracer }: NetworksOptions) {
    this.#hostResolver = hostResolver;
    this.#nameServers = nameServers ?? null;
    this.#folder = resolve(folder);
    this.#settings = settings;
    this.#tracer = tracer;
  }

  join(owner: ContainerId, wishes: NetworkWishes): Promise<JoinedNetwork> {
    return this.#change(owner, async () => {
      const found = await this.#find(owner);
      if (found !== null) return found;
      // Clean up a partial setup left by a crashed agent.
      await this.#remove(owner);
      try {
        return await this.#make(owner, wishes);
      } catch (error) {
        await this.#remove(owner).catch((left: unknown) =>
          this.#tracer.warn("network.not-removed", { owner, left }),
        );
        throw error;
      }
    });
  }

  find(owner: ContainerId): Promise<JoinedNetwork | null> {
    return this.#change(owner, () => this.#find(owner));
  }

  leave(owner: ContainerId): Promise<void> {
    return this.#change(owner, () => this.#remove(owner));
  }

  async owners(): Promise<readonly ContainerId[]> {
    return (await recordedOwners(this.#folder)).map((name) => asId<ContainerId>(name));
  }

  async hostResolvConf(): Promise<string | null> {
    return (await this.#hostResolver?.resolvConf()) ?? null;
  }

  #change<T>(owner: ContainerId, work: () => Promise<T>): Promise<T> {
    const before = this.#changes.get(owner) ?? Promise.resolve();
    this.#orphans ??= this.#endOrphans();
    const change = Promise.all([before, this.#orphans]).then(() => this.#slots.run(work));
    const settled = change
      .catch(() => undefined)
      .then(() => {
        if (this.#changes.get(owner) === settled) this.#changes.delete(owner);
      });
    this.#changes.set(owner, settled);
    return change;
  }

  async #endOrphans(): Promise<void> {
    if ((await this.owners()).length > 0) await endOrphanedPlugins(this.#folder);
  }

  async #find(owner: ContainerId): Promise<JoinedNetwork | null> {
    const record = await readRecord(this.#folderOf(owner));
    const isThere = record?.joined !== undefined && (await isNamespace(record.joined.namespace));
    if (isThere && record !== null) await this.#nameServers?.resume(answeredGateways(record));
    return isThere ? (record.joined ?? null) : null;
  }

  async #make(owner: ContainerId, { networks, hostname = owner }: NetworkWishes): Promise<JoinedNetwork> {
    if (process.getuid?.() !== 0) throw new Error("container networking requires an agent that runs as root");
    const folder = this.#folderOf(owner);
    const record: NetworkRecord = { version: 1, attachments: await this.#plan(networks) };
    await writeRecord(folder, record);
    const place = this.#placeOf(owner);
    await makeNamespace(place.namespace, place.environment);
    // The loopback interface is destroyed with the namespace, so it is not recorded.
    const loopback = await planAttachment(0, { name: "lo", info: {} }, LOOPBACK, this.#ownPlugins());
    await attach({ ...loopback, interface: "lo" }, place, async () => undefined);
    for (const attachment of record.attachments) {
      await this.#attach(attachment, place, () => writeRecord(folder, record));
    }
    const joined = await this.#describe(owner, hostname, networks, record);
    record.joined = joined;
    await writeRecord(folder, record);
    return joined;
  }

  /**
   * The first ADD on a network runs alone. It creates shared state such as iptables chains, which concurrent ADDs could
   * create twice.
   */
  async #attach(attachment: Attachment, place: Place, save: () => Promise<void>): Promise<void> {
    const first = this.#firsts.get(attachment.network);
    if (first !== undefined) {
      await first;
      return attach(attachment, place, save);
    }
    const adding = attach(attachment, place, save);
    this.#firsts.set(
      attachment.network,
      adding.catch(() => undefined),
    );
    return adding;
  }

  async #plan(wishes: readonly NetworkWish[]): Promise<readonly Attachment[]> {
    if (wishes.length === 0) return [];
    const { networks, faults } = await readConfigurations(this.#settings.configurations);
    return Promise.all(
      wishes.map(async (wish, index) => {
        const configured = networks.get(wish.name);
        if (configured !== undefined) return planAttachment(index, wish, configured, this.#settings.plugins);
        if (wish.name !== BRIDGE) throw new Error(this.#unknown(wish.name, [...networks.keys()], faults));
        return planAttachment(
          index,
          wish,
          await ownBridge(this.#settings.bridgeSubnet, hasPorts(wish.info)),
          this.#ownPlugins(),
        );
      }),
    );
  }

  /** Adds the default directories, because the configured ones may contain only custom plugins. */
  #ownPlugins(): readonly string[] {
    return [...new Set([...this.#settings.plugins, ...DEFAULT_PLUGINS])];
  }

  #unknown(name: string, names: readonly string[], faults: readonly string[]): string {
    const others =
      names.length === 0 ? "" : `; available networks: ${names.map((each) => `"${each}"`).join(", ")}`;
    const broken = faults.length === 0 ? "" : `; invalid files: ${faults.join("; ")}`;
    return `CNI network "${name}" not found in ${this.#settings.configurations}${others}${broken}`;
  }

  async #describe(
    owner: ContainerId,
    hostname: string,
    wishes: readonly NetworkWish[],
    record: NetworkRecord,
  ): Promise<JoinedNetwork> {
    const { attachments } = record;
    const networks = wishes.map(({ info }, i) => ({
      ...info,
      ip_addresses: addressesIn(attachments[i]?.result),
    }));
    const addresses = networks.flatMap(({ ip_addresses }) =>
      ip_addresses.map(({ ip_address = "" }) => ip_address),
    );
    const dns = mergedDns(
      wishes.map((wish, i) => dnsIn(attachments[i]?.result, defaultDnsOf(this.#settings.defaultDns, wish))),
    );
    const gateways = attachments.flatMap(({ result }) => gatewaysIn(result));
    const needsServers = dns.nameservers?.length === 0 && gateways.length > 0;
    const nameservers = (needsServers ? await this.#nameServers?.serve(gateways) : undefined) ?? [];
    if (nameservers.length > 0) record.nameServers = nameservers;
    const settings = needsServers ? { ...dns, nameservers } : dns;
    const files = await writeNameFiles(this.#folderOf(owner), hostname, addresses, settings);
    return { namespace: this.#placeOf(owner).namespace, hostname, files, networks };
  }

  async #remove(owner: ContainerId): Promise<void> {
    const folder = this.#folderOf(owner);
    const record = await readRecord(folder);
    const place = this.#placeOf(owner);
    const namespace = (await isNamespace(place.namespace)) ? place.namespace : "";
    const faults: unknown[] = [];
    for (const attached of record?.attachments.toReversed() ?? []) {
      const folders = new Set([...attached.pluginFolders, ...this.#ownPlugins()]);
      const attachment = { ...attached, pluginFolders: [...folders] };
      await detach(attachment, { ...place, namespace }).catch((error: unknown) => faults.push(error));
    }
    await releaseNamespace(place.namespace, place.environment);
    // Keep the record after a failed DEL, so that the next agent start retries it.
    if (faults.length > 0) throw faults[0];
    await removeRecord(folder);
  }

  #folderOf(owner: ContainerId): string {
    return join(this.#folder, owner);
  }

  #placeOf(owner: ContainerId): Place {
    return {
      containerId: owner,
      namespace: join(this.#folderOf(owner), "namespace"),
      environment: { [MARK]: this.#folder },
    };
  }
}

/** The gateway addresses on which this agent, or another agent on this host, serves DNS. */
function answeredGateways({ attachments, nameServers = [] }: NetworkRecord): readonly string[] {
  const gateways = attachments.flatMap(({ result }) => gatewaysIn(result));
  return gateways.filter((gateway) => nameServers.includes(gateway));
}

/** Concatenates the lists of several networks. For `domain`, the last network wins. */
function mergedDns(all: readonly Dns[]): Dns {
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
