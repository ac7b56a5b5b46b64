// Sends the table to older agents as whole rows: a snapshot to each new subscriber, then only changes.
import { setImmediate, setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { Packr } from "msgpackr";
import type { AgentLink } from "../../api/index.ts";
import {
  NETWORK_CHANGES_PER_FRAME_MAX,
  type NetworkChange,
  type NetworkChangesFrame,
  type NetworkRow as Row,
} from "../../contract/cluster-network.ts";
import { BACKENDS_PER_CHANGE, NETWORK_BATCH_MS, SNAPSHOT_UNSENT_BYTES_MAX } from "./limits.ts";

const packr = new Packr({ useRecords: false });

export class RowPublisher {
  readonly #subscribers: ReadonlySet<AgentLink>;
  readonly #rows = new Map<string, Row>();
  /** The subscribers whose snapshot has begun. They also receive changes, which the snapshot's later rows include. */
  readonly #receivers = new Set<AgentLink>();
  /** The snapshots in progress, which take turns. */
  readonly #snapshots = new Map<AgentLink, Iterator<Uint8Array>>();
  /** The last frame packed at each position of a snapshot. After a failover, all agents need nearly the same frames. */
  readonly #packed: { readonly rows: readonly Row[]; readonly frame: Uint8Array }[] = [];
  #isSending = false;

  constructor(subscribers: ReadonlySet<AgentLink>) {
    this.#subscribers = subscribers;
  }

  /** Sends the rows that differ from the published ones. They must be committed. */
  async publish(rows: Iterable<Row>): Promise<void> {
    for (const chunk of chunksOf(rows)) {
      const changes = chunk.filter((row) => this.#store(row));
      if (changes.length > 0) this.#broadcast(pack(changes));
      await setImmediate();
    }
  }

  /** Call only after the whole table has been published, because the snapshot replaces the agent's table. */
  sendSnapshot(link: AgentLink): void {
    this.#snapshots.set(link, this.#snapshotFrames(link));
    if (!this.#isSending) void this.#sendSnapshots();
  }

  stop(): void {
    this.#snapshots.clear();
    this.#receivers.clear();
  }

  /** @returns whether the table changed */
  #store(row: Row): boolean {
    const key = keyOf(row);
    if ((row.kind === "peer" ? row.address : row.value) === null) return this.#rows.delete(key);
    if (isDeepStrictEqual(this.#rows.get(key), row)) return false;
    this.#rows.set(key, row);
    return true;
  }

  #broadcast(frame: Uint8Array): void {
    for (const link of this.#receivers) {
      if (this.#subscribers.has(link)) link.send(frame);
      else this.#receivers.delete(link);
    }
  }

  /** Reads the live table lazily, so no frame holds a row that is older than a change already sent. */
  *#snapshotFrames(link: AgentLink): Generator<Uint8Array> {
    this.#receivers.add(link);
    yield pack([{ kind: "begin" }]);
    let position = 0;
    for (const chunk of chunksOf(this.#rows.values())) yield this.#packChunk(position++, chunk);
    yield pack([{ kind: "complete" }]);
  }

  #packChunk(position: number, rows: readonly Row[]): Uint8Array {
    const last = this.#packed[position];
    if (last?.rows.length === rows.length && last.rows.every((row, i) => row === rows[i])) return last.frame;
    const frame = pack(rows);
    this.#packed[position] = { rows, frame };
    return frame;
  }

  /** Sends one frame per turn of the event loop, and skips agents that read slowly. */
  async #sendSnapshots(): Promise<void> {
    this.#isSending = true;
    while (this.#snapshots.size > 0) {
      let hasSent = false;
      for (const link of this.#snapshots.keys()) {
        if (!this.#advance(link)) continue;
        hasSent = true;
        await setImmediate();
      }
      if (!hasSent && this.#snapshots.size > 0) await setTimeout(NETWORK_BATCH_MS, null, { ref: false });
    }
    this.#isSending = false;
    this.#packed.length = 0;
  }

  /** @returns whether a frame was sent */
  #advance(link: AgentLink): boolean {
    const isSubscribed = this.#subscribers.has(link);
    if (isSubscribed && link.bufferedBytes() > SNAPSHOT_UNSENT_BYTES_MAX) return false;
    const next = isSubscribed ? this.#snapshots.get(link)?.next() : undefined;
    if (next === undefined || next.done === true) {
      this.#snapshots.delete(link);
      return false;
    }
    link.send(next.value);
    return true;
  }
}

function keyOf(row: Row): string {
  if (row.kind === "peer") return row.subnet;
  if (row.kind === "member") return row.address;
  return row.kind === "fence" ? `fence ${row.id}` : `vip ${row.name}`;
}

function pack(changes: readonly NetworkChange[]): Uint8Array {
  return packr.pack({ kind: "network-changes", changes } satisfies NetworkChangesFrame);
}

/** Yields each chunk as soon as it is full, without reading ahead. */
function* chunksOf(rows: Iterable<Row>): Generator<readonly Row[]> {
  let chunk: Row[] = [];
  let weight = 0;
  for (const row of rows) {
    chunk.push(row);
    weight += 1 + backendCount(row) / BACKENDS_PER_CHANGE;
    if (weight < NETWORK_CHANGES_PER_FRAME_MAX) continue;
    yield chunk;
    chunk = [];
    weight = 0;
  }
  if (chunk.length > 0) yield chunk;
}

function backendCount(row: Row): number {
  if (row.kind !== "virtual-address" || row.value === null) return 0;
  return row.value.ports.reduce((sum, { backends }) => sum + backends.length, row.value.backends.length);
}
