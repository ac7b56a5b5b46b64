// Loads a window of a file on an agent. It follows the end like `tail -f`, or pages backward and forward as the user scrolls.

import { errorMessage, HttpError } from "../api/proxy.ts";
import { concatBytes } from "./bytes.ts";
import {
  append,
  emptyWindow,
  type FileWindow,
  firstLineStart,
  parseChunk,
  prepend,
  trimAround,
} from "./file-window.ts";
import { findLastLine, type LinePosition } from "./line-search.ts";
import { type FileChunk, readFile } from "./sandbox-api.ts";

export interface FileSnapshot {
  /** Null until the first read has succeeded. */
  readonly window: FileWindow | null;
  /** Whether the window reaches the end of the file. */
  readonly isEnd: boolean;
  readonly error: string | null;
}

const NEWLINE = 0x0a;
/** The largest read when scrolling. */
const CHUNK_BYTES = 64 * 1024;
/** A page with more lines than the window has would evict those in view. */
const PAGE_LINES = 1_000;
/** The read size when following or searching. Agents return no more per call. */
const READ_BYTES_MAX = 1024 * 1024;
/** Poll intervals while the task runs and after it has exited. */
const LIVE_POLL_MS = 700;
const EXITED_POLL_MS = 5_000;

export class FileFollower {
  /** Whether new data is loaded as it is written. */
  isFollowing = true;
  readonly #agentId: string;
  readonly #path: string;
  readonly #isLive: boolean;
  readonly #sizeMax: number;
  readonly #listeners: Set<() => void> = new Set();
  /** Set after a 401 or 403, which polling would not fix. */
  #isDenied = false;
  #snapshot: FileSnapshot = { window: null, isEnd: true, error: null };
  #timer: number | undefined;
  /** Log rotation has discarded the data before this offset. */
  #firstOffset = 0;
  /** Reads run one at a time, because each continues from the window that the previous one left. */
  #queue: Promise<void> = Promise.resolve();

  /** @param sizeMax the file is shown as if it ended at this offset */
  constructor(agentId: string, path: string, isLive: boolean, sizeMax = Number.POSITIVE_INFINITY) {
    this.#agentId = agentId;
    this.#path = path;
    this.#isLive = isLive;
    this.#sizeMax = sizeMax;
  }

  readonly getSnapshot = (): FileSnapshot => this.#snapshot;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    if (this.#listeners.size === 1) this.#schedulePoll(0);
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) window.clearTimeout(this.#timer);
    };
  };

  /** Loads the data before the window. */
  loadPrevious(): Promise<void> {
    return this.#enqueue(async () => {
      const { window } = this.#snapshot;
      if (window === null || window.start <= this.#firstOffset) return;
      const { size, bytes, from } = await this.#readRetained(window.start - pageBytes(window), window.start);
      if (window.start > this.#firstOffset && bytes.length > 0)
        this.#setWindow(prepend(window, bytes, from), size);
    });
  }

  /** Loads the data after the window. */
  loadNext(bytesMax?: number): Promise<void> {
    return this.#enqueue(async () => {
      const { window } = this.#snapshot;
      if (window === null) return await this.#readEnd();
      const { size, bytes } = await this.#read(window.end, bytesMax ?? pageBytes(window));
      // The file was truncated or rotated, or grows faster than it can be read.
      const isBehind = this.isFollowing && size > window.end + bytes.length;
      if (size < window.end || isBehind || this.#discardedBytes(bytes) > 0) await this.#readEnd();
      else this.#setWindow(append(window, bytes), size);
    });
  }

  loadEnd(): Promise<void> {
    return this.#enqueue(() => this.#readEnd());
  }

  /**
   * Searches backward through the whole file and moves the window to the match.
   * @param isActive checked between reads; false cancels the search @returns null if there is no match
   */
  async find(
    term: string,
    above: LinePosition | null,
    isActive: () => boolean,
  ): Promise<LinePosition | null> {
    let match: LinePosition | null = null;
    await this.#enqueue(async () => {
      // A new search starts at the end of the file, wherever an earlier one has left the window.
      if (above === null && (await this.#read(0, 0)).size !== this.#snapshot.window?.end)
        await this.#readEnd();
      const { window } = this.#snapshot;
      if (window === null) return;
      match = findLastLine(window, term, above);
      for (let end = window.start; match === null && end > this.#firstOffset && isActive();) {
        const { size, bytes, from } = await this.#readRetained(end - READ_BYTES_MAX, end);
        const start = from + firstLineStart(bytes, from);
        const chunk = parseChunk(bytes.subarray(start - from), start);
        match = findLastLine(chunk, term, null);
        if (match !== null && isActive()) this.#setWindow(trimAround(chunk, match.offset), size);
        end = start;
      }
    });
    return match;
  }

  #schedulePoll(delayMs: number): void {
    const poll = async (): Promise<void> => {
      if (!document.hidden && this.isFollowing) await this.loadNext(READ_BYTES_MAX);
      if (this.#listeners.size > 0 && !this.#isDenied)
        this.#schedulePoll(this.#isLive ? LIVE_POLL_MS : EXITED_POLL_MS);
    };
    window.clearTimeout(this.#timer);
    this.#timer = window.setTimeout(() => void poll(), delayMs);
  }

  async #readEnd(): Promise<void> {
    const { size } = await this.#read(0, 0);
    this.#firstOffset = 0;
    const { bytes, from } = await this.#readRetained(size - CHUNK_BYTES, size);
    const start = firstLineStart(bytes, from);
    this.#setWindow(append(emptyWindow(from + start), bytes.subarray(start)), size);
  }

  /** Reads a range without the part that log rotation has discarded. */
  async #readRetained(start: number, end: number): Promise<FileChunk & { readonly from: number }> {
    const from = Math.max(0, start);
    const { size, bytes } = await this.#read(from, end - from);
    const discarded = this.#discardedBytes(bytes);
    if (discarded === 0) return { size, bytes, from };
    this.#firstOffset = from + discarded;
    // The newline marks the first retained line as complete.
    const retained = concatBytes(Uint8Array.of(NEWLINE), bytes.subarray(discarded));
    return { size, bytes: retained, from: this.#firstOffset - 1 };
  }

  /** In `stdout` and `stderr`, discarded data reads as NUL bytes. */
  #discardedBytes(bytes: Uint8Array): number {
    if (!/\/std(out|err)$/.test(this.#path)) return 0;
    const first = bytes.findIndex((byte) => byte !== 0);
    return first < 0 ? bytes.length : first;
  }

  async #read(offset: number, length: number): Promise<FileChunk> {
    const allowed = Math.max(0, Math.min(length, this.#sizeMax - offset));
    const { size, bytes } = await readFile(this.#agentId, this.#path, offset, allowed);
    return { size: Math.min(size, this.#sizeMax), bytes };
  }

  #enqueue(read: () => Promise<void>): Promise<void> {
    this.#queue = this.#queue.then(read).catch((error: unknown) => {
      const status = error instanceof HttpError ? error.status : null;
      const isMissing = status === 404;
      this.#isDenied = status === 401 || status === 403;
      this.#publish({ ...this.#snapshot, error: isMissing ? "File not found." : errorMessage(error) });
    });
    return this.#queue;
  }

  #setWindow(window: FileWindow, size: number): void {
    this.#publish({ window, isEnd: window.end >= size, error: null });
  }

  #publish(snapshot: FileSnapshot): void {
    const { window, isEnd, error } = this.#snapshot;
    if (snapshot.window === window && snapshot.isEnd === isEnd && snapshot.error === error) return;
    this.#snapshot = snapshot;
    for (const listener of this.#listeners) listener();
  }
}

function pageBytes({ start, end, blocks }: FileWindow): number {
  const lines = blocks.reduce((sum, block) => sum + block.lines.length, 0);
  return lines === 0 ? CHUNK_BYTES : Math.min(CHUNK_BYTES, Math.ceil(((end - start) / lines) * PAGE_LINES));
}
