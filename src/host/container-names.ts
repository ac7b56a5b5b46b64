// Names for containers with a network of their own. They ask port 53 of their gateway, an address of this machine, where the
// agent passes questions on: those for tasks to the masters, all others to the servers that the machine asks. So containers need
// no master on port 53, and masters hear nothing of the rest of the world.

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
/** resolv.conf holds no more (resolv.conf(5)). */
const SERVERS_MAX = 3;
/** Masters may be without a leader for a moment: so long they are asked again. Milliseconds. */
const PATIENCE_MS = 4_000;
const PAUSE_MS = 200;
/** Another agent of this machine that answers at a gateway may end: then this one does. Milliseconds. */
const TAKE_OVER_MS = 1_000;
const OTHER_AGENT_MS_MAX = 1_000;

export interface ContainerNames extends NameServers {
  /** What the leading master has said last. */
  told(names: NamesContact | null): void;
  close(): void;
}

/** @param file where it is kept who answers, for the time before the next registration */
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
  /** By gateway; null where another agent of this machine answers. */
  readonly #doors = new Map<string, DnsServer | null>();
  readonly #opening = new Map<string, Promise<boolean>>();
  readonly #timer: NodeJS.Timeout;
  /** Kept when a master says nothing: containers that were told of the names go on to ask for them. */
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
    // They answer while the agent is away.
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
      this.#tracer.warn("names.not-kept", { error: String(error) });
    }
  }

  /** @returns whether somebody answers there who knows the names */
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
    this.#tracer.warn("names.port-taken", { address: `${gateway}:${DNS_PORT}`, reason });
    return false;
  }

  /** @returns why the port cannot be had; null if it can */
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

  /** By another agent of this machine. */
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

/** What this machine calls its loopback is its gateway to a container: 127.0.0.1 is the container itself there. */
function reachable(answer: Buffer, gateway: string): Buffer {
  const packet = readMessage(answer);
  const records = [...(packet?.answers ?? []), ...(packet?.additionals ?? [])];
  const within = records.filter((record) => record.type === "A" && isLoopback(record.data));
  if (packet === null || within.length === 0 || ipVersionOf(gateway) !== 4) return answer;
  for (const record of within) Object.assign(record, { data: gateway });
  return encode(packet);
}
