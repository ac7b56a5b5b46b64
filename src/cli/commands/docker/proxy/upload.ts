// The local paths that the proxy keeps up to date in the cluster.
import { posix } from "node:path";
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import type { Reason } from "../../../../frameworks/docker/uploads/api.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { resolveLinks, resolveParents } from "./binds.ts";

interface LocalPath {
  readonly source: string;
  readonly real: string;
}

/** The optional fields are absent if an older proxy created the container. */
export interface VolumeUpload extends LocalPath {
  readonly volume: string;
  readonly subpath: string;
  readonly isFile: boolean;
  /** Relative paths that the container does not see. Only data is uploaded with them. */
  readonly hidden: readonly string[];
  /** Relative paths that have copies of their own. */
  readonly nested?: readonly string[];
  /** The relative path that the container mounts, if not all. The ignore list does not apply to it. */
  readonly mounted?: string | undefined;
  /** Counts only where the cluster has recorded none. */
  readonly reason?: Reason;
}

export interface SecretUpload extends LocalPath {
  readonly container: string;
  readonly target: string;
}

export type Upload = VolumeUpload | SecretUpload;

export const RESTART_ADVICE = "Restart the container, or deploy the service again";

/**
 * A symlink that appears in a checkout could lead to any file of the user, so it takes a start to follow it. A mounted symlink
 * to a file may switch to another one in the same directory, as it does when a certificate is renewed.
 */
export async function currentPath({ source, real }: LocalPath, isFile: boolean): Promise<string> {
  const now = await resolveLinks(source);
  if (now === real) return real;
  if (isFile && posix.dirname(now) === posix.dirname(real) && (await resolveParents(source)) !== real)
    return now;
  throw new Error(`a symbolic link now leads it to ${now}. ${RESTART_ADVICE}`);
}

/** Clients take a 404 for a missing image or container. */
export function uploadError(source: string, error: unknown): EngineError {
  const status = error instanceof EngineError && error.status !== 404 ? error.status : 400;
  return new EngineError(status, `cannot upload ${source}: ${errorMessage(error)}`, { cause: error });
}
