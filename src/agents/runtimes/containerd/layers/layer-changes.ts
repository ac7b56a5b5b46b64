// Compares a layer with its image, and applies the result to another layer.
// containerd does the comparison, which covers opaque directories, extended attributes
// and every snapshotter.

import { createHash, randomUUID } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import { posix } from "node:path";
import { tarEntries } from "../../../../contract/images/tar-reader.ts";
import type { FileChange } from "../../../../contract/layers/api.ts";
import { LAYER_DIFF_MS_MAX } from "../../../files/limits.ts";
import type { Connection } from "../client/connection.ts";
import {
  applyDiff,
  createDiff,
  type Descriptor,
  type Mount,
  readContent,
  viewSnapshot,
} from "../client/methods.ts";
import { storeBlob } from "../images/content-store.ts";
import { withLease } from "../images/unpack.ts";
import { resolveInImage } from "../spec/image-paths.ts";
import type { LayerRecord } from "./layer-records.ts";

const TAR_LAYER = "application/vnd.oci.image.layer.v1.tar";
const WHITEOUT = ".wh.";
/** The size of an archive without entries. */
const TRAILER_BYTES = 1_024;

/** containerd removes the archive and the view of the image once the lease has ended. */
export function withDiff<T>(
  connection: Connection,
  { snapshotter, image: { snapshot: parent } }: LayerRecord,
  layer: readonly Mount[],
  use: (diff: Descriptor, image: readonly Mount[]) => Promise<T>,
): Promise<T> {
  return withLease(connection, async (lease) => {
    const key = `tepui-diff-${randomUUID()}`;
    const { mounts: image } = await connection.call(viewSnapshot, { snapshotter, key, parent }, { lease });
    const request = { left: image, right: asReadOnly(layer), mediaType: TAR_LAYER, ref: key };
    const { diff } = await connection.call(createDiff, request, { lease, timeoutMs: LAYER_DIFF_MS_MAX });
    return await use(diff, image);
  });
}

export async function applyToLayer(
  connection: Connection,
  mounts: readonly Mount[],
  archive: FileHandle,
): Promise<void> {
  const hash = createHash("sha256");
  for await (const chunk of archive.createReadStream({ start: 0, autoClose: false })) hash.update(chunk);
  const diff = {
    mediaType: TAR_LAYER,
    digest: `sha256:${hash.digest("hex")}`,
    size: (await archive.stat()).size,
  };
  await withLease(connection, async (lease) => {
    await storeBlob(connection, lease, diff, {}, async (target, offset) => {
      await archive.read(target, 0, target.length, offset);
    });
    await connection.call(applyDiff, { diff, mounts }, { lease, timeoutMs: LAYER_DIFF_MS_MAX });
  });
}

export function listChanges(
  connection: Connection,
  record: LayerRecord,
  layer: readonly Mount[],
): Promise<readonly FileChange[]> {
  return withDiff(connection, record, layer, async (diff, image) => {
    if (diff.size <= TRAILER_BYTES) return [];
    const changes: FileChange[] = [];
    const content = connection.readStream(readContent, { digest: diff.digest, offset: 0, size: diff.size });
    for await (const { path } of tarEntries(content.map(({ data }) => data)))
      changes.push(await toChange(image, posix.resolve("/", path)));
    const system = await Promise.all((record.view?.systemPaths ?? []).map((path) => realPath(image, path)));
    return withoutPaths(changes, system).sort((a, b) => (a.path < b.path ? -1 : 1));
  });
}

/** A second writable overlay would clear the work directory of a running container. */
function asReadOnly(mounts: readonly Mount[]): readonly Mount[] {
  return mounts.map((mount) => {
    const upper = mount.options.find((option) => option.startsWith("upperdir="))?.slice("upperdir=".length);
    const options = mount.options
      .filter((option) => !/^(upperdir=|workdir=|volatile$)/.test(option))
      .map((option) => option.replace(/^lowerdir=/, (name) => `${name}${upper}:`));
    return upper === undefined ? mount : { ...mount, options };
  });
}

/** Omits the agent's own mount points, and the directories that changed only because of them. */
function withoutPaths(changes: readonly FileChange[], system: readonly string[]): FileChange[] {
  const leadsToSystem = (path: string) => system.some((each) => each.startsWith(`${path}/`));
  const own = changes.filter(({ path }) => !system.includes(path) && !leadsToSystem(path));
  const isParent = ({ path }: FileChange) =>
    leadsToSystem(path) && own.some((each) => each.path.startsWith(`${path}/`));
  return [...own, ...changes.filter(isParent)];
}

async function realPath(image: readonly Mount[], path: string): Promise<string> {
  return (await resolveInImage(image, path).catch(() => [])).at(-1)?.path ?? path;
}

async function toChange(image: readonly Mount[], path: string): Promise<FileChange> {
  const { dir, base } = posix.parse(path);
  if (base.startsWith(WHITEOUT))
    return { path: posix.join(dir, base.slice(WHITEOUT.length)), kind: "deleted" };
  const existing = (await resolveInImage(image, path, false)).at(-1);
  return { path, kind: existing?.path === path && existing.entry !== undefined ? "modified" : "added" };
}
