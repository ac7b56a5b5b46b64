// Limits how much a fetch may write: up to the per-task maximum, and only while the disk and the namespace have room.
import { statfs } from "node:fs/promises";
import { FETCH_DISK_CHECK_BYTES, FETCH_DISK_FREE_BYTES_MIN, FETCHED_BYTES_MAX } from "./limits.ts";

export interface WriteBudgetOptions {
  readonly bytesMax?: number;
  /** Returns the free space on the directory's file system. */
  readonly freeBytes?: (dir: string) => Promise<number>;
}

export class WriteBudget {
  readonly #dir: string;
  readonly #bytesMax: number;
  readonly #freeBytes: (dir: string) => Promise<number>;
  readonly #reserveRoom: ((bytes: number) => Promise<void>) | undefined;
  #reservedBytes = 0;
  #checkAt = 0;

  constructor(dir: string, options: WriteBudgetOptions = {}, reserveRoom?: (bytes: number) => Promise<void>) {
    this.#reserveRoom = reserveRoom;
    this.#dir = dir;
    this.#bytesMax = options.bytesMax ?? FETCHED_BYTES_MAX;
    this.#freeBytes = options.freeBytes ?? freeBytesOf;
  }

  /** Call before writing. Rejects if the bytes would exceed a limit. */
  async reserve(bytes: number): Promise<void> {
    this.#reservedBytes += bytes;
    if (this.#reservedBytes > this.#bytesMax) {
      throw new Error(`the task's files exceed the limit of ${this.#bytesMax} bytes in total`);
    }
    await this.#reserveRoom?.(bytes);
    if (this.#reservedBytes < this.#checkAt) return;
    this.#checkAt = this.#reservedBytes + FETCH_DISK_CHECK_BYTES;
    const free = await this.#freeBytes(this.#dir);
    if (free - bytes >= FETCH_DISK_FREE_BYTES_MIN) return;
    const minimum = `${FETCH_DISK_FREE_BYTES_MIN / 1024 / 1024} MiB`;
    throw new Error(`no space left on the agent's disk: less than ${minimum} would be free`);
  }
}

async function freeBytesOf(dir: string): Promise<number> {
  const { bavail, bsize } = await statfs(dir);
  return bavail * bsize;
}
