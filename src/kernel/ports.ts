// The interfaces through which the core accesses time, randomness, disk and network. `src/host` has the real
// implementations and `src/testkit` the simulated ones. Both pass the same conformance suites.
import type { Millis } from "./ids.ts";

/** Time and timers. */
export interface Clock {
  /** Wall time, milliseconds since the Unix epoch; may be stepped by an operator or NTP. */
  wallMs(): Millis;
  /** Milliseconds since an arbitrary start; never goes backwards. */
  monotonicMs(): Millis;
  /** Runs the action once, no earlier than `delayMs` from now. */
  after(delayMs: number, action: () => void): Timer;
}

export interface Timer {
  /** Prevents the action from running. Does nothing if it has already run. */
  cancel(): void;
}

/** A random number source: seeded in simulations, provided by the operating system in production. */
export interface Random {
  /** Uniform in [0, 2^32). */
  uint32(): number;
}

/**
 * A directory on durable storage. Paths are relative to it and use "/". A failed operation rejects. After a failed
 * `sync` the disk's contents are unknown, so the process must exit (design invariant 1).
 */
export interface Disk {
  /** Returns the entries of a directory in no particular order, or an empty list if it does not exist. */
  list(directory: string): Promise<readonly string[]>;
  /** Returns the whole file, or undefined if it does not exist. */
  read(path: string): Promise<Uint8Array | undefined>;
  /** Opens a file for reading and writing, creating it if necessary. */
  open(path: string): Promise<DiskFile>;
  /** Replaces `to` atomically. Durable only after syncDirectory. */
  rename(from: string, to: string): Promise<void>;
  /** No error if there is no such file. */
  remove(path: string): Promise<void>;
  /** Durably creates the directory and its parents. The root is "". */
  makeDirectory(directory: string): Promise<void>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(directory: string): Promise<void>;
}

export interface DiskFile {
  /** Bytes. */
  size(): Promise<number>;
  /** Up to `length` bytes from `offset`; shorter at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  write(offset: number, bytes: Uint8Array): Promise<void>;
  /**
   * Combines `write` and `sync` in one system call, where the platform supports it. Makes these bytes and the metadata
   * needed to read them durable, but not earlier unsynced writes.
   */
  writeDurably?(offset: number, bytes: Uint8Array): Promise<void>;
  truncate(size: number): Promise<void>;
  /** Resolves when all writes are durable (fdatasync). */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Provides connections that deliver whole frames in order. Frames sent shortly before a connection breaks may be lost.
 */
export interface Network {
  /** Starts connecting. Never throws: a failure is reported to `handler.onClose`. */
  dial(address: string, handler: ConnectionHandler): Connection;
  listen(address: string, accept: (connection: Connection) => ConnectionHandler): Promise<Listener>;
}

export interface Connection {
  /** Queues a frame, even if the connection is not open yet. Ignored after close. */
  send(frame: Uint8Array): void;
  /** Bytes queued but not yet written to the network. Used for flow control. */
  bufferedBytes(): number;
  /**
   * The authenticated names of the peer, once the connection is open. Absent or undefined if the network does not
   * authenticate peers.
   */
  peerNames?(): readonly string[] | undefined;
  /** Closes the connection without calling `onClose` on this side. */
  close(): void;
}

export interface ConnectionHandler {
  onOpen?(): void;
  /** The current frame size limit in bytes. A larger frame closes the connection. Defaults to the network's limit. */
  frameBytesMax?(): number;
  onFrame(frame: Uint8Array): void;
  /** Bytes have arrived that complete no frame. A network that delivers frames whole never calls it. */
  onPartialFrame?(): void;
  /**
   * Called once when the connection closes, unless this side called `close()`. `isRefused` is true if an outgoing
   * connection was actively refused, which proves that no process is listening. A timeout proves nothing.
   */
  onClose(reason: string, isRefused?: boolean): void;
}

export interface Listener {
  /** The address for peers to dial, with the port that was actually bound. */
  readonly address: string;
  close(): Promise<void>;
}

/** Incremental SHA-256. */
export interface Hash {
  update(bytes: Uint8Array): unknown;
  /** Returns the 32-byte digest. Call only once. */
  digest(): Uint8Array;
}

export type HashFactory = () => Hash;

/** A structured logger. Calls at a disabled level are cheap because fields are passed unformatted. */
export interface Logger {
  debug(event: string, fields?: Readonly<Record<string, unknown>>): void;
  info(event: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(event: string, fields?: Readonly<Record<string, unknown>>): void;
  error(event: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** Discards all log messages. */
export const silentLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};
