// The agent's side of the table's protocol. It turns the leader's entries into the rows that have changed. The digest is
// computed from the content, so it is right after a crash or with a damaged journal.
import type { NetworkChange, NetworkChangesFrame } from "../../contract/cluster-network.ts";
import { AGENT_FRAME_BYTES_MAX } from "../../contract/limits.ts";
import type {
  Entry,
  NetworkTableFrame,
  TableResponse,
  TableStep,
} from "../../contract/network-table/frames.ts";
import { HashTree } from "../../contract/network-table/hash-tree.ts";
import { unpackEntries } from "../../contract/network-table/packing.ts";
import { entriesOf, RowAssembler } from "../../contract/network-table/rows.ts";
import type { NetworkTable } from "./table.ts";

type Send = (frame: TableResponse) => void;

interface Content {
  readonly tree: HashTree;
  readonly assembler: RowAssembler;
}

export class TableReceiver {
  readonly #table: NetworkTable;
  readonly #apply: (frame: NetworkChangesFrame) => void;
  /** Null until it is derived from the table's rows. */
  #content: Content | null = null;
  #transfer: { readonly isSnapshot: boolean; readonly entries: Map<string, unknown> } | null = null;
  #wantsSnapshot = false;
  #barriers: number[] = [];

  /** @param apply changes the table */
  constructor(table: NetworkTable, apply: (frame: NetworkChangesFrame) => void) {
    this.#table = table;
    this.#apply = apply;
  }

  /** Discards what the previous connection left incomplete. */
  reset(): void {
    this.#transfer = null;
    this.#wantsSnapshot = false;
    this.#barriers = [];
  }

  digest(): string {
    return this.#load().tree.digest();
  }

  /** Whether the table lacks changes that the leader has announced. */
  get isBehind(): boolean {
    return this.#transfer !== null || this.#wantsSnapshot;
  }

  /** @returns the barriers whose changes are now in the table */
  receive(frame: NetworkTableFrame | NetworkChangesFrame, send: Send): readonly number[] {
    if (frame.kind === "network-table") this.#step(frame, send);
    else if (frame.barrier !== undefined) this.#barriers.push(frame.barrier);
    else {
      this.#content = null;
      this.#apply(frame);
    }
    return this.isBehind ? [] : this.#barriers.splice(0);
  }

  #step(frame: TableStep, send: Send): void {
    if (frame.step === "begin" && frame.isSnapshot) this.#wantsSnapshot = false;
    if (this.#wantsSnapshot) return;
    if (frame.step === "begin") this.#transfer = { isSnapshot: frame.isSnapshot, entries: new Map() };
    else if (frame.step === "entries") this.#add(unpackEntries(frame.entries), frame.digest, send);
    else if (frame.step === "end") this.#end(frame.digest, send);
    else if (frame.step === "query") this.#respond(frame.digest, frame.nodes, send);
  }

  /** Outside a transfer, a frame is a transfer of its own. */
  #add(entries: readonly Entry[], digest: string | undefined, send: Send): void {
    const isAlone = this.#transfer === null;
    this.#transfer ??= { isSnapshot: false, entries: new Map() };
    for (const [key, value] of entries) this.#transfer.entries.set(key, value);
    if (isAlone) this.#end(digest, send);
  }

  /** A snapshot takes effect whatever its digest, because another one would be no better. */
  #end(digest: string | undefined, send: Send): void {
    if (this.#transfer === null) return;
    const { isSnapshot, entries } = this.#transfer;
    const { tree } = this.#load();
    this.#transfer = null;
    if (isSnapshot) for (const key of tree.entries.keys()) if (!entries.has(key)) entries.set(key, null);
    const before = [...entries.keys()].map((key) => tree.entryOf(key));
    const changed = [...entries].filter((entry) => tree.set(entry));
    if (tree.digest() === digest || isSnapshot) this.#applyRows(changed);
    else {
      for (const entry of before) tree.set(entry);
      this.#requestSnapshot(send);
    }
  }

  #respond(digest: string, nodes: readonly number[], send: Send): void {
    const { tree } = this.#load();
    const hashes = nodes.map((node) => tree.childHashes(node));
    const fits = Buffer.byteLength(JSON.stringify(hashes)) < AGENT_FRAME_BYTES_MAX / 2;
    if (fits && digest === tree.digest()) send({ kind: "network-hashes", digest, nodes, hashes });
    else this.#requestSnapshot(send);
  }

  #requestSnapshot(send: Send): void {
    this.#wantsSnapshot = true;
    send({ kind: "network-snapshot-wanted" });
  }

  #applyRows(entries: readonly Entry[]): void {
    const changes = [...this.#load().assembler.apply(entries)];
    if (changes.length > 0) this.#apply({ kind: "network-changes", changes });
  }

  #load(): Content {
    this.#content ??= contentOf(this.#table.rows());
    return this.#content;
  }
}

function contentOf(rows: readonly NetworkChange[]): Content {
  const tree = new HashTree();
  const assembler = new RowAssembler();
  for (const entry of rows.flatMap(entriesOf)) tree.set(entry);
  Array.from(assembler.apply(tree.entries));
  return { tree, assembler };
}
