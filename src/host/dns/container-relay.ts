// A DNS relay for containers that have their own network. They query port 53 of their gateway, which is an address of
// this machine. The agent resolves the names of the cluster network itself. It forwards other queries for the cluster's
// domain to the masters, and the rest to the machine's resolvers. The masters therefore need not listen on port 53, and
// see no external queries.

import { lookup, Resolver } from "node:dns/promises";
import { readFile, rename, writeFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import type { NetworkTable } from "../../agents/cluster-network/table.ts";
import type { DnsServers } from "../../agents/ports.ts";
import type { DnsContact } from "../../contract/agent-protocol.ts";
import { searchDomains } from "../../contract/cluster-network.ts";
import { Forwarder } from "../../dns/forwarding/forwarder.ts";
import { LoopSafeForwarder } from "../../dns/forwarding/loop-safe-forwarder.ts";
import { systemNameServers } from "../../dns/forwarding/system-servers.ts";
import { type DnsListener, startDnsListener } from "../../dns/protocol/listener.ts";
import { type Address, ipVersionOf, parseAddress } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { isLoopback } from "../net/host-ip.ts";
import { relayResponder } from "./relay-responder.ts";

const DNS_PORT = 53;
/** The limit of resolv.conf(5). */
const SERVERS_MAX = 3;
/** How often to try to take over a gateway's port from another agent on this machine, which may exit. Milliseconds. */
const TAKE_OVER_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;

export interface ContainerDnsRelay extends DnsServers {
  /** Applies the latest DNS settings from the leading master. */
  configure(contact: DnsContact | null): void;
  close(): void;
}

/** @param file persists the DNS settings, so that they are available before the agent reregisters */
export async function openContainerDnsRelay(
  file: string,
  table: NetworkTable,
  logger: Logger,
): Promise<ContainerDnsRelay> {
  const saved = await readFile(file, "utf8").then(
    (text) => JSON.parse(text) as DnsContact,
    () => null,
  );
  return new Relay(file, saved, table, logger);
}

class Relay implements ContainerDnsRelay {
  readonly #file: string;
  readonly #table: NetworkTable;
  readonly #logger: Logger;
  readonly #masters = new Forwarder(() => this.#servers());
  readonly #others = new LoopSafeForwarder(
    systemNameServers(() => []),
    (upstream) => this.#logger.warn("dns.forwarding-loop", { upstream }),
  );
  /** By gateway. Null if another agent on this machine serves it. */
  readonly #listeners = new Map<string, DnsListener | null>();
  readonly #opening = new Map<string, Promise<boolean>>();
  readonly #timer: NodeJS.Timeout;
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
    this.#timer = setInterval(() => this.#takeOver(), TAKE_OVER_MS).unref();
    void this.#findListings();
  }

  configure(contact: DnsContact | null): void {
    this.#isEnabled = contact !== null;
    if (contact === null || JSON.stringify(contact) === JSON.stringify(this.#contact)) return;
    this.#contact = contact;
    void this.#findListings();
    this.#saved = this.#saved.then(() => this.#save(contact));
  }

  searchDomains(scope: string | null): readonly string[] {
    const { config } = this.#table;
    return config === null ? [] : searchDomains(scope, config.domain);
  }

  async serve(gateways: readonly string[], isOnClusterNetwork = false): Promise<readonly string[]> {
    if (!this.#isEnabled && !isOnClusterNetwork) return [];
    const own = await Promise.all(
      gateways.map(async (gateway) => ((await this.#open(gateway)) ? [gateway] : [])),
    );
    // Fallbacks for when the agent is down.
    const masters = (this.#isEnabled ? this.#servers() : [])
      .filter(({ host, port }) => port === DNS_PORT && ipVersionOf(host) !== null && !isLoopback(host))
      .map(({ host }) => host);
    return [...new Set([...own.flat(), ...masters])].slice(0, SERVERS_MAX);
  }

  async resume(gateways: readonly string[]): Promise<void> {
    await Promise.all(gateways.map((gateway) => this.#open(gateway)));
  }

  release(address: string): void {
    this.#listeners.get(address)?.close();
    this.#listeners.delete(address);
  }

  close(): void {
    clearInterval(this.#timer);
    for (const listener of this.#listeners.values()) listener?.close();
  }

  #servers(): readonly Address[] {
    return (this.#contact?.servers ?? []).flatMap((text) => {
      const address = parseAddress(text, DNS_PORT);
      return address.ok ? [address.value] : [];
    });
  }

  async #findListings(): Promise<void> {
    const port = this.#contact?.httpPort;
    if (port === undefined) return;
    const found = await Promise.all(
      this.#servers().map(({ host }) => lookup(host, { all: true, family: 4 }).catch(() => [])),
    );
    const hosts = found
      .flat()
      .map(({ address }) => address)
      .filter((host) => ipVersionOf(host) === 4);
    this.#table.listings = hosts.map((host) => ({ host, port }));
  }

  async #save(contact: DnsContact): Promise<void> {
    try {
      await writeFile(`${this.#file}.new`, JSON.stringify(contact));
      await rename(`${this.#file}.new`, this.#file);
    } catch (error) {
      this.#logger.warn("dns.settings-not-saved", { error: String(error) });
    }
  }

  /** @returns whether this or another agent serves the cluster's domain on the gateway */
  #open(gateway: string): Promise<boolean> {
    const pending = this.#opening.get(gateway);
    if (pending !== undefined) return pending;
    const opening = this.#openOnce(gateway).finally(() => this.#opening.delete(gateway));
    this.#opening.set(gateway, opening);
    return opening;
  }

  async #openOnce(gateway: string): Promise<boolean> {
    if (this.#listeners.get(gateway) != null) return true;
    if (!isLoopback(gateway) && !isOwnAddress(gateway)) return false;
    const reason = await this.#listen(gateway);
    if (reason === null) return true;
    if (await this.#isServedByOtherAgent(gateway)) {
      this.#listeners.set(gateway, null);
      return true;
    }
    this.#logger.warn("dns.port-in-use", { address: `${gateway}:${DNS_PORT}`, reason });
    return false;
  }

  /** @returns the reason why the port cannot be bound, or null */
  async #listen(gateway: string): Promise<string | null> {
    let reason: string | null = null;
    const forwarders = { masters: this.#masters, others: this.#others };
    const respond = relayResponder(
      { ...forwarders, table: this.#table, domain: () => this.#contact?.domain },
      gateway,
    );
    const listener = await startDnsListener([gateway], DNS_PORT, respond, (_, error) => {
      reason = error;
    });
    if (reason === null) this.#listeners.set(gateway, listener);
    return reason;
  }

  #takeOver(): void {
    for (const [gateway, listener] of this.#listeners) if (listener === null) void this.#listen(gateway);
  }

  /** Whether another agent on this machine serves the gateway. */
  async #isServedByOtherAgent(gateway: string): Promise<boolean> {
    const resolver = new Resolver({ timeout: PROBE_TIMEOUT_MS, tries: 1 });
    resolver.setServers([gateway]);
    return resolver.resolveSoa(this.#contact?.domain ?? "").then(
      () => true,
      () => false,
    );
  }
}

function isOwnAddress(address: string): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((each) => each.address === address));
}
