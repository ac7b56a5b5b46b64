// A simulated TCP network of named hosts that implements `Network`. Frames on one connection arrive in order or not at
// all. Connections overtake each other, break, and stall while the path between two hosts is cut.
import type { Connection, ConnectionHandler, Listener, Network, Random } from "../../kernel/ports.ts";
import { below, chance } from "../../kernel/random.ts";
import type { EventLoop, Incarnation, Micros } from "./event-loop.ts";
import type { Trace } from "./trace.ts";

export interface NetworkOptions {
  readonly latencyUs: { readonly low: number; readonly high: number };
  /** A connection breaks when a frame has waited this long on a cut path. */
  readonly sendTimeoutMs: { readonly low: number; readonly high: number };
}

/** The connect timeout. */
const DIAL_TIMEOUT_US = 2_000_000;
/** Upper bound on latency: TCP would retransmit, possibly over another route. */
const LATENCY_US_MAX = 10_000_000;

type Item =
  | { readonly kind: "open" }
  | { readonly kind: "frame"; readonly bytes: Uint8Array }
  | { readonly kind: "close"; readonly reason: string };

/** One endpoint of a connection, with its outgoing queue. */
interface Endpoint {
  readonly host: string;
  readonly life: Incarnation;
  readonly peerHost: string;
  /** The address of the listener. */
  readonly address: string;
  peer: Endpoint | null;
  handler: ConnectionHandler;
  state: "opening" | "open" | "closed";
  /** Frames sent before the connection was open. */
  readonly unsent: Uint8Array[];
  /** In flight, oldest first. */
  readonly sent: Item[];
  sentBytes: number;
  lastArrival: Micros;
  /** The path is cut, and delivery waits until it is restored. */
  stalled: boolean;
}

interface SimConnection extends Connection {
  readonly peerHost: string;
}

interface OpenPort {
  readonly life: Incarnation;
  readonly host: string;
  readonly accept: (connection: Connection) => ConnectionHandler;
}

export interface SimNetworkOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly options: NetworkOptions;
}

export class SimNetwork {
  readonly #deps: SimNetworkOptions;
  readonly #ports = new Map<string, OpenPort>();
  readonly #endpoints = new Set<Endpoint>();
  /** The cut paths, as `from>to`. */
  readonly #cut = new Set<string>();
  /** Sets of hosts that are partitioned from all others, in both directions. */
  readonly #partitions = new Set<ReadonlySet<string>>();
  /** The addresses of listeners behind a firewall that drops their packets. */
  readonly #blocked = new Set<string>();
  /** Latency factor by path. */
  readonly #slow = new Map<string, number>();
  readonly #offlineHosts = new Set<string>();
  readonly #network: Incarnation = { name: "network", alive: true };
  /** Maps a dialed address to the address of the listener. */
  readonly aliases = new Map<string, string>();
  /** For tests: replaces a frame on arrival. Returning null drops it silently. */
  tamper: ((from: string, to: string, frame: Uint8Array) => Uint8Array | null) | null = null;

  /** Observes every delivered frame. */
  watch: ((from: string, to: string, frame: Uint8Array) => void) | null = null;

  constructor(deps: SimNetworkOptions) {
    this.#deps = deps;
  }

  /** Returns the network for one process on a host. */
  port(host: string, life: Incarnation): Network {
    return {
      dial: (address, handler) => this.#dial(host, life, address, handler),
      listen: (address, accept) => this.#listen(host, life, address, accept),
    };
  }

  /** The host at the other end of one of this network's connections. */
  peerOf(connection: Connection): string {
    return (connection as SimConnection).peerHost;
  }

  /** Cuts the path in one direction only. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  restore(from: string, to: string): void {
    if (this.#cut.delete(`${from}>${to}`))
      this.#resume((endpoint) => endpoint.host === from && endpoint.peerHost === to);
  }

  /** Partitions these hosts from all others. @returns a function that heals the partition */
  partition(hosts: ReadonlySet<string>): () => void {
    this.#partitions.add(hosts);
    return () => {
      if (this.#partitions.delete(hosts))
        this.#resume((endpoint) => hosts.has(endpoint.host) !== hosts.has(endpoint.peerHost));
    };
  }

  /** Drops the packets of these listeners' connections. @returns a function that ends the block */
  block(addresses: readonly string[]): () => void {
    for (const address of addresses) this.#blocked.add(address);
    return () => {
      for (const address of addresses) this.#blocked.delete(address);
      this.#resume(({ address }) => addresses.includes(address));
    };
  }

  slow(from: string, to: string, factor: number): void {
    if (factor === 1) this.#slow.delete(`${from}>${to}`);
    else this.#slow.set(`${from}>${to}`, factor);
  }

  healAll(): void {
    this.#cut.clear();
    this.#partitions.clear();
    this.#blocked.clear();
    this.#slow.clear();
    this.#resume(() => true);
  }

  /** The kernel closes the connections of a dead process. Some frames in flight may be lost. */
  processEnded(life: Incarnation): void {
    this.#closePorts(life);
    for (const endpoint of [...this.#endpoints]) {
      if (endpoint.life !== life) continue;
      this.#loseSome(endpoint);
      this.#close(endpoint, "the peer's process ended");
    }
  }

  /** The machine lost power. Its peers are not notified. */
  poweredOff(host: string, life: Incarnation): void {
    this.#offlineHosts.add(host);
    this.#closePorts(life);
    for (const endpoint of [...this.#endpoints]) if (endpoint.life === life) this.#forget(endpoint);
  }

  /** Whether packets pass in both directions. */
  connects(from: string, to: string): boolean {
    return !this.#isCut(from, to) && !this.#isCut(to, from) && !this.#offlineHosts.has(to);
  }

  poweredOn(host: string): void {
    if (this.#offlineHosts.delete(host)) this.#resume((endpoint) => endpoint.peerHost === host);
  }

  /**
   * Resets one connection, like a router that lost its NAT table. Returns false if there is none.
   * @param host restricts the choice to connections from or to this host
   */
  breakOne(host?: string): boolean {
    const matches = ({ state, host: from, peerHost }: Endpoint): boolean =>
      state === "open" && (host === undefined || from === host || peerHost === host);
    const open = [...this.#endpoints].filter(matches);
    const endpoint = open[below(this.#deps.random, Math.max(1, open.length))];
    if (endpoint === undefined) return false;
    this.#loseSome(endpoint);
    const { handler } = endpoint;
    this.#close(endpoint, "connection reset");
    if (endpoint.life.alive) handler.onClose("connection reset");
    return true;
  }

  #dial(host: string, life: Incarnation, dialed: string, handler: ConnectionHandler): Connection {
    const { loop } = this.#deps;
    const address = this.aliases.get(dialed) ?? dialed;
    const peerHost = hostOf(address);
    const endpoint = this.#newEndpoint(host, life, peerHost, address, handler);
    loop.schedule(this.#latency(host, peerHost), this.#network, () => this.#arriveAt(address, endpoint));
    loop.schedule(DIAL_TIMEOUT_US, life, () => {
      if (endpoint.state === "opening") this.#failDial(endpoint, "connect timed out");
    });
    return this.#connection(endpoint);
  }

  async #listen(
    host: string,
    life: Incarnation,
    address: string,
    accept: (connection: Connection) => ConnectionHandler,
  ): Promise<Listener> {
    // A process that was killed between two microtasks must not continue.
    if (!life.alive) return new Promise(() => undefined);
    if (this.#ports.has(address)) throw new Error(`EADDRINUSE: ${address}`);
    this.#ports.set(address, { life, host, accept });
    return {
      address,
      close: async () => {
        this.#ports.delete(address);
        for (const endpoint of [...this.#endpoints]) {
          if (endpoint.life === life && endpoint.state === "open")
            this.#close(endpoint, "the listener closed");
        }
      },
    };
  }

  #arriveAt(address: string, dialer: Endpoint): void {
    if (dialer.state === "closed") return;
    const { loop } = this.#deps;
    const { host, peerHost } = dialer;
    if (this.#drops(dialer)) return;
    const port = this.#ports.get(address);
    if (port === undefined) {
      const refuse = (): void => this.#failDial(dialer, "connection refused", true);
      if (!this.#isCut(peerHost, host)) loop.schedule(this.#latency(peerHost, host), dialer.life, refuse);
      return;
    }
    const acceptor = this.#newEndpoint(port.host, port.life, host, address, silent);
    acceptor.state = "open";
    acceptor.peer = dialer;
    dialer.peer = acceptor;
    this.#send(acceptor, { kind: "open" });
    loop.schedule(0, port.life, () => {
      if (acceptor.state !== "closed") acceptor.handler = port.accept(this.#connection(acceptor));
    });
  }

  #failDial(dialer: Endpoint, reason: string, isRefused = false): void {
    if (dialer.state === "closed") return;
    this.#forget(dialer);
    dialer.handler.onClose(reason, isRefused);
  }

  #connection(endpoint: Endpoint): SimConnection {
    return {
      peerHost: endpoint.peerHost,
      send: (frame) => {
        if (endpoint.state === "closed") return;
        const bytes = frame.slice();
        if (endpoint.state === "opening") endpoint.unsent.push(bytes);
        else this.#send(endpoint, { kind: "frame", bytes });
      },
      bufferedBytes: () => endpoint.sentBytes,
      close: () => this.#close(endpoint, "closed by the peer"),
    };
  }

  #newEndpoint(
    host: string,
    life: Incarnation,
    peerHost: string,
    address: string,
    handler: ConnectionHandler,
  ): Endpoint {
    const endpoint: Endpoint = {
      host,
      life,
      peerHost,
      address,
      peer: null,
      handler,
      state: "opening",
      unsent: [],
      sent: [],
      sentBytes: 0,
      lastArrival: 0,
      stalled: false,
    };
    this.#endpoints.add(endpoint);
    return endpoint;
  }

  #send(endpoint: Endpoint, item: Item): void {
    endpoint.sent.push(item);
    if (item.kind === "frame") endpoint.sentBytes += item.bytes.length;
    if (!endpoint.stalled) this.#scheduleArrival(endpoint);
  }

  #scheduleArrival(endpoint: Endpoint): void {
    const { loop } = this.#deps;
    const arrival = Math.max(
      endpoint.lastArrival,
      loop.now + this.#latency(endpoint.host, endpoint.peerHost),
    );
    endpoint.lastArrival = arrival;
    loop.schedule(arrival - loop.now, this.#network, () => this.#arrive(endpoint));
  }

  #arrive(from: Endpoint): void {
    const { peer } = from;
    if (from.stalled || peer === null || from.sent.length === 0) return;
    const { loop } = this.#deps;
    const { pausedUntil = 0 } = peer.life;
    if (pausedUntil > loop.now) {
      // The kernel buffers the frame until the process resumes.
      loop.schedule(pausedUntil - loop.now, this.#network, () => this.#arrive(from));
      return;
    }
    if (this.#drops(from)) {
      this.#stall(from);
      return;
    }
    const item = from.sent.shift() as Item;
    if (item.kind === "frame") from.sentBytes -= item.bytes.length;
    if (peer.state !== "closed" && peer.life.alive) this.#deliver(from, peer, item);
    else if (from.state === "closed") this.#endpoints.delete(from);
    else this.#reset(from, peer);
  }

  #deliver(from: Endpoint, to: Endpoint, item: Item): void {
    this.#deps.loop.attribute(to.life);
    if (item.kind === "frame") this.#deliverFrame(from, to, item.bytes);
    else if (item.kind === "open") this.#opened(to);
    else {
      this.#forget(to);
      to.handler.onClose(item.reason);
    }
  }

  #deliverFrame(from: Endpoint, to: Endpoint, bytes: Uint8Array): void {
    const { trace } = this.#deps;
    const arrived = this.tamper === null ? bytes : this.tamper(from.host, to.host, bytes);
    if (arrived === null) return;
    trace.text(to.life.name);
    trace.bytes(arrived);
    this.watch?.(from.host, to.host, arrived);
    to.handler.onFrame(arrived);
  }

  #opened(endpoint: Endpoint): void {
    if (endpoint.state !== "opening") return;
    endpoint.state = "open";
    endpoint.handler.onOpen?.();
    for (const bytes of endpoint.unsent.splice(0)) this.#send(endpoint, { kind: "frame", bytes });
  }

  /** Resets a connection that the peer no longer knows. */
  #reset(from: Endpoint, peer: Endpoint): void {
    const { loop } = this.#deps;
    loop.schedule(this.#latency(peer.host, from.host), from.life, () => this.#fail(from, "connection reset"));
  }

  #stall(endpoint: Endpoint): void {
    const { loop, random, options } = this.#deps;
    const { low, high } = options.sendTimeoutMs;
    endpoint.stalled = true;
    loop.schedule((low + below(random, high - low + 1)) * 1_000, endpoint.life, () => {
      if (endpoint.stalled) this.#fail(endpoint, "send timed out");
    });
  }

  #fail(endpoint: Endpoint, reason: string): void {
    if (endpoint.state === "closed") return;
    this.#forget(endpoint);
    endpoint.handler.onClose(reason);
  }

  #resume(isRestored: (endpoint: Endpoint) => boolean): void {
    for (const endpoint of this.#endpoints) {
      if (!endpoint.stalled || !isRestored(endpoint)) continue;
      endpoint.stalled = false;
      for (let i = 0; i < endpoint.sent.length; i++) this.#scheduleArrival(endpoint);
    }
  }

  /** Closes this endpoint. The peer is notified after the frames already sent. */
  #close(endpoint: Endpoint, reason: string): void {
    if (endpoint.state === "closed") return;
    endpoint.state = "closed";
    if (endpoint.peer === null) this.#endpoints.delete(endpoint);
    else this.#send(endpoint, { kind: "close", reason });
  }

  /** Closes this endpoint without notifying the peer. */
  #forget(endpoint: Endpoint): void {
    endpoint.state = "closed";
    endpoint.stalled = false;
    this.#endpoints.delete(endpoint);
    if (endpoint.peer?.state === "closed") this.#endpoints.delete(endpoint.peer);
  }

  #loseSome(endpoint: Endpoint): void {
    const { random } = this.#deps;
    if (endpoint.sent.length === 0 || chance(random, 1 / 2)) return;
    const delivered = below(random, endpoint.sent.length);
    for (const item of endpoint.sent.splice(delivered))
      if (item.kind === "frame") endpoint.sentBytes -= item.bytes.length;
  }

  #closePorts(life: Incarnation): void {
    for (const [address, port] of [...this.#ports]) if (port.life === life) this.#ports.delete(address);
  }

  #drops({ host, peerHost, address }: Endpoint): boolean {
    return this.#isCut(host, peerHost) || this.#offlineHosts.has(peerHost) || this.#blocked.has(address);
  }

  #isCut(from: string, to: string): boolean {
    for (const hosts of this.#partitions) if (hosts.has(from) !== hosts.has(to)) return true;
    return this.#cut.size > 0 && this.#cut.has(`${from}>${to}`);
  }

  #latency(from: string, to: string): Micros {
    const { random, options } = this.#deps;
    const { low, high } = options.latencyUs;
    const usual = low + below(random, high - low + 1);
    // One frame in thirty is delayed, so that connections overtake each other by more than the usual jitter.
    const late = below(random, 30) === 0 ? 1 + below(random, 20) : 1;
    const slow = this.#slow.size > 0 ? (this.#slow.get(`${from}>${to}`) ?? 1) : 1;
    return Math.min(usual * late * slow, LATENCY_US_MAX);
  }
}

const silent: ConnectionHandler = { onFrame: () => undefined, onClose: () => undefined };

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(":"));
}
