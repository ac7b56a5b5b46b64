// The output that the collector does not have yet. The tasks' own files are the only buffer, so this keeps positions in them.
import type { Clock, Logger } from "../../../kernel/ports.ts";
import type { TaskLogs } from "../task-logs.ts";
import type { LiveSources } from "./discovery.ts";
import {
  FORWARD_BATCH_BYTES_MAX,
  FORWARD_BATCH_LINES_MAX,
  FORWARD_END_GRACE_MS,
  FORWARD_SOURCES_MAX,
  POD_DELETED_FILES_KEPT_MS,
} from "./limits.ts";
import { isFull } from "./lines.ts";
import type { Attributes, Chunk, LogRecord, Source, SourceState } from "./model.ts";
import { podSource } from "./pod-source.ts";
import { sandboxSource } from "./sandbox-source.ts";
import type { StateFiles } from "./state-files.ts";

interface BacklogOptions {
  readonly files: StateFiles<SourceState>;
  readonly logs: TaskLogs;
  readonly clock: Clock;
  readonly logger: Logger;
  onLost(resource: Attributes, bytes: number): void;
}

interface Entry {
  readonly id: string;
  readonly state: SourceState;
  readonly source: Source;
  endedMs: number | null;
  /** Its sizes will not change again. */
  isFinal: boolean;
}

export class Backlog {
  readonly #options: BacklogOptions;
  /** The source that has waited longest for its turn is first. */
  readonly #entries = new Map<string, Entry>();

  constructor(options: BacklogOptions) {
    this.#options = options;
    for (const [id, state] of options.files.load()) this.#open(id, state);
  }

  get bytes(): number {
    return [...this.#entries.values()].reduce((sum, entry) => sum + unsentBytes(entry), 0);
  }

  /** @param startsAtEnd skips what the new sources have written so far */
  track(live: LiveSources, startsAtEnd = false): void {
    for (const [id, describe] of live) {
      if (this.#entries.has(id)) continue;
      const found = describe();
      const entry = this.#open(id, {
        ...found,
        sandbox: this.#options.logs.realPath(found.sandbox),
        positions: {},
      });
      if (startsAtEnd) this.#tryReading(entry, (source) => source.poll());
      for (const position of Object.values(entry.state.positions)) position.offset = position.size;
      this.#options.files.save(id, entry.state);
    }
  }

  /** Finds new output, and forgets the sources that are done. */
  poll(live: LiveSources): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const entry of this.#entries.values()) {
      const before = unsentBytes(entry);
      if (!entry.isFinal) this.#tryReading(entry, (source) => source.poll());
      if (unsentBytes(entry) !== before) this.#options.files.saveLater(entry.id, entry.state);
      entry.endedMs = live.has(entry.id) ? null : (entry.endedMs ?? nowMs);
      const endedForMs = nowMs - (entry.endedMs ?? nowMs);
      entry.isFinal = endedForMs >= FORWARD_END_GRACE_MS;
      if (endedForMs >= POD_DELETED_FILES_KEPT_MS) entry.source.close?.();
      if (!entry.isFinal || (unsentBytes(entry) > 0 && this.#entries.size <= FORWARD_SOURCES_MAX)) continue;
      this.#options.onLost(entry.state.resource, unsentBytes(entry));
      this.#remove(entry);
    }
  }

  /** Until `commit` is called, later batches have the same lines. */
  nextBatch(): { readonly records: readonly LogRecord[]; readonly isFull: boolean; commit(): void } {
    const room = { lines: FORWARD_BATCH_LINES_MAX, bytes: FORWARD_BATCH_BYTES_MAX };
    const parts: (readonly [Entry, Chunk])[] = [];
    for (const entry of this.#entries.values()) {
      if (isFull(room)) break;
      if (unsentBytes(entry) === 0) continue;
      for (const chunk of this.#tryReading(entry, (source) => source.read(room, entry.isFinal)) ?? [])
        if (chunk.next.offset > chunk.position.offset) parts.push([entry, chunk]);
    }
    const records = parts.flatMap(([{ state }, chunk]) => this.#withNotice(state.resource, chunk));
    const commit = () => {
      for (const [entry, chunk] of parts) this.#commit(entry, chunk);
    };
    return { records: records.sort((a, b) => a.timeMs - b.timeMs), isFull: isFull(room), commit };
  }

  clear(): void {
    for (const entry of this.#entries.values()) this.#remove(entry);
  }

  close(): void {
    for (const { source } of this.#entries.values()) source.close?.();
  }

  #withNotice(resource: Attributes, { records, lostBytes }: Chunk): readonly LogRecord[] {
    if (lostBytes === 0) return records;
    const text = `${lostBytes} bytes of output were rotated or deleted before they could be forwarded`;
    const timeMs = records[0]?.timeMs ?? Math.floor(this.#options.clock.wallMs());
    return [{ resource, stream: "tepui", timeMs, nanos: 0, text }, ...records];
  }

  #commit(entry: Entry, { position, next, lostBytes }: Chunk): void {
    if (this.#entries.get(entry.id) !== entry) return;
    Object.assign(position, next);
    this.#entries.delete(entry.id);
    this.#entries.set(entry.id, entry);
    this.#options.files.saveLater(entry.id, entry.state);
    this.#options.onLost(entry.state.resource, lostBytes);
  }

  /** One unreadable source must not stop the others. */
  #tryReading<Result>({ id, source }: Entry, read: (source: Source) => Result): Result | undefined {
    try {
      return read(source);
    } catch (error) {
      this.#options.logger.warn("cannot read the output to forward", { id, error });
      return undefined;
    }
  }

  #open(id: string, state: SourceState): Entry {
    const { logs, clock } = this.#options;
    const source = state.podLogs === undefined ? sandboxSource(state, logs, clock) : podSource(state);
    const entry = { id, state, source, endedMs: null, isFinal: false };
    this.#entries.set(id, entry);
    return entry;
  }

  #remove({ id, source }: Entry): void {
    source.close?.();
    this.#entries.delete(id);
    this.#options.files.save(id, null);
  }
}

function unsentBytes({ state }: Entry): number {
  return Object.values(state.positions).reduce((sum, { size, offset }) => sum + size - offset, 0);
}
