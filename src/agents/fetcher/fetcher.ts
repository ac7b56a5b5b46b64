// Fetches a command's URIs into its sandbox, one at a time, and logs progress to the sandbox's `stderr`. The agent owns
// the sandbox until the fetch is complete, so no other user can plant symlinks in it.
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { shownUri } from "../../contract/shown-uri.ts";
import type { CommandInfoURI } from "../../contract/types.ts";
import type { Fetcher, FetchOrder } from "../ports.ts";
import { Allowance, type AllowanceOptions } from "./allowance.ts";
import { type Download, DownloadCache, NoRoom } from "./download-cache.ts";
import { extract } from "./extract.ts";
import { accountOf, type FileSource, fileSource } from "./file-source.ts";
import { FETCH_CACHE_BYTES_MAX, FETCH_STALL_MS } from "./limits.ts";
import { giveContents, removeFetched, say } from "./sandbox-files.ts";
import { SandboxWriter } from "./sandbox-writer.ts";
import { reporting, unlessStalled } from "./stall.ts";
import { isArchive, outputOf, sourceOf, withoutSecrets } from "./uris.ts";
import { type WebSource, webSource } from "./web-source.ts";

export interface FetcherOptions extends AllowanceOptions {
  /** The download cache's directory. Used only by this fetcher, which empties it. */
  readonly cacheFolder: string;
  readonly cacheBytesMax?: number;
  readonly stallMs?: number;
  /** The source of the proxy variables. Defaults to `process.env`. */
  readonly environment?: NodeJS.ProcessEnv;
}

export function createFetcher(options: FetcherOptions): Fetcher {
  return new SandboxFetcher(options);
}

/** One URI of a fetch request. */
interface Item {
  readonly uri: CommandInfoURI;
  readonly user: string | null;
  /** Relative to the sandbox. */
  readonly name: string;
  readonly writer: SandboxWriter;
  readonly signal: AbortSignal;
  /** See Download. */
  readonly take?: Parameters<Download>[2];
}

const FILE_MODE = 0o644;
const EXECUTABLE_MODE = 0o755;

class SandboxFetcher implements Fetcher {
  readonly #options: FetcherOptions;
  readonly #cache: DownloadCache;
  readonly #web: WebSource;

  constructor(options: FetcherOptions) {
    this.#options = options;
    this.#cache = new DownloadCache(options.cacheFolder, options.cacheBytesMax ?? FETCH_CACHE_BYTES_MAX);
    this.#web = webSource(options.environment ?? process.env);
  }

  async fetch({ sandbox, user, uris }: FetchOrder, signal: AbortSignal): Promise<void> {
    // Wait for the cache to be emptied: an earlier process's files may fill the disk. A failure affects only cached
    // URIs.
    await this.#cache.emptied.catch(() => undefined);
    const writer = this.#writerTo(sandbox);
    try {
      for (const uri of uris) {
        const shown = shownUri(uri.value);
        await say(sandbox, `Fetching URI '${shown}'`);
        const result = await this.#fetchOne({ uri, user, writer, signal }).catch((error: unknown) => {
          const text = error instanceof Error ? error.message : String(error);
          throw new Error(`Failed to fetch '${shown}': ${withoutSecrets(text, uri.value)}`);
        });
        await say(sandbox, `Fetched '${shown}'${result}`);
      }
      const account = await accountOf(user);
      if (account != null) await giveContents(sandbox, account);
    } catch (error) {
      await say(sandbox, error instanceof Error ? error.message : String(error));
      await removeFetched(sandbox);
      throw error;
    }
  }

  /** @returns a suffix for the log line */
  async #fetchOne(order: Omit<Item, "name">): Promise<string> {
    const { uri, writer, signal } = order;
    const item = { ...order, name: outputOf(uri) };
    const isExtracted = uri.executable !== true && uri.extract !== false && isArchive(item.name);
    const isThere = uri.cache === true && (await this.#fromCache(item, isExtracted));
    if (!isThere) {
      const path = await this.#download(item);
      if (isExtracted) await extract(path, item.name, writer, signal);
    }
    return isExtracted ? " and extracted it" : "";
  }

  /**
   * As in Mesos, a cached archive is extracted without being copied to the sandbox.
   * @returns false if the file does not fit in the cache
   */
  async #fromCache(item: Item, isExtracted: boolean): Promise<boolean> {
    const { uri, user, name, writer, signal } = item;
    const download: Download = async (path, stop, take) => {
      const toCache = { writer: this.#writerTo(dirname(path)), name: basename(path), signal: stop, take };
      await this.#download({ ...item, ...toCache });
    };
    // Entries are per user, because users have different read permissions.
    const key = `${user ?? ""}@${uri.value.trim()}`;
    const lease = await this.#cache.lease(key, download, signal).catch((error: unknown) => {
      if (error instanceof NoRoom) return null;
      throw error;
    });
    if (lease === null) return false;
    try {
      if (isExtracted) await extract(lease.path, name, writer, signal);
      else {
        const mode = uri.executable === true ? EXECUTABLE_MODE : (await stat(lease.path)).mode;
        await writer.file(name, { mode }, createReadStream(lease.path, { signal }));
      }
    } finally {
      await lease.release();
    }
    return true;
  }

  /** @returns the absolute path of the file */
  #download({ uri, user, name, writer, signal, take }: Item): Promise<string> {
    return unlessStalled(this.#options.stallMs ?? FETCH_STALL_MS, signal, async (ending, progress) => {
      const { content, mode, bytes } = await this.#open(uri.value.trim(), user, ending);
      const facts = { mode: uri.executable === true ? EXECUTABLE_MODE : mode };
      const coming = reporting(content, progress);
      return writer.file(name, facts, take === undefined ? coming : taking(coming, bytes, take));
    });
  }

  async #open(value: string, user: string | null, signal: AbortSignal): Promise<FileSource> {
    const source = sourceOf(value);
    if (source.kind === "file") return fileSource(source.path, user, signal);
    const content = await this.#web(source.url, signal);
    return { content, mode: FILE_MODE, bytes: Number(content.headers["content-length"] ?? 0) };
  }

  #writerTo(folder: string): SandboxWriter {
    return new SandboxWriter(folder, new Allowance(folder, this.#options));
  }
}

/** Reserves the announced size up front, so that no entry is evicted for a file that does not fit. */
async function* taking(
  content: AsyncIterable<Uint8Array>,
  announced: number,
  take: Parameters<Download>[2],
): AsyncGenerator<Uint8Array> {
  let taken = announced;
  await take(announced);
  for await (const chunk of content) {
    taken -= chunk.length;
    if (taken < 0) await take(-taken);
    taken = Math.max(taken, 0);
    yield chunk;
  }
}
