// Keeps a master running on a full disk. A file holds space, and gives up a part of it whenever a write finds none.
import { randomBytes } from "node:crypto";
import { appendFile, stat, statfs, truncate } from "node:fs/promises";
import { join } from "node:path";
import { errorMessage, isDiskFull } from "../../kernel/errors.ts";
import type { Clock, Disk, DiskFile, Logger } from "../../kernel/ports.ts";
import { PRIVATE_FILE_MODE } from "./disk.ts";

export const RESERVE_FILE = "reserve";

/** Small, because the program that filled the disk takes whatever the master does not. */
const STEP_BYTES = 256 * 1024;
const FILL_BYTES = 1024 * 1024;
const REFILL_MS = 10_000;
/** The reserve grows only while the disk has this multiple of its size free. */
const FREE_FACTOR = 4;

export class DiskReserve {
  readonly #directory: string;
  readonly #path: string;
  readonly #bytes: number;
  readonly #logger: Logger;
  #isInUse = false;

  constructor(directory: string, bytes: number, logger: Logger) {
    this.#directory = directory;
    this.#path = join(directory, RESERVE_FILE);
    this.#bytes = bytes;
    this.#logger = logger;
  }

  keepFilled(clock: Clock): void {
    this.fill()
      .catch((error: unknown) =>
        this.#logger.warn("cannot reserve disk space", { error: errorMessage(error) }),
      )
      .finally(() => clock.after(REFILL_MS, () => this.keepFilled(clock)));
  }

  async fill(): Promise<void> {
    const missing = this.#bytes - (await this.#size());
    if (missing <= 0) return;
    const { bavail, bsize } = await statfs(this.#directory);
    if (bavail * bsize < FREE_FACTOR * this.#bytes) return;
    // Zeros would take no space on a file system that compresses.
    const block = randomBytes(FILL_BYTES);
    for (let left = missing; left > 0; left -= FILL_BYTES)
      await appendFile(this.#path, block.subarray(0, left), { mode: PRIVATE_FILE_MODE });
    this.#isInUse = false;
  }

  /** A sync is never repeated, because the second one can succeed without writing. */
  protect(disk: Disk, isProtected: (path: string) => boolean): Disk {
    const protectFile = ({ writeDurably, ...file }: DiskFile): DiskFile => ({
      ...file,
      write: (offset, bytes) => this.#retry(() => file.write(offset, bytes)),
      ...(writeDurably && {
        writeDurably: (offset, bytes) => this.#retry(() => writeDurably(offset, bytes)),
      }),
    });
    return {
      ...disk,
      open: (path) =>
        isProtected(path) ? this.#retry(() => disk.open(path)).then(protectFile) : disk.open(path),
      rename: (from, to) => this.#retry(() => disk.rename(from, to)),
      makeDirectory: (directory) => this.#retry(() => disk.makeDirectory(directory)),
    };
  }

  async #retry<Value>(action: () => Promise<Value>): Promise<Value> {
    for (;;) {
      try {
        return await action();
      } catch (error) {
        if (!isDiskFull(error) || !(await this.#release())) throw error;
      }
    }
  }

  /** @returns false if the reserve is used up */
  async #release(): Promise<boolean> {
    const size = await this.#size();
    if (size === 0) return false;
    if (!this.#isInUse)
      this.#logger.error("the disk is full: the master is using its reserve", { bytes: size });
    this.#isInUse = true;
    await truncate(this.#path, Math.max(0, size - STEP_BYTES));
    return true;
  }

  #size(): Promise<number> {
    return stat(this.#path).then(
      ({ size }) => size,
      () => 0,
    );
  }
}
