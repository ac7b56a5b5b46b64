// Remembers that history was deleted before its retention had ended, until an operator acknowledges that. The record is the
// name of an empty file, which needs no free block.
import type { Disk } from "../../kernel/ports.ts";
import { withFile } from "./compress-file.ts";

export const GAP_FILE = /^(\d+)\.gap$/;

export class ArchiveGap {
  readonly #disk: Disk;
  readonly #directory: string;
  /** The Unix time up to which history is missing. */
  untilMs: number | undefined;
  #savedMs: number | undefined;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  extend(untilMs: number): void {
    this.untilMs = Math.max(this.untilMs ?? 0, Math.floor(untilMs));
  }

  /** Saves an extension, or else reads the file, which an acknowledgment removes. After a failure, the next call tries again. */
  async sync(): Promise<void> {
    await this.#sync().catch(() => undefined);
  }

  async #sync(): Promise<void> {
    const [disk, pathOf] = [this.#disk, (ms: number) => `${this.#directory}/${ms}.gap`];
    const [found] = (await disk.list(this.#directory))
      .flatMap((name) => GAP_FILE.exec(name)?.[1] ?? [])
      .map(Number);
    if (this.untilMs === this.#savedMs) this.untilMs = found;
    else this.extend(found ?? 0);
    const { untilMs } = this;
    if (untilMs !== undefined && untilMs !== found) {
      if (found === undefined) await withFile(disk, pathOf(untilMs), (file) => file.sync());
      else await disk.rename(pathOf(found), pathOf(untilMs));
      await disk.syncDirectory(this.#directory);
    }
    this.#savedMs = untilMs;
  }
}
