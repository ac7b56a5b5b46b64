// What the forwarder reads from its sources and passes to an exporter.
import type { LogStream } from "../../../contract/task-logs.ts";

/** By their names in OpenTelemetry's semantic conventions. */
export type Attributes = Readonly<Record<string, string>>;

export interface LogRecord {
  /** The records of one container share this object. */
  readonly resource: Attributes;
  /** `tepui` for the agent's own notices, which a task therefore cannot imitate. */
  readonly stream: LogStream | "tepui";
  /** Whole milliseconds since the epoch, and the nanoseconds after that. */
  readonly timeMs: number;
  readonly nanos: number;
  readonly text: string;
}

/** What still fits into a batch. */
export interface Room {
  lines: number;
  bytes: number;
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
  readonly positions: Record<string, Position>;
}

/** A part of one file. `next` is applied to `position` once the collector has the records. */
export interface Chunk {
  readonly records: readonly LogRecord[];
  readonly lostBytes: number;
  readonly position: Position;
  readonly next: Omit<Position, "size">;
}

export interface Source {
  /** Updates the sizes in its state. */
  poll(): void;
  /** @param isFinal nothing more will be written, so the last line needs no newline */
  read(room: Room, isFinal: boolean): readonly Chunk[];
  /** A later `read` opens the files again. */
  close?(): void;
}

/** Resolves to the number of records that the collector has refused for good. After a failure, they are all sent again. */
export type Exporter = (records: readonly LogRecord[], signal: AbortSignal) => Promise<number>;

/** The chunk of a file that is gone. */
export function lostChunk(position: Position): Chunk {
  return {
    records: [],
    lostBytes: position.size - position.offset,
    position,
    next: { offset: position.size },
  };
}
