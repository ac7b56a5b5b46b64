// Writes a snapshot to a temporary file and renames it once it is durable.
import { assert } from "../../kernel/assert.ts";
import type { Disk, DiskFile } from "../../kernel/ports.ts";
import type { LogPoint, SnapshotMeta } from "../types.ts";
import {
  addToChecksum,
  BLOCK_HEADER_BYTES,
  encodeSnapshotHeader,
  encodeTrailer,
  SNAPSHOT_HEADER_BYTES,
  sealBlock,
  snapshotName,
} from "./format.ts";

export interface SnapshotTarget {
  readonly disk: Disk;
  readonly directory: string;
  /** The path of the temporary file. */
  readonly temporary: string;
  readonly blockBytes: number;
}

/** Call `write` for each chunk, then `finish` or `abort`. Buffers one block. */
export class SnapshotWriter {
  readonly #target: SnapshotTarget;
  readonly #point: LogPoint;
  readonly #frame: Uint8Array;
  readonly #file: DiskFile;
  #filled = 0;
  #blocks = 0;
  #bytes = 0;
  #checksum = 0;
  #end = SNAPSHOT_HEADER_BYTES;

  private constructor(target: SnapshotTarget, point: LogPoint, file: DiskFile) {
    this.#target = target;
    this.#point = point;
    this.#file = file;
    this.#frame = new Uint8Array(BLOCK_HEADER_BYTES + target.blockBytes);
  }

  static async create(target: SnapshotTarget, point: LogPoint): Promise<SnapshotWriter> {
    const file = await target.disk.open(target.temporary);
    await file.truncate(0);
    const header = { index: point.index, term: point.term, blockBytes: target.blockBytes };
    await file.write(0, encodeSnapshotHeader(header));
    return new SnapshotWriter(target, point, file);
  }

  /** Content bytes written so far. */
  get bytes(): number {
    return this.#bytes;
  }

  async write(chunk: Uint8Array): Promise<void> {
    let offset = 0;
    while (offset < chunk.length) {
      const count = Math.min(chunk.length - offset, this.#target.blockBytes - this.#filled);
      this.#frame.set(chunk.subarray(offset, offset + count), BLOCK_HEADER_BYTES + this.#filled);
      this.#filled += count;
      this.#bytes += count;
      offset += count;
      if (this.#filled === this.#target.blockBytes) await this.#writeBlock();
    }
  }

  /** Makes the snapshot durable under its final name. */
  async finish(): Promise<SnapshotMeta> {
    if (this.#filled > 0) await this.#writeBlock();
    const trailer = { blocks: this.#blocks, bytes: this.#bytes, checksum: this.#checksum };
    await this.#file.write(this.#end, encodeTrailer(trailer));
    await this.#file.sync();
    await this.#file.close();
    const { disk, directory, temporary } = this.#target;
    await disk.rename(temporary, `${directory}/${snapshotName(this.#point)}`);
    await disk.syncDirectory(directory);
    return { index: this.#point.index, term: this.#point.term, bytes: this.#bytes };
  }

  /** Removes the temporary file. */
  async abort(): Promise<void> {
    await this.#file.close();
    await this.#target.disk.remove(this.#target.temporary);
  }

  async #writeBlock(): Promise<void> {
    assert(this.#filled > 0, "a snapshot block must not be empty");
    const checksum = sealBlock(this.#frame, this.#filled, this.#blocks);
    const bytes = BLOCK_HEADER_BYTES + this.#filled;
    await this.#file.write(this.#end, this.#frame.subarray(0, bytes));
    this.#end += bytes;
    this.#checksum = addToChecksum(this.#checksum, checksum);
    this.#blocks += 1;
    this.#filled = 0;
  }
}
