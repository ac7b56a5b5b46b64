// What the forwarder reads from its sources and passes to an exporter.
import type { LogStream } from "../../../contract/task-logs.ts";

/** By their names in OpenTelemetry's semantic conventions. */
export type Attributes = Readonly<Record<string, string>>;

export interface LogRecord {
  /** The records of one container and workload share this object. */
  readonly resource: Attributes;
  /** `tepui` for the agent's own notices, which a task therefore cannot imitate. */
  readonly stream: LogStream | "tepui";
  /** Whole milliseconds since the epoch, and the nanoseconds after that. */
  readonly timeMs: number;
  readonly nanos: number;
  readonly text: string;
}

/** A file's first unsent byte, and its last known size. */
export interface Position {
  offset: number;
  size: number;
  /** Of the last line that was sent. */
  timeMs?: number;
  nanos?: number;
}

/** The saved state of a source. */
export interface SourceState {
  /** Absolute, without symlinks. */
  readonly sandbox: string;
  /** The directory of a Kubernetes pod's logs, relative to the sandbox. */
  readonly podLogs?: string;
  readonly resource: Attributes;
  /** See SHARED_LOG_LABEL. */
  readonly isShared?: boolean;
  readonly positions: Record<string, Position>;
}

/** A line of a file, or a gap in it. `next` is applied to `position` once the collector has it. */
export interface Part {
  /** Null for a gap, whose bytes are lost. */
  readonly record: LogRecord | null;
  readonly bytes: number;
  readonly position: Position;
  readonly next: Omit<Position, "size">;
}

export interface Source {
  /** Updates the sizes in its state. */
  poll(): void;
  /**
   * Yields the unsent lines of all its files in the order of their times.
   * @param isFinal nothing more will be written, so the last line needs no newline
   */
  read(isFinal: boolean): Iterable<Part>;
  /** A later `read` opens the files again. */
  close?(): void;
}

/** Resolves to the number of records that the collector has rejected while it accepted the others. */
export type Exporter = (records: readonly LogRecord[], signal: AbortSignal) => Promise<number>;

/** Why a request was not accepted. */
export interface Failure {
  /** `invalid` is final for these records. `throttled` and `unknown` may pass. */
  readonly kind: "invalid" | "throttled" | "unknown";
  readonly text: string;
  readonly retryAfterMs: number;
  /** Only for the agent's log, because it can quote output. */
  readonly response?: string;
}

/** The gap from the position up to an offset. */
export function gapUntil(position: Position, offset: number): Part {
  return { record: null, bytes: offset - position.offset, position, next: { offset } };
}
