// Persists the agent's table, so that the agent can rebuild the network while the masters are down. The file has one
// frame per line: the configuration, a snapshot, then the changes since. It is not synced, because the leader sends
// what is missing at every registration. It holds whole rows.

import { appendFile, mkdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { NetworkChangesFrame, NetworkConfigFrame } from "../../contract/cluster-network.ts";
import { replaceFile } from "../../files/replace.ts";
import { JOURNAL_APPENDED_BYTES_MIN } from "./limits.ts";
import { NetworkTable } from "./table.ts";

export type NetworkFrame = NetworkConfigFrame | NetworkChangesFrame;

/** What an agent has last received, as far as it is readable. */
export async function readSavedTable(dir: string): Promise<NetworkTable> {
  const table = new NetworkTable();
  await new Journal(dir, table).load();
  return table;
}

export class Journal {
  readonly #file: string;
  readonly #table: NetworkTable;
  #pending = "";
  /** Bytes that may still be appended. If it is negative, the file is rewritten. */
  #room = -1;

  constructor(dir: string, table: NetworkTable) {
    this.#file = join(dir, "table.jsonl");
    this.#table = table;
  }

  /** Fills the table, up to the first line that a crash has damaged. */
  async load(): Promise<void> {
    const text = await readFile(this.#file, "utf8").catch(() => "");
    try {
      for (const line of text.split("\n").slice(0, -1)) this.#change(JSON.parse(line) as NetworkFrame);
    } catch {
      // The earlier lines are a consistent state.
    }
  }

  /** Changes the table. The next `flush` writes the change. */
  apply(frame: NetworkFrame): void {
    this.#change(frame);
    this.#pending += `${JSON.stringify(frame)}\n`;
  }

  /** Calls must not overlap. */
  async flush(): Promise<void> {
    if (this.#pending === "") return;
    const text = this.#pending;
    this.#pending = "";
    this.#room -= text.length;
    try {
      await (this.#room < 0 ? this.#rewrite() : appendFile(this.#file, text));
    } catch (error) {
      this.#room = -1;
      throw error;
    }
  }

  #change(frame: NetworkFrame): void {
    if (frame.kind === "network-config") this.#table.config = frame.config;
    else for (const change of frame.changes) this.#table.apply(change);
  }

  async #rewrite(): Promise<void> {
    const frames: readonly NetworkFrame[] = [
      { kind: "network-config", config: this.#table.config },
      { kind: "network-changes", changes: this.#table.rows() },
    ];
    const text = frames.map((frame) => `${JSON.stringify(frame)}\n`).join("");
    this.#room = Math.max(text.length, JOURNAL_APPENDED_BYTES_MIN);
    await mkdir(dirname(this.#file), { recursive: true });
    await replaceFile(this.#file, text, { isDurable: false });
  }
}
