// The history of a master's log. Entries older than the first query are read from the log directory in the background;
// newer ones come from the log follower.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { type Follower, Historian, Shelf } from "../history/index.ts";
import { compressors } from "./compression.ts";
import { createNodeDisk } from "./node-disk.ts";
import { readOnto, shelve } from "./shelved-log.ts";

export class LogHistory {
  readonly historian: Historian;
  /** Resolves when the older entries have been read. */
  readonly past: Promise<true>;
  readonly #shelf: Shelf;

  private constructor(dataDirectory: string, shelf: Shelf, newest: Follower) {
    this.#shelf = shelf;
    this.historian = new Historian(shelf, [newest.keep()]);
    this.past = this.#readPast(dataDirectory, newest.index);
  }

  /** @param follower keeps following the log; its segments must be flushed to the cache when they grow long */
  static async open(dataDirectory: string, newest: Follower): Promise<LogHistory> {
    const folder = join(dataDirectory, "history");
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const shelf = await Shelf.open(createNodeDisk(folder), compressors());
    return new LogHistory(dataDirectory, shelf, newest);
  }

  async shelve(follower: Follower): Promise<void> {
    await shelve(this.#shelf, follower);
  }

  async #readPast(dataDirectory: string, last: number): Promise<true> {
    await this.shelve(await readOnto(this.#shelf, { dataDirectory, last, rest: () => pause(0) }));
    return true;
  }
}
