// A DNS relay for containers that have their own network. They query port 53 of their gateway, which is an address of
// this machine. The agent forwards queries for the cluster's domain to the masters, and all others to the machine's
// resolvers. So the masters need not listen on port 53 and see no external queries.

import { Resolver } from "node:dns/promises";
import { readFile, rename, writeFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { encode } from "dns-packet";
import type { NameServers } from "../agents/ports.ts";
import type { NamesContact } from "../contract/agent-protocol.ts";
import { type Address, ipVersionOf, readAddress } from "../kernel/address.ts";
import type { Tracer } from "../kernel/ports.ts";
import { failureOf } from "../names/answers.ts";
import { type DnsServer, startDnsServer } from "../names/dns-server.ts";
import { Forwarder, type Transport } from "../names/forwarder.ts";
import { LoopSafeForwarder } from "../names/loop-safe-forwarder.ts";
import { machineServers } from "../names/machine-servers.ts";
import { type Message, readMessage } from "../names/read-message.ts";
import { isLoopback } from "./host-ip.ts";

const DNS_PORT = 53;
/** The limit of resolv.conf(5). */
const SERVERS_MAX = 3;
/** How long a query to the masters is retried, to ride out a leader election. Milliseconds. */
const PATIENCE_MS = 4_000;
const PAUSE_MS = 200;
/** How often to try to take over a gateway's port from another agent on this machine, which may exit. Milliseconds. */
const TAKE_OVER_MS = 1_000;
const OTHER_AGENT_MS_MAX = 1_000;

export interface ContainerNames extends NameServers {
  /** Applies the latest DNS settings from the leading master. */
  told(names: NamesContact | null): void;
  close(): void;
}

/** @param file persists the DNS settings, so that they are available before the agent reregisters */
export async function openContainerNames(file: string, tracer: Tracer): Promise<ContainerNames> {
  const known = await readFile(file, "utf8").then(
    (text) => JSON.parse(text) as NamesContact,
    () => null,
  );
  return new Relay(file, known, tracer);
}

class Relay implements ContainerNames {
  readonly #file: string;
  readonly #tracer: Tracer;
  readonly #masters = new Forwarder(() => this.#servers());
  readonly #others = new LoopSafeForwarder(
    machineServers(() => []),
    (upstream) => this.#tracer.warn("dns.forwarding-loop", { upstream }),
  );
  /** By gateway. Null if another agent on this machine serves it. */
  readonly #doors = new Map<string, DnsServer | null>();
  readonly #opening = new Map<string, Promise<boolean>>();
  readonly #timer: NodeJS.Timeout;
  /** Retained when a master sends no settings, because running containers keep querying the domain. */
  #names: NamesContact | null;
  #isTold: boolean;
  #saved: Promise<void> = Promise.resolve();

  constructor(file: string, names: NamesContact | null, tracer: Tracer) {
    this.#file = file;
    this.#names = names;
    this.#isTold = names !== null;
    this.#tracer = tracer;
    this.#timer = setInterval(() => this.#takeOver(), TAKE_OVER_MS).unref();
  }

  told(names: NamesContact | null): void {
    this.#isTold = names !== null;
    if (names === null || JSON.stringify(names) === JSON.stringify(this.#names)) return;
    this.#names = names;
    this.#saved = this.#saved.then(() => this.#save(names));
  }

  async serve(gateways: readonly string[]): Promise<readonly string[]> {
    if (!this.#isTold) return [];
    const own = await Promise.all(
      gateways.map(async (gateway) => ((await this.#open(gateway)) ? [gateway] : [])),
    );
    // Fallbacks for when the agent is down.
    const masters = this.#servers()
      .filter(({ host, port }) => port === DNS_PORT && ipVersionOf(host) !== null && !isLoopback(host))
      .map(({ host }) => host);
    return [...new Set([...own.flat(), ...masters])].slice(0, SERVERS_MAX);
  }

  async resume(gateways: readonly string[]): Promise<void> {
    await Promise.all(gateways.map((gateway) => this.#open(gateway)));
  }

  close(): void {
    clearInterval(this.#timer);
    for (const door of this.#doors.values()) door?.close();
  }

  #servers(): readonly Address[] {
    return (this.#names?.servers ?? []).flatMap((text) => {
      const address = readAddress(text, DNS_PORT);
      return address.ok ? [address.value] : [];
    });
  }

  async #save(names: NamesContact): Promise<void> {
    try {
      await writeFile(`${this.#file}.new`, JSON.stringify(names));
      await rename(`${this.#file}.new`, this.#file);
    } catch (error) {
      this.#tracer.warn("dns.settings-not-saved", { error: String(error) });
    }
  }

  /** @returns whether this or another agent serves the cluster's domain on the gateway */
  #open(gateway: string): Promise<boolean> {
    const before = this.#opening.get(gateway);
    if (before !== undefined) return before;
    const opening = this.#openOnce(gateway).finally(() => this.#opening.delete(gateway));
    this.#opening.set(gateway, opening);
    return opening;
  }

  async #openOnce(gateway: string): Promise<boolean> {
    if (this.#doors.get(gateway) != null) return true;
    if (!isLoopback(gateway) && !isOwnAddress(gateway)) return false;
    const reason = await this.#listen(gateway);
    if (reason === null) return true;
    if (await this.#isAnswered(gateway)) {
      this.#doors.set(gateway, null);
      return true;
    }
    this.#tracer.warn("dns.port-in-use", { address: `${gateway}:${DNS_PORT}`, reason });
    return false;
  }

  /** @returns the reason why the port cannot be bound, or null */
  async #listen(gateway: string): Promise<string | null> {
    let reason: string | null = null;
    const respond = (message: Buffer, transport: Transport) => this.#respond(message, transport, gateway);
    const door = await startDnsServer([gateway], DNS_PORT, respond, (_, why) => {
      reason = why;
    });
    if (reason === null) this.#doors.set(gateway, door);
    return reason;
  }

  #takeOver(): void {
    for (const [gateway, door] of this.#doors) if (door === null) void this.#listen(gateway);
  }

  /** Whether another agent on this machine serves the gateway. */
  async #isAnswered(gateway: string): Promise<boolean> {
    const resolver = new Resolver({ timeout: OTHER_AGENT_MS_MAX, tries: 1 });
    resolver.setServers([gateway]);
    return resolver.resolveSoa(this.#names?.domain ?? "").then(
      () => true,
      () => false,
    );
  }

  async #respond(message: Buffer, transport: Transport, gateway: string): Promise<Buffer | null> {
    const query = readMessage(message);
    if (query === null) return null;
    if (!this.#isOfTasks(query)) return (await this.#others.ask(message, transport)) ?? failureOf(message);
    const deadline = performance.now() + PATIENCE_MS;
    do {
      const answer = await this.#masters.ask(message, transport);
      if (answer !== null) return isLoopback(gateway) ? answer : reachable(answer, gateway);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    } while (performance.now() < deadline);
    return failureOf(message);
  }

  #isOfTasks({ questions = [] }: Message): boolean {
    const domain = this.#names?.domain;
    const name = questions[0]?.name.toLowerCase() ?? "";
    return domain !== undefined && (name === domain || name.endsWith(`.${domain}`));
  }
}

function isOwnAddress(address: string): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((each) => each.address === address));
}

/** Replaces loopback addresses with the gateway, because inside a container 127.0.0.1 is the container itself. */
function reachable(answer: Buffer, gateway: string): Buffer {
  const packet = readMessage(answer);
  const records = [...(packet?.answers ?? []), ...(packet?.additionals ?? [])];
  const within = records.filter((record) => record.type === "A" && isLoopback(record.data));
  if (packet === null || within.length === 0 || ipVersionOf(gateway) !== 4) return answer;
  for (const record of within) Object.assign(record, { data: gateway });
  return encode(packet);
}
