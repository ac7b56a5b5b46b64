// Prepares volumes at launch: checks that they exist, sets their owner and, for plain processes, symlinks them into the
// sandbox. Tasks control the contents of sandboxes and volumes, so no symlink may lead out of them.

import { constants } from "node:fs";
import {
  type FileHandle,
  lstat,
  mkdir,
  open,
  readlink,
  realpath,
  stat,
  symlink,
  unlink,
} from "node:fs/promises";
import { dirname, join } from "node:path";
import type { SandboxMount, SecretMount } from "../../contract/container-options/types.ts";
import { isUploadPath } from "../../contract/uploads/api.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { orElse } from "../expected-errors.ts";
import { withMountSource } from "../policy/host-checks.ts";
import {
  type ContainerSpec,
  type LaunchPolicy,
  RuntimeFailure,
  type VolumeMount,
  type WithRoom,
} from "../runtime.ts";
import { withSandbox } from "../sandboxes/untrusted-path.ts";
import { withVolumePath } from "../volumes/contents/beneath.ts";
import { type CopyFromImage, fillIfEmpty } from "../volumes/contents/fill.ts";
import { dirPath } from "../volumes/empty-dir.ts";
import { ensureVolumeData, exclusively } from "../volumes/named-data.ts";
import { finishUpload } from "../volumes/uploads/journal.ts";
import type { Account } from "./accounts.ts";
import { isMountPoint } from "./mount-points.ts";

const DIR_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** O_NONBLOCK prevents blocking if the file has been replaced with a FIFO. */
const FILE_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
const DIR_MODE = 0o755;
const PRIVATE_DIR_MODE = 0o700;

/** What a container with an image adds to the preparation of its volumes. */
interface ImageAccess {
  copy(path: string, destination: string, scratch: string, withRoom?: WithRoom): Promise<void>;
  /** Mounts an open subpath at a path that no task can change, and returns that path. */
  pin(handle: FileHandle, isFile: boolean, index: number): Promise<string>;
}

/**
 * Fills empty named volumes, and makes the container's user the owner of persistent ones, unless that user is root.
 * @returns the volumes, with the subpath in each source
 * @throws RuntimeFailure if a volume is missing
 */
export async function prepareVolumes(
  volumes: readonly VolumeMount[] | undefined,
  account: Account | undefined,
  image?: ImageAccess,
): Promise<readonly VolumeMount[]> {
  const prepared: VolumeMount[] = [];
  for (const [index, volume] of (volumes ?? []).entries()) {
    const { named, source } = volume;
    const prepare = async () => {
      if (named === undefined) return await preparePersistent(volume, account);
      await ensureVolumeData(source, named);
      if (isUploadPath(volume.subpath ?? "")) await finishUpload(source);
      return await prepareNamed(volume, index, account, image);
    };
    prepared.push(await withVolumeError(volume, () => exclusively(source, prepare)));
  }
  return prepared;
}

function prepareNamed(
  volume: VolumeMount,
  index: number,
  user: Account | undefined,
  image: ImageAccess | undefined,
): Promise<VolumeMount> {
  const { named, source, target, readOnly, subpath } = volume;
  const copy: CopyFromImage | undefined =
    image === undefined || named?.noCopy === true || !target.startsWith("/")
      ? undefined
      : (path, destination, scratch) => image.copy(path, destination, scratch, named?.withRoom);
  return withVolumePath(source, subpath ?? "", {}, async ({ path, isFile }, handle) => {
    if (!isFile) await fillIfEmpty(handle, { target, readOnly, copy, user, workDir: dirname(source) });
    if (subpath === undefined) return volume;
    const origin = join(await realpath(source), path);
    return { ...volume, origin, source: (await image?.pin(handle, isFile, index)) ?? origin };
  });
}

async function preparePersistent(volume: VolumeMount, account: Account | undefined): Promise<VolumeMount> {
  if (volume.mounted && !(await isMountPoint(volume.source))) throw new Error("no disk is mounted there");
  await using dir = await open(volume.source, DIR_FLAGS);
  if (volume.owned && account !== undefined && account.uid !== 0) await dir.chown(account.uid, account.gid);
  return volume;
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
    await withVolumeError(volume, async () => {
      await using dir = await openBelow(sandbox, parts, owner);
      await link(volume.source, `${dirPath(dir)}/${name}`);
    });
  }
}

/**
 * Links host and sandbox volumes for a plain process, and writes its config files. Other kinds have already been rejected.
 * @param owner the owner of new directories
 */
export async function linkMounts(spec: ContainerSpec, owner: Account | undefined): Promise<void> {
  for (const mount of spec.mounts ?? []) {
    if (mount.kind === "secret") await writeConfigFile(spec.sandbox, mount, owner);
    if (mount.kind !== "host" && mount.kind !== "sandbox") continue;
    const source = mount.kind === "host" ? mount.source : `${mount.sandbox}/${mount.path}`;
    const parts = mount.target.split("/");
    const name = parts.pop() ?? "";
    await withVolumeError({ source, target: mount.target }, async () => {
      if (mount.kind === "sandbox") await (await openMount(mount, owner, spec.policy)).close();
      await stat(source);
      await using dir = await openBelow(spec.sandbox, parts, owner);
      await link(source, `${dirPath(dir)}/${name}`);
    });
  }
}

/** Replaces a fetched file at the same path, as a mount hides a file of the image. */
async function writeConfigFile(
  sandbox: string,
  { target, data, configMode = 0o400 }: SecretMount,
  owner: Account | undefined,
): Promise<void> {
  const parts = target.split("/");
  const name = parts.pop() ?? "";
  await withVolumeError({ source: `${sandbox}/${target}`, target }, async () => {
    await using dir = await openBelow(sandbox, parts, owner);
    await unlink(`${dirPath(dir)}/${name}`).catch(orElse(undefined, "ENOENT"));
    await using file = await open(`${dirPath(dir)}/${name}`, "wx", 0o400);
    await file.writeFile(Buffer.from(data, "base64"));
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
    await file.chmod(configMode);
  });
}

/** Replaces a symlink left by an earlier volume in an executor's sandbox, but no other kind of file. */
async function link(source: string, path: string): Promise<void> {
  try {
    await symlink(source, path);
  } catch (error) {
    const existingTarget = await readlink(path).catch(() => null);
    if (existingTarget === source) return;
    if (existingTarget === null) throw error;
    await unlink(path);
    await symlink(source, path);
  }
}

/**
 * Opens a file or directory in a sandbox without following symlinks. Creates a directory if the path does not exist.
 * A bound user's new directory is private, because other users can enter a pod's sandbox.
 */
export async function openMount(
  { sandbox, path }: Pick<SandboxMount, "sandbox" | "path">,
  owner: Account | undefined,
  policy: LaunchPolicy | undefined,
): Promise<FileHandle> {
  const isPrivate = policy?.boundUser !== undefined;
  const parts = path.split("/");
  const name = parts.pop() ?? "";
  await using parent = await withMountSource(policy, sandbox, (root) => openBelow(root, parts, owner));
  const found = await lstat(`${dirPath(parent)}/${name}`).catch(() => undefined);
  if (found?.isFile() !== true)
    return await openOrCreate(`${dirPath(parent)}/${name}`, owner, isPrivate ? PRIVATE_DIR_MODE : DIR_MODE);
  return await open(`${dirPath(parent)}/${name}`, FILE_FLAGS);
}

/** Opens each component relative to its open parent, like openat(2), and creates missing directories. */
export async function openBelow(
  root: string,
  parts: readonly string[],
  owner: Account | undefined,
): Promise<FileHandle> {
  let dir = await withSandbox(root, (path) => open(path, constants.O_RDONLY | constants.O_DIRECTORY));
  for (const part of parts) {
    await using parent = dir;
    dir = await openOrCreate(`${dirPath(parent)}/${part}`, owner);
  }
  return dir;
}

async function openOrCreate(path: string, owner: Account | undefined, mode = DIR_MODE): Promise<FileHandle> {
  const isNew = await mkdir(path, { mode }).then(() => true, orElse(false, "EEXIST"));
  const dir = await open(path, DIR_FLAGS);
  if (isNew && owner !== undefined) await dir.chown(owner.uid, owner.gid);
  return dir;
}

/** @param subject the volume, or the start of the error message */
export async function withVolumeError<T>(
  subject: Pick<VolumeMount, "source" | "target"> | string,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const context =
      typeof subject === "string"
        ? subject
        : `the volume at ${subject.source} cannot be used as ${subject.target}`;
    throw new RuntimeFailure("volume-unavailable", `${context}: ${errorMessage(error)}`, { cause: error });
  }
}
