// The agent's companion process, which has the sockets of the containers' DNS relay. It asks the agent for the names of
// the cluster network, so there is no second table to keep current. While the agent is down, it uses the agent's files,
// which match the rules in the kernel.
import { setTimeout as sleep } from "node:timers/promises";
import { readSavedTable } from "../../agents/cluster-network/journal.ts";
import { loadLocalMembers } from "../../agents/cluster-network/local-members.ts";
import type { NetworkTable } from "../../agents/cluster-network/table.ts";
import type { DnsContact } from "../../contract/agent-protocol.ts";
import { openBoth, type SocketPair } from "../../dns/protocol/listener.ts";
import type { Channel } from "../companion/channel.ts";
import { type CompanionContext, type CompanionService, runCompanion } from "../companion/companion.ts";
import { AGENT_LOOKUP_TIMEOUT_MS, RELAY_DRAIN_MS_MAX, SAVED_TABLE_CACHE_MS } from "../companion/limits.ts";
import { type ClientLookup, lookUpForClient, type NameQuery } from "./network-names.ts";
import type { AgentMethods, RelayMethods, RelaySettings } from "./relay-client.ts";
import { type RelaySources, relayResponder } from "./relay-responder.ts";
import { DNS_PORT, relayUpstreams } from "./relay-upstreams.ts";

class DnsRelay implements CompanionService<AgentMethods> {
  /** Containers run for as long without their agent. */
  readonly orphanMsMax = Number.POSITIVE_INFINITY;
  readonly #settings: RelaySettings;
  readonly #sockets: CompanionContext["sockets"];
  readonly #sources: RelaySources;
  readonly #gateways = new Map<string, Promise<SocketPair>>();
  #contact: DnsContact | null = null;
  #agent: Channel<AgentMethods> | undefined;
  /** An agent that hangs gets no further queries, which would pile up. */
  #isAgentStalled = false;
  #saved: { readonly table: Promise<NetworkTable>; readonly untilMs: number } | undefined;
  #inFlight = 0;

  constructor(settings: RelaySettings, { sockets, logger }: CompanionContext) {
    this.#settings = settings;
    this.#sockets = sockets;
    this.#sources = {
      ...relayUpstreams(() => this.#contact, logger),
      lookUp: (query) => this.#lookUp(query),
    };
  }

  attach(agent: Channel<AgentMethods>): RelayMethods {
    this.#agent = agent;
    void agent.closed.then(() => {
      this.#agent = undefined;
      this.#saved = undefined;
    });
    return {
      configure: async (contact) => {
        this.#contact = contact;
        await Promise.allSettled((await this.#sockets.inheritedHosts()).map((host) => this.#open(host)));
        this.#sockets.finish();
      },
      open: (gateway) => this.#open(gateway),
      close: (gateway) => this.#close(gateway),
    };
  }

  /** A response must leave through the socket that received the query. */
  async stop(): Promise<void> {
    const deadline = performance.now() + RELAY_DRAIN_MS_MAX;
    do await sleep(1);
    while (this.#inFlight > 0 && performance.now() < deadline);
    await Promise.all([...this.#gateways.keys()].map((gateway) => this.#close(gateway)));
  }

  async #open(gateway: string): Promise<void> {
    const opened = this.#gateways.get(gateway) ?? this.#listen(gateway);
    this.#gateways.set(gateway, opened);
    await opened.catch((error: unknown) => {
      this.#gateways.delete(gateway);
      throw error;
    });
  }

  #listen(gateway: string): Promise<SocketPair> {
    const respond = relayResponder(this.#sources, gateway);
    const counted: typeof respond = (...query) => {
      this.#inFlight++;
      return Promise.resolve(respond(...query)).finally(() => this.#inFlight--);
    };
    return openBoth(gateway, DNS_PORT, counted, this.#sockets);
  }

  async #close(gateway: string): Promise<void> {
    const opened = this.#gateways.get(gateway);
    this.#gateways.delete(gateway);
    (await opened?.catch(() => undefined))?.close();
  }

  async #lookUp(query: NameQuery): Promise<ClientLookup> {
    return (await this.#askAgent(query)) ?? lookUpForClient(await this.#savedTable(), query);
  }

  async #askAgent(query: NameQuery): Promise<ClientLookup | undefined> {
    if (this.#agent === undefined || this.#isAgentStalled) return undefined;
    const response = this.#agent.call("lookUp", query).catch(() => undefined);
    return await new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#isAgentStalled = true;
        resolve(undefined);
      }, AGENT_LOOKUP_TIMEOUT_MS);
      void response.then((result) => {
        clearTimeout(timer);
        this.#isAgentStalled = false;
        this.#saved = undefined;
        resolve(result);
      });
    });
  }

  #savedTable(): Promise<NetworkTable> {
    const now = performance.now();
    if (this.#saved === undefined || now >= this.#saved.untilMs)
      this.#saved = { table: readTable(this.#settings), untilMs: now + SAVED_TABLE_CACHE_MS };
    return this.#saved.table;
  }
}

async function readTable({ dir, networksDir }: RelaySettings): Promise<NetworkTable> {
  const table = await readSavedTable(dir);
  await loadLocalMembers(table, networksDir);
  return table;
}

await runCompanion((settings: RelaySettings, context) => new DnsRelay(settings, context));
