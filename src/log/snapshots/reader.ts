// Reads a snapshot one block at a time, verifying each block.
import { assert } from "../../kernel/assert.ts";
import type { Disk, DiskFile } from "../../kernel/ports.ts";
import { LogCorruptionError, UnsupportedLogFormatError } from "../errors.ts";
import type { SnapshotMeta } from "../types.ts";
import type { SnapshotHeader, SnapshotTrailer } from "./format.ts";
import {
  addToChecksum,
  BLOCK_HEADER_BYTES,
  checkBlock,
  decodeSnapshotHeader,
  decodeTrailer,
  SNAPSHOT_HEADER_BYTES,
  SNAPSHOT_VERSION,
  TRAILER_BYTES,
} from "./format.ts";

/** Holds the file open until closed, so the snapshot stays readable even after it is pruned. */
export class SnapshotReader {
  readonly meta: SnapshotMeta;
  readonly path: string;
  readonly #file: DiskFile;
  readonly #header: SnapshotHeader;
  readonly #trailer: SnapshotTrailer;

  private constructor(path: string, file: DiskFile, header: SnapshotHeader, trailer: SnapshotTrailer) {
    this.meta = { index: header.index, term: header.term, bytes: trailer.bytes };
    this.path = path;
    this.#file = file;
    this.#header = header;
    this.#trailer = trailer;
  }

  /** Rejects with LogCorruptionError if the header, trailer or size is invalid. Blocks are verified when read. */
  static async open(disk: Disk, path: string): Promise<SnapshotReader> {
    return SnapshotReader.fromFile(path, await disk.open(path));
  }

  /** Like `open`, for a file that is already open. Closes the file on failure. */
  static async fromFile(path: string, file: DiskFile): Promise<SnapshotReader> {
    try {
      const size = await file.size();
      const header = decodeSnapshotHeader(await file.read(0, SNAPSHOT_HEADER_BYTES));
      if (typeof header === "string") throw new LogCorruptionError(path, 0, header);
      if (header.version !== SNAPSHOT_VERSION)
        throw new UnsupportedLogFormatError(path, header.version, SNAPSHOT_VERSION);
      const trailerAt = Math.max(0, size - TRAILER_BYTES);
      const trailer = decodeTrailer(await file.read(trailerAt, TRAILER_BYTES));
      if (typeof trailer === "string") throw new LogCorruptionError(path, trailerAt, trailer);
      checkSize(path, size, header, trailer);
      return new SnapshotReader(path, file, header, trailer);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Identifies the content by its length and checksum. Not a cryptographic hash. */
  get digest(): string {
    const { bytes, checksum } = this.#trailer;
    return `${this.#header.blockBytes}-${bytes}-${checksum.toString(16).padStart(8, "0")}`;
  }

  /** Yields the content block by block. Rejects with LogCorruptionError at the first bad block. */
  async *chunks(): AsyncIterable<Uint8Array> {
    let checksum = 0;
    for (let block = 0; block < this.#trailer.blocks; block++) {
      const read = await this.#readBlock(block);
      checksum = addToChecksum(checksum, read.checksum);
      yield read.content;
    }
    if (checksum !== this.#trailer.checksum)
      throw new LogCorruptionError(
        this.path,
        SNAPSHOT_HEADER_BYTES,
        "the snapshot's checksum does not match",
      );
  }

  /** Reads up to `length` bytes of content from `offset`. Rejects with LogCorruptionError. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    const end = Math.min(offset + length, this.meta.bytes);
    assert(offset >= 0 && length >= 0, "offset and length must not be negative", { offset, length });
    if (end <= offset) return new Uint8Array(0);
    const result = new Uint8Array(end - offset);
    const { blockBytes } = this.#header;
    for (let block = Math.floor(offset / blockBytes); block * blockBytes < end; block++) {
      const { content } = await this.#readBlock(block);
      const start = block * blockBytes;
      const from = Math.max(offset, start);
      result.set(content.subarray(from - start, end - start), from - offset);
    }
    return result;
  }

  /** Verifies every block. Rejects with LogCorruptionError. */
  async verify(): Promise<void> {
    for await (const _chunk of this.chunks());
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  async #readBlock(block: number): Promise<{ content: Uint8Array; checksum: number }> {
    const { blockBytes } = this.#header;
    const contentBytes = Math.min(blockBytes, this.meta.bytes - block * blockBytes);
    const offset = SNAPSHOT_HEADER_BYTES + block * (BLOCK_HEADER_BYTES + blockBytes);
    const frame = await this.#file.read(offset, BLOCK_HEADER_BYTES + contentBytes);
    const checksum = checkBlock(frame, contentBytes, block);
    if (checksum === undefined)
      throw new LogCorruptionError(this.path, offset, `the checksum of block ${block} does not match`);
    return { content: frame.subarray(BLOCK_HEADER_BYTES), checksum };
  }
}

function checkSize(path: string, size: number, header: SnapshotHeader, trailer: SnapshotTrailer): void {
  const blocks = header.blockBytes === 0 ? 0 : Math.ceil(trailer.bytes / header.blockBytes);
  const expected = SNAPSHOT_HEADER_BYTES + blocks * BLOCK_HEADER_BYTES + trailer.bytes + TRAILER_BYTES;
  if (blocks !== trailer.blocks || size !== expected)
    throw new LogCorruptionError(
      path,
      size,
      `the file has ${size} bytes, but its trailer implies ${expected}`,
    );
}
