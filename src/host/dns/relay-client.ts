// Controls the process of dns-relay.ts from the agent. The first container that needs a name server starts it.
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { ClusterNetworkOptions } from "../../agents/cluster-network/cluster-network.ts";
import type { DnsContact } from "../../contract/agent-protocol.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { attachCompanion, type CompanionPlace } from "../companion/attach.ts";
import type { Channel } from "../companion/channel.ts";
import { CONTROL_SOCKET } from "../companion/launch.ts";
import { COMPANION_RESTART_DELAY_MS } from "../companion/limits.ts";
import type { ClientLookup, NameQuery } from "./network-names.ts";

export type RelaySettings = Pick<ClusterNetworkOptions, "dir" | "networksDir">;

export type RelayMethods = {
  /** The first call. The relay then takes the sockets of its predecessor. */
  configure(contact: DnsContact | null): Promise<void>;
  /** Idempotent. */
  open(gateway: string): Promise<void>;
  close(gateway: string): Promise<void>;
};

export type AgentMethods = {
  lookUp(query: NameQuery): ClientLookup;
};

export interface RelayPlace extends CompanionPlace {
  readonly settings: RelaySettings;
}

interface RelayClientOptions extends RelayPlace {
  readonly methods: AgentMethods;
  readonly logger: Logger;
  contact(): DnsContact | null;
  /** The process has died, and these gateways must be opened again. */
  onLost(gateways: readonly string[]): void;
}

type RelayChannel = Channel<RelayMethods>;

export class RelayClient {
  readonly #options: RelayClientOptions;
  readonly #gateways = new Set<string>();
  #channel: Promise<RelayChannel | undefined> | undefined;
  #isClosed = false;

  constructor(options: RelayClientOptions) {
    this.#options = options;
  }

  /** Attaches to the relay of an earlier agent process, if there is one. */
  async resume(): Promise<void> {
    if (existsSync(join(this.#options.directory, CONTROL_SOCKET))) await this.#attached();
  }

  /** Rejects if the address cannot be bound. @returns false if the process cannot start, as on a full disk */
  async open(gateway: string): Promise<boolean> {
    const channel = await this.#attached();
    if (channel === undefined) return false;
    await channel.call("open", gateway);
    this.#gateways.add(gateway);
    return true;
  }

  serves(gateway: string): boolean {
    return this.#gateways.has(gateway);
  }

  async release(gateway: string): Promise<void> {
    this.#gateways.delete(gateway);
    await (await this.#channel)?.notify("close", gateway);
  }

  async configure(): Promise<void> {
    await (await this.#channel)?.notify("configure", this.#options.contact());
  }

  close(isNeeded: boolean): void {
    this.#isClosed = true;
    if (!isNeeded) rmSync(this.#options.directory, { recursive: true, force: true });
    void this.#channel?.then((channel) => channel?.close());
  }

  #attached(): Promise<RelayChannel | undefined> {
    this.#channel ??= this.#attach().catch((error: unknown) => {
      this.#options.logger.warn("dns.relay-not-started", { error: errorMessage(error) });
      this.#channel = undefined;
      return undefined;
    });
    return this.#channel;
  }

  async #attach(): Promise<RelayChannel> {
    const entry = new URL("./dns-relay.ts", import.meta.url);
    const channel = await attachCompanion<RelayMethods>({ ...this.#options, entry });
    await channel.call("configure", this.#options.contact());
    void channel.closed.then(() => setTimeout(() => this.#onExit(), COMPANION_RESTART_DELAY_MS).unref());
    return channel;
  }

  #onExit(): void {
    if (this.#isClosed) return;
    const lost = [...this.#gateways];
    this.#gateways.clear();
    this.#channel = undefined;
    this.#options.logger.warn("dns.relay-exited");
    this.#options.onLost(lost);
  }
}
