// Reads the `--whitelist` file, and reloads it every few seconds. It lists the hosts whose agents' resources are
// offered.
import { stat } from "node:fs/promises";
import type { Logger } from "../../kernel/ports.ts";
import { WHITELIST_BYTES_MAX, WHITELIST_HOSTS_MAX } from "../../state/limits.ts";
import { contentLines, readText, toFilePath } from "./text-files.ts";

export const WHITELIST_READ_INTERVAL_MS = 5_000;

export interface Whitelist {
  /** Returns the same object until the next reload. Null if no file is configured, which allows all hosts. */
  readonly hosts: () => ReadonlySet<string> | null;
  readonly stop: () => void;
}

/**
 * If the file becomes unreadable, the previous list stays in effect. An empty file allows no hosts.
 * @param path a path or file:// URL; null for no whitelist
 * @throws Error if the file cannot be read initially
 */
export async function watchWhitelist(
  path: string | null,
  logger: Logger,
  intervalMs: number = WHITELIST_READ_INTERVAL_MS,
): Promise<Whitelist> {
  if (path === null) return { hosts: () => null, stop: () => undefined };
  let hosts = await readHosts(path);
  async function reload(file: string): Promise<void> {
    try {
      hosts = await readHosts(file);
    } catch (error) {
      logger.warn("failed to reload the whitelist", { path: file, error: String(error) });
    }
  }
  const timer = setInterval(() => void reload(path), intervalMs);
  timer.unref();
  return { hosts: () => hosts, stop: () => clearInterval(timer) };
}

/**
 * Accepts one or several names per line, optionally quoted or in brackets, as other tools write lists.
 * @param path a path or file:// URL
 * @throws Error if the file is unreadable or lists too many hosts
 */
export async function readHosts(path: string): Promise<ReadonlySet<string>> {
  const file = toFilePath(path);
  const { size } = await stat(file);
  if (size > WHITELIST_BYTES_MAX) throw new Error(`${file} has more than ${WHITELIST_BYTES_MAX} bytes`);
  const names = contentLines(await readText(file)).flatMap(({ text }) => text.split(/[\s,;"'[\]]+/));
  const hosts = new Set(names.filter((name) => name !== ""));
  if (hosts.size > WHITELIST_HOSTS_MAX)
    throw new Error(`${file} names more than ${WHITELIST_HOSTS_MAX} hosts`);
  return hosts;
}
