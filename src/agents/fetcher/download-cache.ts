// An LRU cache of downloads that tasks share. Concurrent requests for a file share one download. The total size never
// exceeds the limit, and each agent process starts with an empty cache.
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { untilAborted } from "../until-aborted.ts";

/**
 * Downloads a file to `path`.
 * @param reserve called before more bytes are written; rejects with CacheFullError if they do not fit
 */
export type Download = (
  path: string,
  signal: AbortSignal,
  reserve: (bytes: number) => Promise<void>,
) => Promise<void>;

/** The file does not fit: it is larger than the cache, or the other entries are in use. */
export class CacheFullError extends Error {}

export interface Lease {
  /** Valid until `release` is called. */
  readonly path: string;
  release(): Promise<void>;
}

interface Entry {
  readonly path: string;
  readonly abortController: AbortController;
  readonly ready: Promise<void>;
  users: number;
  isReady: boolean;
  /** Includes bytes that are reserved but not yet written. */
  bytes: number;
}

export class DownloadCache {
  readonly #dir: string;
  readonly #bytesMax: number;
  /** Resolves when the directory has been emptied. Rejects if the directory is unusable. */
  readonly emptied: Promise<void>;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry>();
  #nextFileId = 0;

  /** @param dir used only by this cache, which empties it */
  constructor(dir: string, bytesMax: number) {
    this.#dir = dir;
    this.#bytesMax = bytesMax;
    this.emptied = resetDir(dir);
    // The error is reported to the first download that needs the directory.
    this.emptied.catch(() => undefined);
  }

  /** A failed download rejects every waiting lease. The next lease retries it. */
  async lease(key: string, download: Download, signal: AbortSignal): Promise<Lease> {
    const entry = this.#entries.get(key) ?? this.#startDownload(key, download);
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.users++;
    const release = () => this.#release(key, entry);
    try {
      await untilAborted(entry.ready, signal);
    } catch (error) {
      await release();
      throw error;
    }
    return { path: entry.path, release };
  }

  /** @returns false if every entry is in use */
  async evictOldest(): Promise<boolean> {
    const [key, entry] = [...this.#entries].find(([, { users }]) => users === 0) ?? [];
    if (key === undefined || entry === undefined) return false;
    this.#forget(key, entry);
    await rm(entry.path, { force: true });
    return true;
  }

  #startDownload(key: string, download: Download): Entry {
    const path = join(this.#dir, String(this.#nextFileId++));
    const abortController = new AbortController();
    const work = async () => {
      try {
        await this.emptied;
        await download(path, abortController.signal, (bytes) => this.#reserve(entry, bytes));
        entry.isReady = true;
      } catch (error) {
        this.#forget(key, entry);
        throw error;
      }
    };
    const ready = Promise.resolve().then(work);
    const entry: Entry = { path, abortController, ready, users: 0, isReady: false, bytes: 0 };
    // All waiters may have been aborted by the time the download fails.
    entry.ready.catch(() => undefined);
    return entry;
  }

  /** Aborts an unfinished download when its last waiter leaves. */
  async #release(key: string, entry: Entry): Promise<void> {
    entry.users--;
    if (entry.users > 0 || entry.isReady) return;
    this.#forget(key, entry);
    entry.abortController.abort();
    await entry.ready.catch(() => undefined);
    await rm(entry.path, { force: true });
  }

  /** Evicts unused entries, least recently used first, but only if that frees enough space. */
  async #reserve(entry: Entry, bytes: number): Promise<void> {
    const entries = [...this.#entries];
    const unused = entries.filter(([, { users }]) => users === 0);
    let surplus = totalBytes(entries) + bytes - this.#bytesMax;
    if (surplus > totalBytes(unused)) throw new CacheFullError("the file does not fit in the fetcher cache");
    entry.bytes += bytes;
    const evicted = unused.filter(([, { bytes: freed }]) => {
      const isNeeded = surplus > 0;
      if (isNeeded) surplus -= freed;
      return isNeeded;
    });
    for (const [key, victim] of evicted) this.#forget(key, victim);
    await Promise.all(evicted.map(([, { path }]) => rm(path, { force: true })));
  }

  #forget(key: string, entry: Entry): void {
    if (this.#entries.get(key) === entry) this.#entries.delete(key);
  }
}

function totalBytes(entries: readonly (readonly [string, Entry])[]): number {
  return entries.reduce((sum, [, { bytes }]) => sum + bytes, 0);
}

async function resetDir(dir: string): Promise<void> {
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true, mode: 0o700 });
}
