// Brings the cluster's copy of one mounted path up to date.

import type { UploadState } from "../../../../contract/uploads/api.ts";
import { SECRET_FILE_BYTES_MAX } from "../../../../contract/uploads/limits.ts";
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import {
  RECREATE_ADVICE,
  type SecretFile,
  UPLOAD_ROUTES,
} from "../../../../frameworks/docker/uploads/api.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { archiveOf, changesOf, openScanned } from "./archive.ts";
import { assertSamePath, type Listing, lstatIfPresent, scan } from "./scan.ts";
import type { Upstream } from "./upstream.ts";

export interface VolumeUpload {
  readonly source: string;
  readonly real: string;
  readonly volume: string;
  readonly subpath: string;
  readonly isFile: boolean;
  readonly hidden: readonly string[];
}

export interface SecretUpload {
  readonly source: string;
  readonly real: string;
  readonly container: string;
  readonly target: string;
}

export type Upload = VolumeUpload | SecretUpload;

export interface Comparison {
  readonly state: UploadState;
  readonly skipped: ReadonlySet<string>;
  readonly files: Listing;
}

/** @throws Error if the path cannot be read or exceeds a limit */
export async function compare(upstream: Upstream, upload: VolumeUpload): Promise<Comparison> {
  const { real, volume, subpath, hidden, isFile } = upload;
  const state = await upstream.json<UploadState>("GET", UPLOAD_ROUTES.uploads, {
    query: { volume, path: subpath },
  });
  const skipped = new Set([...state.taskDirectories, ...hidden.map((path) => `${subpath}/${path}`)]);
  const files = await scan(real, subpath, skipped);
  if (files.get(subpath)?.stats.isFile() === !isFile)
    throw new Error(
      `it is a ${isFile ? "directory" : "file"} now, but the container mounts a ${isFile ? "file" : "directory"}. ${RECREATE_ADVICE}`,
    );
  return { state, skipped, files };
}

/** @param container is placed first, if it has not been, which creates the volume on its agent @returns whether anything was sent */
export async function sendChanges(
  upstream: Upstream,
  upload: VolumeUpload,
  found: Comparison,
  container?: string,
) {
  const changes = changesOf(found.files, found.state, found.skipped);
  if (changes === undefined) return false;
  const query = { volume: upload.volume, path: upload.subpath, ...(container && { container }) };
  await upstream.json("PUT", UPLOAD_ROUTES.uploads, { query, body: archiveOf(found.files, changes) });
  return true;
}

/** @returns undefined if the file is missing, as for a moment while an editor saves it */
export async function readSecretFile(real: string, Target: string): Promise<SecretFile | undefined> {
  await assertSamePath(real);
  const stats = lstatIfPresent(real);
  if (stats === undefined) return undefined;
  if (!stats.isFile() || stats.size > SECRET_FILE_BYTES_MAX)
    throw new Error(
      `it must be a file of at most ${SECRET_FILE_BYTES_MAX / 1024} KiB (SECRET_FILE_BYTES_MAX)`,
    );
  const handle = await openScanned({ path: real, stats });
  const content = await handle?.readFile().finally(() => handle.close());
  return content && { Target, Data: content.toString("base64"), Mode: stats.mode & 0o777, UID: stats.uid };
}

export async function sendSecretFile(
  upstream: Upstream,
  { real, container, target }: SecretUpload,
): Promise<void> {
  const json = await readSecretFile(real, target);
  if (json !== undefined)
    await upstream.json("PUT", UPLOAD_ROUTES.secretFile, { query: { container }, json });
}

/** Clients take a 404 for a missing image or container. */
export function uploadError(source: string, error: unknown): EngineError {
  const status = error instanceof EngineError && error.status !== 404 ? error.status : 400;
  return new EngineError(status, `cannot upload ${source}: ${errorMessage(error)}`);
}
