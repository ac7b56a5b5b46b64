// The work on shared storage, which runs in a process of its own (see storage-process.ts).
import { lookup } from "node:dns/promises";
import { constants } from "node:fs";
import { open, rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Storage } from "../../../../contract/container-options/types.ts";
import { hasCode } from "../../../../kernel/errors.ts";
import { O_PATH, type Owner } from "../../../files/file-tree.ts";
import { withHostPath } from "../../../policy/host-checks.ts";
import type { LaunchPolicy } from "../../../runtime.ts";
import { type OpenOptions, type VolumePath, withVolumePath } from "../../../volumes/contents/beneath.ts";
import { fillIfEmpty } from "../../../volumes/contents/fill.ts";
import type { Mount } from "../client/methods.ts";
import { copyFromImage } from "../spec/copy-from-image.ts";
import { createMountPoint, pinHandle, runMount } from "./pins.ts";

interface MountJob {
  readonly storage: Storage;
  readonly path: string;
  /** Only the agent can read it. */
  readonly workDir: string;
  readonly policy?: LaunchPolicy | undefined;
}

interface PrepareJob {
  /** Where the storage is mounted. */
  readonly volume: string;
  readonly subpath: string;
  /** Receives a mount of the subpath. */
  readonly path: string;
  readonly target: string;
  readonly readOnly: boolean;
  readonly user: Owner;
  /** The container's root file system, if it may fill the volume. */
  readonly root?: readonly Mount[] | undefined;
  readonly workDir: string;
}

interface MountPointJob extends OpenOptions {
  readonly volume: string;
  readonly path: string;
}

/** Arguments and results are JSON. */
export const STORAGE_JOBS = {
  start: (_: null) => Promise.resolve(),
  mount,
  prepare,
  mountPoint: ({ volume, path, ...options }: MountPointJob): Promise<VolumePath> =>
    withVolumePath(volume, path, options, (found) => Promise.resolve(found)),
};

async function mount(job: MountJob): Promise<void> {
  await (job.storage.type === "bind" ? bindDirectory(job) : mountFileSystem(job));
  // A second mount of a share may succeed from the kernel's cache, but this call needs the server.
  await statfs(job.path);
}

/** The policy is checked for the very directory that is mounted. */
async function bindDirectory({ storage: { device }, path, policy }: MountJob): Promise<void> {
  const openDir = (found: string) => open(found, O_PATH | constants.O_DIRECTORY);
  const dir = await withHostPath(policy, device, openDir).catch((error: unknown) => {
    throw hasCode(error, "ENOENT", "ENOTDIR") ? new Error("this agent has no such directory") : error;
  });
  try {
    await pinHandle(dir, path, false);
  } finally {
    await dir.close();
  }
}

/** The arguments are passed in an fstab file, because every user can read a command line. */
async function mountFileSystem({ storage, path, workDir }: MountJob): Promise<void> {
  const { type, device, server, password } = storage;
  const options = [
    ...storage.options,
    ...(server === undefined ? [] : [`addr=${await addressOf(server)}`]),
    ...(password === undefined ? [] : [`password=${password}`]),
  ];
  const fields = [device, path, type, options.join(",") || "defaults"].map((field) =>
    field.replace(/[ \t\n\\#]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`),
  );
  const table = join(workDir, "fstab");
  await createMountPoint(path, false);
  await writeFile(table, `${fields.join(" ")} 0 0\n`, { mode: 0o600 });
  await runMount("mount", ["--fstab", table, "--target", path]).finally(() => rm(table));
}

/** The kernel does not resolve names. */
async function addressOf(server: string): Promise<string> {
  const found = await lookup(server, { order: "ipv4first" }).catch((error: NodeJS.ErrnoException) => {
    throw new Error(`the agent cannot resolve the name ${server} (${error.code})`);
  });
  return found.address;
}

function prepare({ volume, subpath, path, root, ...job }: PrepareJob): Promise<VolumePath> {
  return withVolumePath(volume, subpath, {}, async (found, handle) => {
    // The owner of the storage itself is its administrator's choice.
    const fill = { ...job, user: found.path === "" ? undefined : job.user };
    if (!found.isFile && root !== undefined)
      await fillIfEmpty(handle, { ...fill, copy: copyFromImage.bind(null, root) }).catch(explainFill);
    // The server may not let root look into the directory.
    else if (!found.isFile && fill.user !== undefined)
      await fillIfEmpty(handle, { ...fill, copy: undefined }).catch(() => undefined);
    await pinHandle(handle, path, found.isFile);
    return found;
  });
}

/** The paths in a system call's error mean nothing to the user. */
function explainFill({ syscall, message }: NodeJS.ErrnoException): never {
  const reason = syscall === undefined ? message : message.replace(/, .*/s, "");
  throw new Error(`it cannot be filled from the image (${reason}). Set nocopy to mount it as it is`);
}
