// Prepares volumes at launch: checks that they exist, sets their owner and, for plain processes, symlinks them into the
// sandbox. Tasks control the contents of sandboxes and volumes, so symlinks in them are never followed.
import { constants } from "node:fs";
import { type FileHandle, lstat, mkdir, open, readlink, stat, symlink, unlink } from "node:fs/promises";
import { type ContainerSpec, RuntimeFailure, type VolumeMount } from "../runtime.ts";
import type { SandboxMount } from "../wishes/types.ts";
import type { Account } from "./accounts.ts";
import { isMountPoint } from "./mount-points.ts";

const FOLDER_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** O_NONBLOCK prevents blocking if the file has been replaced with a FIFO. */
const FILE_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
const FOLDER_MODE = 0o755;

/**
 * Makes the container's user the owner of the volumes, unless that user is root.
 * @throws RuntimeFailure if a volume is missing
 */
export async function prepareVolumes(
  volumes: readonly VolumeMount[] | undefined,
  account: Account | undefined,
): Promise<void> {
  for (const volume of volumes ?? []) {
    await withReason(volume, async () => {
      if (volume.mounted && !(await isMountPoint(volume.source))) throw new Error("no disk is mounted there");
      const folder = await open(volume.source, FOLDER_FLAGS);
      try {
        if (volume.owned && account !== undefined && account.uid !== 0)
          await folder.chown(account.uid, account.gid);
      } finally {
        await folder.close();
      }
    });
  }
}

/** @param owner the owner of the directories created between the sandbox and the links */
export async function linkVolumes(
  sandbox: string,
  volumes: readonly VolumeMount[] | undefined,
  owner: Account | undefined,
): Promise<void> {
  for (const volume of volumes ?? []) {
    const parts = volume.target.split("/");
    const name = parts.pop() ?? "";
    await withReason(volume, async () => {
      const folder = await openBelow(sandbox, parts, owner);
      try {
        await link(volume.source, `${pathOf(folder)}/${name}`);
      } finally {
        await folder.close();
      }
    });
  }
}

/**
 * Links host and sandbox volumes for a plain process. Other kinds have already been rejected.
 * @param owner the owner of new directories
 */
export async function linkMounts(spec: ContainerSpec, owner: Account | undefined): Promise<void> {
  for (const mount of spec.mounts ?? []) {
    if (mount.kind !== "host" && mount.kind !== "sandbox") continue;
    const source = mount.kind === "host" ? mount.source : `${mount.sandbox}/${mount.path}`;
    const parts = mount.target.split("/");
    const name = parts.pop() ?? "";
    await withReason({ source, target: mount.target }, async () => {
      if (mount.kind === "sandbox") await (await openMount(mount, owner)).close();
      await stat(source);
      const folder = await openBelow(spec.sandbox, parts, owner);
      try {
        await link(source, `${pathOf(folder)}/${name}`);
      } finally {
        await folder.close();
      }
    });
  }
}

/** Replaces a symlink left by an earlier volume in an executor's sandbox, but no other kind of file. */
async function link(source: string, path: string): Promise<void> {
  try {
    await symlink(source, path);
  } catch (error) {
    const there = await readlink(path).catch(() => null);
    if (there === source) return;
    if (there === null) throw error;
    await unlink(path);
    await symlink(source, path);
  }
}

/**
 * Opens a file or directory in a sandbox without following symlinks. Creates a directory if the path does not exist.
 */
export async function openMount(
  { sandbox, path }: Pick<SandboxMount, "sandbox" | "path">,
  owner: Account | undefined,
): Promise<FileHandle> {
  const parts = path.split("/");
  const name = parts.pop() ?? "";
  const above = await openBelow(sandbox, parts, owner);
  try {
    const found = await lstat(`${pathOf(above)}/${name}`).catch(() => undefined);
    if (found?.isFile() !== true) return await openOrMake(`${pathOf(above)}/${name}`, owner);
    return await open(`${pathOf(above)}/${name}`, FILE_FLAGS);
  } finally {
    await above.close();
  }
}

/** Opens each component relative to its open parent, like openat(2), and creates missing directories. */
export async function openBelow(
  root: string,
  parts: readonly string[],
  owner: Account | undefined,
): Promise<FileHandle> {
  let folder = await open(root, constants.O_RDONLY | constants.O_DIRECTORY);
  for (const part of parts) {
    const above = folder;
    try {
      folder = await openOrMake(`${pathOf(above)}/${part}`, owner);
    } finally {
      await above.close();
    }
  }
  return folder;
}

async function openOrMake(path: string, owner: Account | undefined): Promise<FileHandle> {
  const isNew = await mkdir(path, { mode: FOLDER_MODE }).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
      return false;
    },
  );
  const folder = await open(path, FOLDER_FLAGS);
  if (isNew && owner !== undefined) await folder.chown(owner.uid, owner.gid);
  return folder;
}

function pathOf(folder: FileHandle): string {
  return `/proc/self/fd/${folder.fd}`;
}

async function withReason(
  { source, target }: Pick<VolumeMount, "source" | "target">,
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const text = `the volume at ${source} cannot be used as ${target}: ${reason}`;
    throw new RuntimeFailure("volume-unavailable", text, { cause: error });
  }
}
