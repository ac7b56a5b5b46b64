// Limits how much a fetch may write: up to the per-task maximum, and only while the disk has free space left.
import { statfs } from "node:fs/promises";
import { FETCH_DISK_CHECK_BYTES, FETCH_DISK_FREE_BYTES_MIN, FETCHED_BYTES_MAX } from "./limits.ts";

export interface AllowanceOptions {
  readonly bytesMax?: number;
  /** Returns the free space on the directory's file system. */
  readonly freeBytes?: (folder: string) => Promise<number>;
}

export class Allowance {
  readonly #folder: string;
  readonly #bytesMax: number;
  readonly #freeBytes: (folder: string) => Promise<number>;
  #taken = 0;
  #checkAt = 0;

  constructor(folder: string, options: AllowanceOptions = {}) {
    this.#folder = folder;
    this.#bytesMax = options.bytesMax ?? FETCHED_BYTES_MAX;
    this.#freeBytes = options.freeBytes ?? freeBytesOf;
  }

  /** Call before writing. Rejects if the bytes would exceed a limit. */
  async take(bytes: number): Promise<void> {
    this.#taken += bytes;
    if (this.#taken > this.#bytesMax) {
      throw new Error(`the task's files exceed the limit of ${this.#bytesMax} bytes in total`);
    }
    if (this.#taken < this.#checkAt) return;
    this.#checkAt = this.#taken + FETCH_DISK_CHECK_BYTES;
    const free = await this.#freeBytes(this.#folder);
    if (free - bytes >= FETCH_DISK_FREE_BYTES_MIN) return;
    const least = `${FETCH_DISK_FREE_BYTES_MIN / 1024 / 1024} MiB`;
    throw new Error(`no space left on the agent's disk: less than ${least} would be free`);
  }
}

async function freeBytesOf(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
}
