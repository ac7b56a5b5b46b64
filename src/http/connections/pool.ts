// Divides a thread's open files among the connections of all its listeners. A new connection is always accepted, because
// its source says little: a container's connections have the address of its host. Instead, the largest owner
// loses one. See "Connections" in docs/internals/design.md.
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type Logger, silentLogger, type Timer } from "../../kernel/ports.ts";
import { throttledWarnings, type Warn } from "../throttled-warnings.ts";
import { Group } from "./group.ts";
import * as limits from "./limits.ts";
import { type Owner, type Tier, UNAUTHENTICATED } from "./owners.ts";

/** `_parent` is the connection under one of Node's TLS sockets. */
type Stream = Duplex &
  Partial<Pick<Socket, "remoteAddress" | "localPort" | "bytesRead">> & { readonly _parent?: Duplex | null };

interface PoolClock {
  monotonicMs(): number;
  after(delayMs: number, action: () => void): Timer;
}

export type CloseReason = "timeout" | "share" | "full";

/** What only the server of a connection knows. */
export interface Protocol {
  /** Whether no request is in progress. */
  isIdle(): boolean;
  /** Tells the client of an idle connection why it is being closed. */
  explain(reason: CloseReason, message: string): void;
}

interface Entry {
  readonly stream: Stream;
  readonly source: string;
  readonly port: number | undefined;
  readonly openedAtMs: number;
  owner: Owner;
  group?: Group<Entry>;
  protocol?: Protocol;
  /** Until the first request. */
  deadline?: Timer | undefined;
  /** When an eviction last examined it. */
  bytesRead: number;
  isPaired?: true;
}

export interface PoolUsage {
  readonly filesMax: number;
  readonly files: number;
  readonly open: Readonly<Record<Tier | "agents", number>>;
  readonly closed: Readonly<Record<CloseReason, number>>;
}

/** A request or a proxy may open a second file for its connection, such as a log or a connection to an agent. */
const FILES_PER_CONNECTION: Readonly<Record<Tier, number>> = { unauthenticated: 1, shared: 2, reserved: 2 };

export class ConnectionPool {
  readonly #clock: PoolClock;
  readonly #openFilesMax: () => number;
  readonly #entries = new Map<Duplex, Entry>();
  /** Each tier is divided by owner, then by local port, then by source. */
  readonly #tiers = {
    unauthenticated: new Group<Entry>(),
    shared: new Group<Entry>(),
    reserved: new Group<Entry>(),
  };
  /** By source, the connections whose client may have a second, unused one. */
  readonly #unpaired = new Map<string, Set<Entry>>();
  readonly #closed = { timeout: 0, share: 0, full: 0 };
  readonly #agents = new Set<Duplex>();
  #share = limits.MAIN_POOL_SHARE;
  #warn: Warn = throttledWarnings(silentLogger, () => 0);

  constructor(clock: PoolClock, openFilesMax: () => number) {
    this.#clock = clock;
    this.#openFilesMax = openFilesMax;
  }

  /** @param options.share this thread's part of the process's open files */
  configure({ logger, share = limits.MAIN_POOL_SHARE }: { logger: Logger; share?: number }): void {
    this.#warn = throttledWarnings(logger, () => this.#clock.monotonicMs());
    this.#share = share;
  }

  /**
   * Counts a new connection until it closes. Idempotent.
   * @param owner for a proxy. Its connections have no deadline, because the server may be the first to send.
   * @param origin replaces the source address and the port, for a stream that did not arrive on a TCP port
   */
  admit(stream: Stream, owner = UNAUTHENTICATED, origin?: string): void {
    if (stream.destroyed || this.#entryOf(stream) !== undefined) return;
    const openedAtMs = this.#clock.monotonicMs();
    const source = origin ?? stream.remoteAddress ?? "local";
    const port = origin === undefined ? stream.localPort : undefined;
    const entry: Entry = { stream, source, port, openedAtMs, owner, bytesRead: 0 };
    if (owner === UNAUTHENTICATED)
      entry.deadline = this.#clock.after(limits.FIRST_REQUEST_TIMEOUT_MS, () => this.#expire(entry));
    this.#entries.set(stream.on("close", this.#release.bind(this, stream)), entry);
    this.#move(entry, owner);
  }

  setProtocol(stream: Stream, protocol: Protocol): void {
    const entry = this.#entryOf(stream);
    if (entry !== undefined) entry.protocol = protocol;
  }

  /** Ends the deadline. An unauthenticated connection also becomes the last of its source to be evicted. */
  onRequest(stream: Stream): void {
    const entry = this.#entryOf(stream);
    if (entry === undefined) return;
    endDeadline(entry);
    if (entry.owner === UNAUTHENTICATED) moveToEnd(entry);
  }

  /** Counts the connection toward this owner from now on, and ends its deadline. It may close other connections. */
  assign(stream: Stream, owner: Owner): void {
    const entry = this.#entryOf(stream);
    if (entry === undefined || entry.owner.name === owner.name) return;
    endDeadline(entry);
    this.#move(entry, owner);
  }

  /** An agent's connection to its master is never evicted. Returns false if there is no room for another. */
  keepForAgent(stream: Stream): boolean {
    const entry = this.#entryOf(stream);
    if (entry === undefined) return true;
    if (this.#agents.size + 1 > this.#filesMax() * limits.AGENTS_SHARE_MAX) {
      this.#report(entry, "full", "There is no room for more agents: raise the master's limit on open files");
      return false;
    }
    this.#release(entry.stream);
    this.#agents.add(entry.stream);
    return true;
  }

  /**
   * Exempts one more connection of this client from the deadline. Mesos' scheduler and executor libraries open two, leave
   * one unused until their first call after SUBSCRIBE, and treat its end as a failure of the server.
   */
  expectPair(stream: Stream): void {
    const entry = this.#entryOf(stream);
    if (entry === undefined || entry.isPaired) return;
    entry.isPaired = true;
    this.#unpaired.set(entry.source, (this.#unpaired.get(entry.source) ?? new Set<Entry>()).add(entry));
  }

  usage(): PoolUsage {
    const { unauthenticated, shared, reserved } = this.#tiers;
    const sizes = { unauthenticated: unauthenticated.size, shared: shared.size, reserved: reserved.size };
    const open = { ...sizes, agents: this.#agents.size };
    return { filesMax: this.#filesMax(), files: this.#files(), open, closed: { ...this.#closed } };
  }

  #entryOf(stream: Stream): Entry | undefined {
    return this.#entries.get(stream) ?? (stream._parent ? this.#entries.get(stream._parent) : undefined);
  }

  #filesMax(): number {
    const available = Math.min(this.#openFilesMax(), limits.OPEN_FILES_MAX) - limits.OWN_FILES_MIN;
    return Math.max(limits.POOL_FILES_MIN, Math.floor(available * this.#share));
  }

  #files(): number {
    const filesOf = (tier: Tier) => this.#tiers[tier].size * FILES_PER_CONNECTION[tier];
    return this.#agents.size + filesOf("unauthenticated") + filesOf("shared") + filesOf("reserved");
  }

  #move(entry: Entry, owner: Owner): void {
    entry.group?.delete(entry);
    const owned = this.#tiers[owner.tier].child(owner.name);
    entry.owner = owner;
    entry.group = owned.child(String(entry.port)).child(entry.source);
    entry.group.add(entry);
    const filesMax = this.#filesMax();
    while (this.#files() > filesMax) if (!this.#evict(this.#tierToShrink(filesMax), "full", entry)) break;
    while (owned.size > connectionsMax(owner, filesMax)) if (!this.#evict(owned, "share", entry)) break;
  }

  #tierToShrink(filesMax: number): Group<Entry> {
    const { unauthenticated, shared, reserved } = this.#tiers;
    const kept = (filesMax - this.#agents.size) * limits.UNAUTHENTICATED_SHARE_MIN;
    if (unauthenticated.size > Math.max(1, kept)) return unauthenticated;
    return reserved.size > shared.size ? reserved : shared;
  }

  #evict(group: Group<Entry>, reason: CloseReason, newcomer: Entry): boolean {
    const victim = chooseVictim(group.largestLeaf().items, newcomer);
    if (victim === undefined) return false;
    const limit = `the limit follows the server's limit of ${this.#openFilesMax()} open files`;
    this.#close(victim, reason, `Too many connections of ${victim.owner.name}: ${limit}`);
    return true;
  }

  #expire(entry: Entry): void {
    const isSameClient = ({ port, openedAtMs }: Entry) =>
      port === entry.port && Math.abs(openedAtMs - entry.openedAtMs) <= limits.CONNECTION_PAIR_MS;
    const first = [...(this.#unpaired.get(entry.source) ?? [])].find(isSameClient);
    if (first === undefined) {
      const seconds = limits.FIRST_REQUEST_TIMEOUT_MS / 1_000;
      this.#close(entry, "timeout", `No request within ${seconds} s (FIRST_REQUEST_TIMEOUT_MS)`);
    } else {
      this.#stopPairing(first);
      this.#move(entry, first.owner);
    }
  }

  #close(entry: Entry, reason: CloseReason, message: string): void {
    this.#report(entry, reason, message);
    this.#release(entry.stream);
    if (entry.protocol?.isIdle()) entry.protocol.explain(reason, message);
    entry.stream.destroy();
  }

  #report({ owner, source, port, group }: Entry, reason: CloseReason, detail: string): void {
    this.#closed[reason]++;
    const fields = { reason, owner: owner.name, source, port, held: group?.size, detail };
    this.#warn(`${reason} ${port} ${owner.name}`, "connections.closed", fields);
  }

  #release(stream: Duplex): void {
    this.#agents.delete(stream);
    const entry = this.#entries.get(stream);
    if (entry === undefined) return;
    this.#entries.delete(stream);
    endDeadline(entry);
    entry.group?.delete(entry);
    this.#stopPairing(entry);
  }

  #stopPairing(entry: Entry): void {
    const others = this.#unpaired.get(entry.source);
    if (others?.delete(entry) && others.size === 0) this.#unpaired.delete(entry.source);
  }
}

function connectionsMax(owner: Owner, filesMax: number): number {
  const share = (filesMax * owner.shareMax) / FILES_PER_CONNECTION[owner.tier];
  return owner === UNAUTHENTICATED ? Math.min(share, limits.UNAUTHENTICATED_CONNECTIONS_MAX) : share;
}

function endDeadline(entry: Entry): void {
  entry.deadline?.cancel();
  entry.deadline = undefined;
}

function moveToEnd(entry: Entry): void {
  if (entry.group?.items.delete(entry)) entry.group.items.add(entry);
}

/**
 * The oldest idle connection, or else the oldest. An unauthenticated one counts as idle: otherwise unfinished requests
 * would displace the clients that are still in their handshake.
 */
function chooseVictim(entries: ReadonlySet<Entry>, newcomer: Entry): Entry | undefined {
  const busy: Entry[] = [];
  let idle: Entry | undefined;
  for (const entry of entries) {
    if (entry === newcomer) continue;
    if (entry.owner === UNAUTHENTICATED || isIdle(entry)) idle = entry;
    if (idle !== undefined || busy.push(entry) === limits.EVICTION_SCAN_MAX) break;
  }
  // The next eviction starts with the connections that this one has not examined.
  for (const entry of busy) moveToEnd(entry);
  return idle ?? busy[0];
}

/** A proxied connection is idle if its client has sent nothing since it was last examined. */
function isIdle(entry: Entry): boolean {
  const before = entry.bytesRead;
  entry.bytesRead = entry.stream.bytesRead ?? 0;
  return entry.protocol?.isIdle() ?? entry.bytesRead === before;
}
