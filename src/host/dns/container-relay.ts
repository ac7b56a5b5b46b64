// A DNS relay for containers that have their own network. They query port 53 of their gateway, which is an address of
// this machine. The agent resolves the names of the cluster network itself. It forwards other queries for the cluster's
// domain to the masters, and the rest to the machine's resolvers. The masters therefore need not listen on port 53, and
// see no external queries. Where possible, a process that outlives the agent has the sockets (see dns-relay.ts).

import { lookup, Resolver } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import type { NetworkTable } from "../../agents/cluster-network/table.ts";
import { isInSubnet } from "../../agents/networks/default-bridge.ts";
import { ownAddresses } from "../../agents/networks/host-interfaces.ts";
import type { DnsServers } from "../../agents/ports.ts";
import type { DnsContact } from "../../contract/agent-protocol.ts";
import { type NameScope, searchDomains } from "../../contract/cluster-network.ts";
import { Bindings } from "../../dns/protocol/bindings.ts";
import { openBoth, type SocketPair } from "../../dns/protocol/listener.ts";
import { replaceFile } from "../../files/replace.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { isLoopback, isOwnAddress } from "../net/host-ip.ts";
import { lookUpForClient, type NameQuery } from "./network-names.ts";
import { RelayClient, type RelayPlace } from "./relay-client.ts";
import { type RelaySources, relayResponder } from "./relay-responder.ts";
import { DNS_PORT, relayUpstreams, serversOf } from "./relay-upstreams.ts";

/** The limit of resolv.conf(5). */
const SERVERS_MAX = 3;
const PROBE_TIMEOUT_MS = 1_000;

export interface ContainerDnsRelay extends DnsServers {
  /** Applies the latest DNS settings from the leading master. */
  configure(contact: DnsContact | null): void;
  /** Whether another program holds port 53 of an address that containers query. */
  isBlocked(): boolean;
  /** @param hasContainers whether the relay's process keeps running */
  close(hasContainers: boolean): void;
}

/**
 * @param file persists the DNS settings, so that they are available before the agent reregisters
 * @param place of the relay's process; if undefined, the agent has the sockets itself
 */
export async function openContainerDnsRelay(
  file: string,
  table: NetworkTable,
  logger: Logger,
  place: RelayPlace | undefined,
): Promise<ContainerDnsRelay> {
  const saved = await readFile(file, "utf8").then(
    (text) => JSON.parse(text) as DnsContact,
    () => null,
  );
  const relay = new Relay(file, saved, table, logger);
  if (place !== undefined) await relay.useProcess(place);
  return relay;
}

class Relay implements ContainerDnsRelay {
  readonly #file: string;
  readonly #table: NetworkTable;
  readonly #logger: Logger;
  readonly #lookUp = (query: NameQuery) => lookUpForClient(this.#table, query);
  readonly #sources: RelaySources;
  #process: RelayClient | undefined;
  readonly #bindings = new Bindings(
    (gateway) => this.#listen(gateway),
    (gateway, reason) => void this.#onBindFailure(gateway, reason),
  );
  /** The gateways whose port another agent on this machine held at the latest probe. */
  readonly #shared = new Set<string>();
  /** Retained when a master sends no settings, because running containers keep querying the domain. */
  #contact: DnsContact | null;
  #isEnabled: boolean;
  #saved: Promise<void> = Promise.resolve();

  constructor(file: string, contact: DnsContact | null, table: NetworkTable, logger: Logger) {
    this.#table = table;
    this.#file = file;
    this.#contact = contact;
    this.#isEnabled = contact !== null;
    this.#logger = logger;
    this.#sources = { ...relayUpstreams(() => this.#contact, logger), lookUp: this.#lookUp };
    void this.#findListings();
  }

  async useProcess(place: RelayPlace): Promise<void> {
    this.#process = new RelayClient({
      ...place,
      logger: this.#logger,
      methods: { lookUp: this.#lookUp },
      contact: () => this.#contact,
      onLost: (gateways) => {
        for (const gateway of gateways) this.#bindings.remove(gateway);
        void this.resume(gateways);
      },
    });
    await this.#process.resume();
  }

  configure(contact: DnsContact | null): void {
    this.#isEnabled = contact !== null;
    if (contact === null || JSON.stringify(contact) === JSON.stringify(this.#contact)) return;
    this.#contact = contact;
    void this.#findListings();
    void this.#process?.configure();
    this.#saved = this.#saved.then(() => this.#save(contact));
  }

  searchDomains(scope: NameScope): readonly string[] {
    const { config } = this.#table;
    return config === null ? [] : searchDomains(scope, config.domain);
  }

  async serve(gateways: readonly string[], isOnClusterNetwork = false): Promise<readonly string[]> {
    if (!this.#isEnabled && !isOnClusterNetwork) return [];
    const own = await Promise.all(
      gateways.map(async (gateway) => ((await this.#open(gateway)) ? [gateway] : [])),
    );
    // Fallbacks for when the agent is down.
    const masters = (this.#isEnabled ? serversOf(this.#contact) : [])
      .filter(({ host, port }) => port === DNS_PORT && ipVersionOf(host) !== null && !isLoopback(host))
      .map(({ host }) => host);
    return [...new Set([...own.flat(), ...masters])].slice(0, SERVERS_MAX);
  }

  async resume(gateways: readonly string[]): Promise<void> {
    await Promise.all(gateways.map((gateway) => this.#bindings.add(gateway)));
  }

  release(address: string): void {
    this.#bindings.remove(address);
    void this.#process?.release(address);
  }

  outlivesAgent(gateway: string): boolean {
    return this.#process?.serves(gateway) === true;
  }

  isBlocked(): boolean {
    return this.#bindings.failed.some((gateway) => !this.#shared.has(gateway) && isOwnAddress(gateway));
  }

  close(hasContainers: boolean): void {
    this.#bindings.close();
    this.#process?.close(hasContainers);
  }

  async #findListings(): Promise<void> {
    const port = this.#contact?.httpPort;
    if (port === undefined) return;
    const found = await Promise.all(
      serversOf(this.#contact).map(({ host }) => lookup(host, { all: true, family: 4 }).catch(() => [])),
    );
    const hosts = found
      .flat()
      // A master on this machine also listens on its other interfaces, such as docker0.
      .flatMap(({ address }) => (isOwnAddress(address) ? ownAddresses() : [address]))
      .filter((host) => ipVersionOf(host) === 4);
    this.#table.listings = [...new Set(hosts)].map((host) => ({ host, port }));
  }

  async #save(contact: DnsContact): Promise<void> {
    try {
      await replaceFile(this.#file, JSON.stringify(contact), { isDurable: false });
    } catch (error) {
      this.#logger.warn("dns.settings-not-saved", { error: String(error) });
    }
  }

  /** @returns whether this or another agent serves the cluster's domain on the gateway */
  async #open(gateway: string): Promise<boolean> {
    return (
      isOwnAddress(gateway) && ((await this.#bindings.add(gateway)) || (await this.#servesDomain(gateway)))
    );
  }

  async #listen(gateway: string): Promise<Pick<SocketPair, "close">> {
    // Only `release` closes the sockets of the relay's process.
    if (await this.#process?.open(gateway)) return { close: () => undefined };
    return await openBoth(gateway, DNS_PORT, relayResponder(this.#sources, gateway));
  }

  /** Agents on one machine can share a bridge, but only one of them is on the cluster network. */
  async #onBindFailure(gateway: string, reason: string): Promise<void> {
    const range = this.#table.config?.range;
    const isExclusive = range !== undefined && isInSubnet(gateway, range);
    if (!isExclusive && (await this.#servesDomain(gateway))) this.#shared.add(gateway);
    else this.#logger.warn("dns.port-in-use", { address: `${gateway}:${DNS_PORT}`, reason });
  }

  /** Whether the process that holds the gateway's port serves the cluster's domain. */
  async #servesDomain(gateway: string): Promise<boolean> {
    const resolver = new Resolver({ timeout: PROBE_TIMEOUT_MS, tries: 1 });
    resolver.setServers([gateway]);
    return resolver.resolveSoa(this.#contact?.domain ?? "").then(
      () => true,
      () => false,
    );
  }
}
