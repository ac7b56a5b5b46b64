// A text file that is reloaded when it changes. If it becomes unreadable or invalid, the previous content stays in
// effect.
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { readText } from "./text-files.ts";

export const FILE_READ_INTERVAL_MS = 5_000;

/** A file that is unchanged for this long is considered completely written. */
const SETTLED_MS = 50;

export interface WatchedFile<Content> {
  /** Returns the same object until the file changes. */
  readonly content: () => Content;
  /** Reads the file without waiting for the next poll. Does not reject. */
  readonly reload: () => Promise<void>;
  readonly stop: () => void;
}

/**
 * @param path a path or file:// URL
 * @param parse throws an Error that describes the problem without quoting secrets
 * @throws Error if the file is invalid initially
 */
export async function watchFile<Content>(
  path: string,
  parse: (text: string) => Content | Promise<Content>,
  logger: Logger,
  intervalMs: number = FILE_READ_INTERVAL_MS,
): Promise<WatchedFile<Content>> {
  let text = await readText(path);
  let content = await parse(text);
  let lastError = "";
  async function reload(): Promise<void> {
    try {
      const newer = await readText(path);
      if (newer !== text) {
        // A write may be in progress. If so, the next poll reads the complete file.
        await sleep(SETTLED_MS);
        if ((await readText(path)) !== newer) return;
        content = await parse(newer);
        text = newer;
        logger.info("file reloaded", { path });
      }
      lastError = "";
    } catch (error) {
      const reason = errorMessage(error);
      if (reason === lastError) return;
      lastError = reason;
      logger.error("failed to reload a file; keeping its previous content", { path, reason });
    }
  }
  const timer = setInterval(() => void reload(), intervalMs);
  timer.unref();
  return { content: () => content, reload, stop: () => clearInterval(timer) };
}
