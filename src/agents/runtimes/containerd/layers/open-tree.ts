// Opens the file system of a running container, or of a layer without one.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type FileHandle, open, readFile, writeFile } from "node:fs/promises";
import { dirname, posix, relative } from "node:path";
import { text } from "node:stream/consumers";
import { isNetworkType } from "../../../../contract/container-options/storage.ts";
import { orElse } from "../../../expected-errors.ts";
import type { FileSettings } from "../../../files/container-files.ts";
import { FileError } from "../../../files/file-error.ts";
import { FileTree, hostPath, O_PATH, type TreeMount } from "../../../files/file-tree.ts";
import { PATH_IS_GONE, withResolvedPath } from "../../../sandboxes/untrusted-path.ts";
import { isCephVolume, isShare, listShares } from "../../../shares/find-share.ts";
import { assertResponds } from "../../../shares/probes.ts";
import { isInRbdVolume } from "../../../volumes/rbd/paths.ts";
import { type MountEntry, mountEntries } from "../../mount-points.ts";
import { belongsToContainer } from "../../proc.ts";
import type { Mount } from "../client/methods.ts";
import { layersOf } from "../spec/image-paths.ts";
import type { LayerMount, LayerView } from "./layer-records.ts";
import { identityOf } from "./layer-view.ts";

/** Collects the handles that a tree needs, to close them together. */
export class Handles {
  readonly #handles: FileHandle[] = [];

  async open(path: string, flags: number | string = O_PATH): Promise<FileHandle> {
    const handle = await open(path, flags);
    this.#handles.push(handle);
    return handle;
  }

  async close(): Promise<void> {
    await Promise.all(this.#handles.splice(0).map((handle) => handle.close()));
  }
}

/** Returns undefined if the process has exited. */
export async function openRunningTree(
  handles: Handles,
  id: string,
  pid: number,
  settings: FileSettings | undefined,
): Promise<FileTree | undefined> {
  try {
    // Keeps the volumes mounted if the container exits meanwhile.
    await handles.open(`/proc/${pid}/ns/mnt`, "r");
    const root = await handles.open(`/proc/${pid}/root`);
    const mounts = await parseMountInfo(
      await readFile(`/proc/${pid}/mountinfo`, "utf8"),
      settings?.storagePaths !== undefined,
      pid,
    );
    // The pid may have been reused.
    return (await belongsToContainer(pid, id)) ? new FileTree(root, mounts) : undefined;
  } catch (error) {
    if (["ENOENT", "ESRCH", "EINVAL"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}

/** A server that is down would block the agent's threads. */
const ON_NETWORK = "is on a network file system: copy its files with a command in the container";
const NOT_ATTACHED = "is a Ceph volume that this agent has not mounted: start the container first";
const NOT_MOUNTED = "is shared storage, which is mounted only while the container runs";

async function parseMountInfo(
  mountInfo: string,
  hasStorage: boolean,
  pid: number,
): Promise<ReadonlyMap<string, TreeMount>> {
  // Only its mount point on the host identifies a Ceph volume.
  const devices = new Set((await listShares()).filter(isCephVolume).map(({ device }) => device));
  return new Map(
    mountEntries(mountInfo).map((entry): [string, TreeMount] => {
      const { point, type, isReadOnly } = entry;
      if (hasStorage && isNetworkType(type)) return [point, { isReadOnly, refusal: ON_NETWORK }];
      if (!isShare(entry) && !devices.has(entry.device)) return [point, { isReadOnly }];
      // An upload enters the mount once for each file.
      let checked: Promise<void> | undefined;
      return [point, { isReadOnly, checkResponse: () => (checked ??= checkMountedShare(entry, pid)) }];
    }),
  );
}

/** Messages name the host's mount point, if there is one. */
async function checkMountedShare(entry: MountEntry, pid: number): Promise<void> {
  const share = (await listShares()).find(({ device }) => device === entry.device) ?? entry;
  await assertResponds({ share, path: `/proc/${pid}/root${entry.point}` }).catch(asFileError);
}

function asFileError({ message }: Error): never {
  throw new FileError(409, message);
}

/** Creates the working directory and the mount points, as a launch would. */
export async function openLayerTree(
  handles: Handles,
  snapshot: readonly Mount[],
  view: LayerView,
): Promise<FileTree> {
  const mounts = new Map<string, TreeMount>();
  const tree = new FileTree(await openSnapshot(handles, snapshot), mounts);
  const detached: string[] = [];
  for (const mount of view.mounts) {
    const source = await openSource(handles, mount);
    const isFile = source !== null && !(await source.stat()).isDirectory();
    await createPath(tree, mount.target, isFile);
    const point = await tree.realPath(mount.target);
    mounts.set(point, { source, isReadOnly: mount.isReadOnly });
    if (source === null && mount.identity !== undefined && isInRbdVolume(mount.source)) detached.push(point);
  }
  // A refusal would have kept the paths of nested mounts from being resolved.
  for (const point of detached) mounts.set(point, { isReadOnly: true, refusal: NOT_ATTACHED });
  for (const path of view.settings.storagePaths ?? []) {
    await createPath(tree, path, false);
    mounts.set(await tree.realPath(path).catch(() => path), { isReadOnly: true, refusal: NOT_MOUNTED });
  }
  for (const path of ["/etc", view.settings.workingDir]) await createPath(tree, path, false);
  mounts.set("/", { isReadOnly: view.hasReadOnlyRoot });
  return tree;
}

/** Does nothing if the path cannot exist, for example in a read-only volume. */
async function createPath(tree: FileTree, path: string, isFile: boolean): Promise<void> {
  try {
    const { dir, base } = posix.parse(await tree.realPath(path));
    const node = await tree.ensureDirectory(isFile ? dir : path);
    // Fails if the file exists.
    if (isFile && !node.isReadOnly)
      await writeFile(hostPath(node, base), "", { flag: "wx" }).catch(() => undefined);
    await node.handle.close();
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
  }
}

/** Returns null if the source is gone, or has been replaced with a symlink or another volume. */
async function openSource(handles: Handles, { source, identity }: LayerMount): Promise<FileHandle | null> {
  await assertResponds(source).catch(asFileError);
  const handle = await withResolvedPath(source, (path) => handles.open(path)).catch(
    orElse(null, ...PATH_IS_GONE),
  );
  if (handle === null) return null;
  return identity === undefined || identity === identityOf(await handle.stat({ bigint: true }))
    ? handle
    : null;
}

const MOUNT_AND_WAIT = 'mount -t "$1" -o "$2" "$1" "$3" && cd "$3" && echo && read -r _';

/**
 * Mounts the snapshot in the mount namespace of a short-lived process. The mount then lasts exactly as long as the
 * handle, so a crash leaves nothing behind.
 */
async function openSnapshot(handles: Handles, snapshot: readonly Mount[]): Promise<FileHandle> {
  const [top = ""] = layersOf(snapshot);
  const [{ type, options } = { type: "bind", options: [] }] = snapshot;
  if (type === "bind") return await handles.open(top);
  if (type !== "overlay")
    throw new FileError(501, `a stopped container's files on ${type} are not supported`);
  // Relative paths keep the options of an image with many layers within the kernel's limit of one page.
  const cwd = dirname(dirname(top));
  const shortened = options.map((option) =>
    option.startsWith("lowerdir=") ? option.replaceAll(/\/[^:]+/g, (path) => relative(cwd, path)) : option,
  );
  const script = ["sh", "-c", MOUNT_AND_WAIT, "sh", type, shortened.join(","), top];
  // The new mount API, which newer versions of mount(8) prefer, limits an option to 255 bytes.
  const env = { PATH: process.env.PATH, LIBMOUNT_FORCE_MOUNT2: "always" };
  const child = spawn("unshare", ["--mount", ...script], { cwd, env });
  const closed = once(child, "close");
  const stderr = text(child.stderr);
  try {
    const isMounted = await Promise.race([
      once(child.stdout, "data").then(() => true),
      closed.then(() => false),
    ]);
    if (!isMounted) throw new FileError(500, `cannot mount the layer: ${(await stderr).trim()}`);
    return await handles.open(`/proc/${child.pid}/cwd`);
  } finally {
    child.stdin.destroy();
    await closed.catch(() => undefined);
  }
}
