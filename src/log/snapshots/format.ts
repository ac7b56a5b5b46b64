// The layout of a snapshot file (docs/internals/log-format.md): header, blocks of one size with a checksum each, trailer.
import { asIndex, asTerm } from "../../kernel/ids.ts";
import { crc32c } from "../crc32c.ts";
import type { LogPoint } from "../types.ts";
import { getUint53, hex16, setUint53, viewOf } from "../wal/format.ts";

export const SNAPSHOT_HEADER_BYTES = 64;
export const BLOCK_HEADER_BYTES = 8;
export const TRAILER_BYTES = 32;
export const SNAPSHOT_SUFFIX = ".snap";
export const TEMPORARY_SUFFIX = ".tmp";

/** The version of the file format. The content is opaque to the log. */
export const SNAPSHOT_VERSION = 1;
const MAGIC_LOW = 0x55504554;
const MAGIC_HIGH = 0x504e5349;
const TRAILER_MAGIC = 0x54537054;

export interface SnapshotHeader extends LogPoint {
  /** The format version. */
  readonly version: number;
  /** The content size of every block except the last, which may be shorter. */
  readonly blockBytes: number;
}

export interface SnapshotTrailer {
  readonly blocks: number;
  /** The total content size. */
  readonly bytes: number;
  /** A checksum of the block checksums, in order. */
  readonly checksum: number;
}

/** `<index, 16 hex digits>-<term, 16 hex digits>.snap` */
export function snapshotName(point: LogPoint): string {
  return `${hex16(point.index)}-${hex16(point.term)}${SNAPSHOT_SUFFIX}`;
}

export function parseSnapshotName(name: string): LogPoint | undefined {
  const parts = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/.exec(name);
  if (parts === null) return undefined;
  return {
    index: asIndex(Number.parseInt(parts[1] as string, 16)),
    term: asTerm(Number.parseInt(parts[2] as string, 16)),
  };
}

export function encodeSnapshotHeader(header: Omit<SnapshotHeader, "version">): Uint8Array {
  const bytes = new Uint8Array(SNAPSHOT_HEADER_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC_LOW, true);
  view.setUint32(4, MAGIC_HIGH, true);
  view.setUint32(8, SNAPSHOT_VERSION, true);
  view.setUint32(12, header.blockBytes, true);
  setUint53(view, 16, header.index);
  setUint53(view, 24, header.term);
  view.setUint32(60, crc32c(bytes, 0, 60), true);
  return bytes;
}

/** Returns the header or an error message. */
export function decodeSnapshotHeader(bytes: Uint8Array): SnapshotHeader | string {
  if (bytes.length < SNAPSHOT_HEADER_BYTES) return "the header is truncated";
  const view = viewOf(bytes);
  if (view.getUint32(0, true) !== MAGIC_LOW || view.getUint32(4, true) !== MAGIC_HIGH)
    return "the file is not a snapshot";
  if (view.getUint32(60, true) !== crc32c(bytes, 0, 60)) return "the header's checksum does not match";
  return {
    version: view.getUint32(8, true),
    index: asIndex(getUint53(view, 16)),
    term: asTerm(getUint53(view, 24)),
    blockBytes: view.getUint32(12, true),
  };
}

export function encodeTrailer(trailer: SnapshotTrailer): Uint8Array {
  const bytes = new Uint8Array(TRAILER_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, TRAILER_MAGIC, true);
  view.setUint32(4, trailer.blocks, true);
  setUint53(view, 8, trailer.bytes);
  view.setUint32(16, trailer.checksum, true);
  view.setUint32(28, crc32c(bytes, 0, 28), true);
  return bytes;
}

/** Returns the trailer or an error message. */
export function decodeTrailer(bytes: Uint8Array): SnapshotTrailer | string {
  if (bytes.length < TRAILER_BYTES) return "the trailer is truncated";
  const view = viewOf(bytes);
  if (view.getUint32(0, true) !== TRAILER_MAGIC || view.getUint32(28, true) !== crc32c(bytes, 0, 28))
    return "the trailer's checksum does not match";
  return {
    blocks: view.getUint32(4, true),
    bytes: getUint53(view, 8),
    checksum: view.getUint32(16, true),
  };
}

/** Writes length and checksum in front of a block's content, which is already in place. Returns the checksum. */
export function sealBlock(frame: Uint8Array, contentBytes: number, block: number): number {
  const view = viewOf(frame);
  view.setUint32(4, contentBytes, true);
  const checksum = crc32c(frame, 4, BLOCK_HEADER_BYTES + contentBytes, block);
  view.setUint32(0, checksum, true);
  return checksum;
}

/** Verifies a block and returns its checksum, or undefined if it is corrupt. */
export function checkBlock(frame: Uint8Array, contentBytes: number, block: number): number | undefined {
  if (frame.length < BLOCK_HEADER_BYTES + contentBytes) return undefined;
  const view = viewOf(frame);
  if (view.getUint32(4, true) !== contentBytes) return undefined;
  const checksum = crc32c(frame, 4, BLOCK_HEADER_BYTES + contentBytes, block);
  return checksum === view.getUint32(0, true) ? checksum : undefined;
}

/** Folds a block's checksum into the snapshot's checksum. */
export function addToChecksum(checksum: number, blockChecksum: number): number {
  const bytes = new Uint8Array(4);
  viewOf(bytes).setUint32(0, blockChecksum, true);
  return crc32c(bytes, 0, 4, checksum);
}
