// The loaded part of a file, as blocks of lines. Full blocks are immutable, so React renders only new lines.
// The window has a bounded size: lines added at one end evict lines at the other.
import { concatBytes } from "./bytes.ts";

export interface Block {
  /** Byte offsets of the start of the first line and the end of the last line. */
  readonly offset: number;
  readonly end: number;
  readonly lines: readonly string[];
}

export interface FileWindow {
  /** Byte offsets of the first loaded line and of the end of the loaded data. */
  readonly start: number;
  readonly end: number;
  readonly blocks: readonly Block[];
  /** The last line, if it has no newline yet. */
  readonly partial: Uint8Array;
}

const NEWLINE = 0x0a;
const EMPTY = new Uint8Array(0);
/** The number of lines in a full block. */
const BLOCK_LINES = 200;
/** The limit for a window. The block that crosses it is retained whole. */
const LINES_MAX = 5_000;
/** The number of blocks retained above a search match. */
const BLOCKS_ABOVE = 10;
/** Longer lines are split. */
const LINE_BYTES_MAX = 16 * 1024;

export function emptyWindow(offset: number): FileWindow {
  return { start: offset, end: offset, blocks: [], partial: EMPTY };
}

/** @param bytes the data that follows the window */
export function append(window: FileWindow, bytes: Uint8Array): FileWindow {
  if (bytes.length === 0) return window;
  const { blocks, rest } = splitBlocks(
    concatBytes(window.partial, bytes),
    window.end - window.partial.length,
  );
  const [first, ...others] = blocks;
  const last = window.blocks.at(-1);
  const canMerge = first !== undefined && last !== undefined && last.lines.length < BLOCK_LINES;
  const all = canMerge
    ? [...window.blocks.slice(0, -1), mergeBlocks(last, first), ...others]
    : [...window.blocks, ...blocks];
  const retained = takeWithinLimit(all.toReversed()).toReversed();
  return {
    start: retained[0]?.offset ?? window.start,
    end: window.end + bytes.length,
    blocks: retained,
    partial: rest,
  };
}

/** Builds a window without the line limit. @param offset the file offset of `bytes`, at the start of a line */
export function parseChunk(bytes: Uint8Array, offset: number): FileWindow {
  const { blocks, rest } = splitBlocks(bytes, offset);
  return fromBlocks(allBlocks({ start: offset, end: offset + bytes.length, blocks, partial: rest }));
}

/** @param bytes the data that ends where the window starts @param offset the file offset of `bytes` */
export function prepend(window: FileWindow, bytes: Uint8Array, offset: number): FileWindow {
  const start = offset + firstLineStart(bytes, offset);
  const all = [...parseChunk(bytes.subarray(start - offset), start).blocks, ...window.blocks];
  const retained = takeWithinLimit(all);
  return retained.length === all.length ? { ...window, start, blocks: all } : fromBlocks(retained);
}

/** Trims the window to the line limit, around the block at `offset`. */
export function trimAround(window: FileWindow, offset: number): FileWindow {
  const index = window.blocks.findIndex((block) => block.offset === offset);
  return fromBlocks(takeWithinLimit(window.blocks.slice(Math.max(0, index - BLOCKS_ABOVE))));
}

/** Returns the leading blocks that fit the line limit. */
function takeWithinLimit(blocks: readonly Block[]): readonly Block[] {
  let lines = 0;
  return blocks.filter((block) => {
    const fits = lines < LINES_MAX;
    lines += block.lines.length;
    return fits;
  });
}

/** Returns the index of the first complete line, or 0 if `bytes` lie within a single line. */
export function firstLineStart(bytes: Uint8Array, offset: number): number {
  const newline = offset === 0 ? -1 : bytes.indexOf(NEWLINE);
  return newline === bytes.length - 1 ? 0 : newline + 1;
}

/** The blocks, followed by one for a last line without a newline. */
export function allBlocks({ blocks, partial, end }: FileWindow): readonly Block[] {
  if (partial.length === 0) return blocks;
  return [...blocks, { offset: end - partial.length, end, lines: [decode(partial)] }];
}

function fromBlocks(blocks: readonly Block[]): FileWindow {
  return { start: blocks[0]?.offset ?? 0, end: blocks.at(-1)?.end ?? 0, blocks, partial: EMPTY };
}

function mergeBlocks(first: Block, next: Block): Block {
  return { offset: first.offset, end: next.end, lines: [...first.lines, ...next.lines] };
}

function splitBlocks(
  bytes: Uint8Array,
  offset: number,
): { readonly blocks: readonly Block[]; readonly rest: Uint8Array } {
  const blocks: Block[] = [];
  let lines: string[] = [];
  let blockStart = 0;
  let lineStart = 0;
  const flush = (): void => {
    if (lines.length > 0) blocks.push({ offset: offset + blockStart, end: offset + lineStart, lines });
    lines = [];
    blockStart = lineStart;
  };
  for (;;) {
    const newline = bytes.indexOf(NEWLINE, lineStart);
    const length = (newline < 0 ? bytes.length : newline) - lineStart;
    if (length > LINE_BYTES_MAX) {
      lines.push(decode(bytes.subarray(lineStart, lineStart + LINE_BYTES_MAX)));
      lineStart += LINE_BYTES_MAX;
    } else if (newline >= 0) {
      lines.push(decode(bytes.subarray(lineStart, newline)));
      lineStart = newline + 1;
    } else break;
    if (lines.length === BLOCK_LINES) flush();
  }
  flush();
  return { blocks, rest: bytes.slice(lineStart) };
}

function decode(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
