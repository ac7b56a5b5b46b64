// An in-memory network with a fixed delay, slow links, partitions and host failures.
import type {
  Clock,
  Connection,
  ConnectionHandler,
  Listener,
  Network,
} from "../../../../src/kernel/ports.ts";

interface End {
  handler: ConnectionHandler | null;
  open: boolean;
  closed: boolean;
}

interface Link {
  readonly from: string;
  readonly to: string;
  /** One side lost power: frames are dropped and neither side is notified. */
  frozen: boolean;
  disconnect(reason: string, isRefused?: boolean): void;
}

/** The connect timeout. */
const DIAL_TIMEOUT_MS = 2000;
/** TLS delivers whole records of this size. */
const RECORD_BYTES = 16 * 1024;

/** The bottleneck in front of a host. All connections to the host share its queue, which has no limit. */
export interface SlowLink {
  bitsPerSecond: number;
  /** The bytes that it has been given. */
  bytes: number;
  /** The longest time that a frame has waited in the queue. */
  longestWaitMs: number;
  idleAtMs: number;
}

export class MemoryNetwork {
  private readonly clock: Clock;
  private readonly listeners: Map<string, (connection: Connection) => ConnectionHandler> = new Map();
  private readonly links: Set<Link> = new Set();
  private readonly cuts: Set<string> = new Set();
  private readonly poweredOff: Set<string> = new Set();
  private readonly slowLinks: Map<string, SlowLink> = new Map();
  delayMs = 1;
  /** Frames carried so far. */
  frames = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The network as seen from one process. Its callbacks stop when the process dies. */
  host(own: string, isAlive: () => boolean = () => true): Network {
    return {
      dial: (address, handler) => {
        if (!isAlive()) return { send: () => undefined, bufferedBytes: () => 0, close: () => undefined };
        return this.dial(own, address, {
          onOpen: () => void (isAlive() && handler.onOpen?.()),
          onFrame: (frame) => void (isAlive() && handler.onFrame(frame)),
          onClose: (reason, isRefused) => void (isAlive() && handler.onClose(reason, isRefused)),
        });
      },
      listen: (address, accept) => this.listen(address, accept),
    };
  }

  /** Partitions the two hosts in both directions. */
  cut(one: string, other: string): void {
    this.cuts.add(key(one, other));
    for (const link of [...this.links]) {
      if (key(link.from, link.to) === key(one, other)) link.disconnect("cut");
    }
  }

  /** Limits the bandwidth toward the host. */
  throttle(address: string, bitsPerSecond: number): SlowLink {
    const slow = { bitsPerSecond, bytes: 0, longestWaitMs: 0, idleAtMs: 0 };
    this.slowLinks.set(address, slow);
    return slow;
  }

  heal(): void {
    this.cuts.clear();
  }

  /** Kills the process at the address. Its peers see their connections close. */
  killProcess(address: string): void {
    this.listeners.delete(address);
    for (const link of [...this.links]) {
      if (link.from === address || link.to === address) link.disconnect("reset");
    }
  }

  /** Cuts the host's power without notifying its peers. It is back when it listens again. */
  powerOff(address: string): void {
    this.listeners.delete(address);
    this.poweredOff.add(address);
    for (const link of this.links) if (link.from === address || link.to === address) link.frozen = true;
  }

  /** Silently drops all frames on the existing connections from one host to the other. */
  stall(from: string, to: string): void {
    for (const link of this.links) if (link.from === from && link.to === to) link.frozen = true;
  }

  /** Open connections from one host to the other. */
  count(from: string, to: string): number {
    return [...this.links].filter((link) => link.from === from && link.to === to && !link.frozen).length;
  }

  private listen(address: string, accept: (connection: Connection) => ConnectionHandler): Promise<Listener> {
    this.listeners.set(address, accept);
    this.poweredOff.delete(address);
    return Promise.resolve({
      address,
      close: () => {
        this.listeners.delete(address);
        return Promise.resolve();
      },
    });
  }

  private dial(from: string, to: string, handler: ConnectionHandler): Connection {
    const near: End = { handler, open: false, closed: false };
    const far: End = { handler: null, open: true, closed: false };
    const link: Link = {
      from,
      to,
      frozen: this.poweredOff.has(to),
      disconnect: (reason, isRefused) => this.disconnect(link, near, far, reason, isRefused),
    };
    this.links.add(link);
    const connection = this.connection(near, far, link, to);
    if (link.frozen) {
      this.clock.after(DIAL_TIMEOUT_MS, () => link.disconnect("connect timeout"));
      return connection;
    }
    this.clock.after(this.delayMs, () => {
      if (near.closed) return;
      const accept = this.listeners.get(to);
      if (accept === undefined || this.cuts.has(key(from, to))) {
        link.disconnect("connection failed", !this.cuts.has(key(from, to)));
        return;
      }
      far.handler = accept(this.connection(far, near, link, from));
      near.open = true;
      handler.onOpen?.();
    });
    return connection;
  }

  private connection(own: End, other: End, link: Link, to: string): Connection {
    return {
      send: (frame) => {
        if (own.closed || !own.open) return;
        this.frames++;
        const receiver = () => (other.closed || own.closed || link.frozen ? null : other.handler);
        const slow = link.frozen ? undefined : this.slowLinks.get(to);
        const transmitMs = slow === undefined ? 0 : this.transmit(slow, frame.length, receiver);
        this.clock.after(transmitMs + this.delayMs, () => receiver()?.onFrame(frame));
      },
      bufferedBytes: () => 0,
      close: () => {
        if (own.closed) return;
        own.closed = true;
        link.disconnect("closed by peer");
      },
    };
  }

  /** Reports the parts of a frame as they arrive. @returns the milliseconds until its last byte is sent */
  private transmit(slow: SlowLink, bytes: number, receiver: () => ConnectionHandler | null): number {
    const nowMs = this.clock.monotonicMs();
    const waitMs = Math.max(0, slow.idleAtMs - nowMs);
    const sentAfterMs = (count: number): number => waitMs + (count * 8000) / slow.bitsPerSecond;
    const reportPart = (count: number): void => {
      if (count >= bytes) return;
      this.clock.after(nowMs + sentAfterMs(count) + this.delayMs - this.clock.monotonicMs(), () => {
        receiver()?.onPartialFrame?.();
        reportPart(count + RECORD_BYTES);
      });
    };
    reportPart(RECORD_BYTES);
    slow.bytes += bytes;
    slow.longestWaitMs = Math.max(slow.longestWaitMs, waitMs);
    slow.idleAtMs = nowMs + sentAfterMs(bytes);
    return sentAfterMs(bytes);
  }

  private disconnect(link: Link, near: End, far: End, reason: string, isRefused = false): void {
    if (!this.links.delete(link)) return;
    for (const end of [near, far]) {
      if (end.closed || (link.frozen && end === far)) continue;
      end.closed = true;
      this.clock.after(0, () => end.handler?.onClose(reason, isRefused));
    }
  }
}

function key(one: string, other: string): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}
