// Limits how much a fetch may write: up to the per-task maximum, and only while the disk and the namespace have room.
import { measureDisk } from "../../contract/metrics/disk-space.ts";
import type { MakeRoom } from "../ports.ts";
import { FETCH_DISK_CHECK_BYTES, FETCH_DISK_FREE_BYTES_MIN, FETCHED_BYTES_MAX } from "./limits.ts";

export interface WriteBudgetOptions {
  readonly bytesMax?: number;
  readonly makeRoom?: MakeRoom | undefined;
  /** Returns the free space on the directory's file system. */
  readonly freeBytes?: (dir: string) => Promise<number>;
}

export class WriteBudget {
  readonly #dir: string;
  readonly #bytesMax: number;
  readonly #freeBytes: (dir: string) => Promise<number>;
  readonly #reserveRoom: ((bytes: number) => Promise<void>) | undefined;
  readonly #makeRoom: MakeRoom | undefined;
  #reservedBytes = 0;
  #checkAt = 0;

  constructor(dir: string, options: WriteBudgetOptions = {}, reserveRoom?: (bytes: number) => Promise<void>) {
    this.#reserveRoom = reserveRoom;
    this.#makeRoom = options.makeRoom;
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
    const neededBytes = bytes + FETCH_DISK_FREE_BYTES_MIN;
    if ((await this.#freeBytes(this.#dir)) >= neededBytes) return;
    await this.#makeRoom?.(neededBytes);
    if ((await this.#freeBytes(this.#dir)) >= neededBytes) return;
    const minimum = `${FETCH_DISK_FREE_BYTES_MIN / 1024 / 1024} MiB`;
    throw new Error(`no space left on the agent's disk: less than ${minimum} would be free`);
  }
}

async function freeBytesOf(dir: string): Promise<number> {
  return (await measureDisk(dir)).freeBytes;
}
