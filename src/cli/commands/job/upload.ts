// `--upload`: stores a local directory in the cluster, from where each task of a job fetches it into its sandbox.
import { createReadStream } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { Readable } from "node:stream";
import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { staysInside } from "../../../contract/container-options/uris.ts";
import { TAR_END, tarPadding } from "../../../contract/images/tar-entry.ts";
import { tarHeader } from "../../../contract/images/tar-header.ts";
import { type ImageScope, Images } from "../../../frameworks/sdk/images.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { fetchNamespaces } from "../../flags/namespace-scope.ts";
import { ownerOf } from "../cluster/image.ts";
import { IGNORE_FILE, readIgnoreList } from "../docker/proxy/copies/ignore.ts";
import {
  ChangedError,
  type Listing,
  type LocalFile,
  openScanned,
  scan,
} from "../docker/proxy/copies/scan.ts";

const MASTER_TIMEOUT_SECONDS = 10;
const ADVICE = `List its large parts in ${IGNORE_FILE}, and keep large data in a volume`;
/** The sandbox has the task's own output under these names. */
const OUTPUT_FILES = ["./stdout", "./stderr"];

/** Returns the URI for the job's `artifacts`. */
export async function uploadDirectory(
  directory: string,
  jobId: string,
  masters: readonly string[],
): Promise<string> {
  const images = new Images({ masters });
  try {
    const files = await listDirectory(directory);
    return await images.upload(Readable.from(pack(files)), await scopeOf(jobId, masters));
  } catch (error) {
    throw new Error(`cannot upload ${directory}: ${errorMessage(error)}`, { cause: error });
  } finally {
    images.close();
  }
}

async function scopeOf(jobId: string, master: readonly string[]): Promise<ImageScope> {
  const namespace = namespaceNameOf(pathOfJob(jobId));
  const exists = (await fetchNamespaces(master))?.some(({ name }) => name === namespace);
  return exists ? { namespace } : await ownerOf({ master, timeout: MASTER_TIMEOUT_SECONDS });
}

/** Refuses now what the agent would refuse after the wait in the queue. */
async function listDirectory(directory: string): Promise<Listing> {
  if ((await stat(directory).catch(() => undefined))?.isDirectory() !== true)
    throw new Error("it is not a directory");
  const { ignores } = readIgnoreList(directory);
  const isSkipped = (key: string, isDirectory: boolean): boolean =>
    key !== "." && (ignores(key.slice(2), isDirectory) || (!isDirectory && OUTPUT_FILES.includes(key)));
  const files = await scan(await realpath(directory), ".", isSkipped, undefined, ADVICE);
  for (const [key, { target }] of files) {
    if (OUTPUT_FILES.includes(key))
      throw new Error(`the task's output needs the name ${key}. List it in ${IGNORE_FILE}`);
    if (target !== undefined && !staysInside(key.split("/").slice(1), target))
      throw new Error(
        `the symlink ${key} leads out of the directory, to ${target}. List it in ${IGNORE_FILE}`,
      );
  }
  return files;
}

/** Unchanged files give the same archive, which the cluster stores once. */
async function* pack(files: Listing): AsyncGenerator<Uint8Array> {
  for (const [path, file] of files) {
    const { stats, target } = file;
    const entry = { path, mode: stats.mode & 0o777, size: 0, mtime: stats.mtime };
    if (stats.isDirectory()) yield tarHeader({ ...entry, type: "Directory", mtime: new Date(0) });
    else if (target !== undefined) yield tarHeader({ ...entry, type: "SymbolicLink", linkpath: target });
    else {
      yield tarHeader({ ...entry, type: "File", size: stats.size });
      if (stats.size > 0) yield* contentOf(file);
    }
  }
  yield TAR_END;
}

async function* contentOf(file: LocalFile): AsyncGenerator<Uint8Array> {
  const [fd, { size }] = [openScanned(file), file.stats];
  if (fd === undefined) throw new ChangedError(file.path);
  const content = createReadStream(file.path, { fd, end: size - 1 });
  yield* content;
  if (content.bytesRead !== size) throw new ChangedError(file.path);
  yield tarPadding(size);
}
