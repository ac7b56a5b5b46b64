// Tells the agent which versions a download has put in place, so that edits of them follow. The proxy would not see
// them if the user edits at once, or while no container mounts the path.
import { createReadStream } from "node:fs";
import { isAtOrBelow, type UploadChanges, type UploadState } from "../../../../contract/uploads/api.ts";
import { fileDigest } from "../../../../contract/uploads/file-digest.ts";
import { UPLOAD_ROUTES } from "../../../../frameworks/docker/uploads/api.ts";
import { archiveOf } from "./archive.ts";
import type { Upstream } from "./upstream.ts";

/** The tar types of a download's entries, by their paths in it: "" for its root, and otherwise with a leading slash. */
export type Entries = ReadonlyMap<string, string>;

export async function reportDownload(
  upstream: Upstream,
  query: { readonly volume: string; readonly path: string },
  destination: string,
  entries: Entries,
): Promise<void> {
  const state = await upstream.json<UploadState>("GET", UPLOAD_ROUTES.uploads, { query });
  const changes = await changesOfDownload(destination, query.path, entries, state);
  if (changes !== undefined)
    await upstream.json("PUT", UPLOAD_ROUTES.uploads, { query, body: archiveOf(new Map(), changes) });
}

export async function changesOfDownload(
  destination: string,
  subpath: string,
  entries: Entries,
  { taskDirectories }: UploadState,
): Promise<UploadChanges | undefined> {
  const downloaded: Record<string, string> = {};
  for (const [path, type] of entries)
    if (type === "File" && !taskDirectories.some((directory) => isAtOrBelow(subpath + path, directory)))
      downloaded[subpath + path] = await fileDigest(createReadStream(destination + path));
  return Object.keys(downloaded).length === 0 ? undefined : { stamps: {}, removed: [], downloaded };
}
