// Settings of the agent's fetcher cache. The flags have the same names as in Mesos.
import { join, resolve } from "node:path";
import { InvalidArgumentError } from "commander";
import { pathDigest } from "../../../files/path-digest.ts";
import { parseBytes } from "../../../host/containers/docker-options.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";

export const fetcherSettings = [
  {
    flags: "--fetcher-cache-size <size>",
    description: 'maximum size of the cache for URIs that set "cache", such as 500MB',
    default: "2GB",
    parse: parseSize,
  },
  {
    flags: "--fetcher-cache-dir <path>",
    description: "directory for the cache; each agent creates its own subdirectory and empties it at startup",
    defaultText: "inside --work-dir",
  },
] as const satisfies readonly Setting[];

export type FetcherFlags = FlagsOf<typeof fetcherSettings> & { readonly workDir: string };

export interface FetcherCache {
  readonly dir: string;
  readonly bytesMax: number;
}

/** Agents on one host may share `--fetcher-cache-dir`, so each gets its own subdirectory. */
export function toFetcherCache({ workDir, fetcherCacheSize, fetcherCacheDir }: FetcherFlags): FetcherCache {
  const dir =
    fetcherCacheDir === undefined
      ? join(workDir, "fetched")
      : join(fetcherCacheDir, `tepui-${pathDigest(workDir)}`);
  return { dir: resolve(dir), bytesMax: parseBytes(fetcherCacheSize) ?? 0 };
}

function parseSize(text: string): string {
  if (parseBytes(text) === undefined) throw new InvalidArgumentError('It must be a size, such as "2GB".');
  return text.trim();
}
