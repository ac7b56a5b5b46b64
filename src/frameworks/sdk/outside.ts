// The SDK's interface to time, randomness, the network and files.
import type { Trust } from "../../contract/cluster-request.ts";

export interface Outside {
  readonly clock: OutsideClock;
  /** The source of randomness. `uint32` returns a uniformly distributed integer in [0, 2^32). */
  readonly random: { uint32(): number };
  /**
   * Creates a transport to the masters.
   * @param trust TLS settings, or null for plain HTTP
   */
  readonly connect: (trust: Trust | null) => Transport;
  /** The file system that holds `idFile`. Default: the real file system. */
  readonly files?: OutsideFiles;
}

export interface OutsideFiles {
  /** Returns the file's contents, or undefined if it does not exist. */
  read(path: string): Promise<string | undefined>;
  /** Replaces the file atomically. */
  write(path: string, text: string): Promise<void>;
  /** Removes the file. A missing file is not an error. */
  remove(path: string): Promise<void>;
}

export interface OutsideClock {
  /** Milliseconds since the Unix epoch. May jump when the system clock is set. */
  wallMs(): number;
  /** Milliseconds since an arbitrary origin. Never decreases. */
  monotonicMs(): number;
  /** Runs the action once, at least `delayMs` from now, unless the timer is canceled. */
  after(delayMs: number, action: () => void): OutsideTimer;
}

export interface OutsideTimer {
  /** Cancels the timer. Has no effect after the action has run. */
  cancel(): void;
}

/** An HTTP client for requests to the masters. It manages its own connections. */
export interface Transport {
  /**
   * Resolves when the response headers arrive, for any status code.
   * @throws FrameworkError with code "connection-lost" if there is no response
   */
  request(request: TransportRequest): Promise<TransportAnswer>;
  /** Aborts all requests in flight and closes the connections. */
  close(): void;
}

export interface TransportRequest {
  /** `host:port` of the master. */
  readonly master: string;
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** The path, including the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The response is a long-lived stream and needs a dedicated connection. */
  readonly isStream?: boolean;
  /** The request is idempotent, so it may be pipelined and resent. */
  readonly isRepeatable?: boolean;
  /** @deprecated Use `timeoutMs`. The SDK sets both to the same value. */
  readonly patienceMs: number;
  readonly signal?: AbortSignal;
}

export interface TransportAnswer {
  readonly status: number;
  /**
   * Returns a response header.
   * @param name in lowercase
   */
  header(name: string): string | undefined;
  /** Streams the body to `reader`. Must be called once, in the event-loop tick in which the response arrived. */
  read(reader: BodyReader): void;
  /** Aborts the response. The reader gets only `onEnd` afterwards. */
  close(): void;
}

export interface BodyReader {
  onBytes(bytes: Uint8Array): void;
  /**
   * Called once, at the end of the body.
   * @param error undefined if the body is complete
   */
  onEnd(error: Error | undefined): void;
}
