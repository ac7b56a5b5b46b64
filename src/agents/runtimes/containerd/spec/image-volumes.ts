// Provides an image's VOLUME directories. They are part of the container's writable layer, so they have the image's
// content and owner without a copy, count towards the disk limit, and are removed with the container.
import { chmod, chown, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { errorMessage } from "../../../../kernel/errors.ts";
import { RuntimeFailure } from "../../../runtime.ts";
import type { Account } from "../../accounts.ts";
import type { Mount } from "../client/methods.ts";
import type { ReadyImage } from "../images/image-store.ts";
import { type ImagePath, layersOf, resolveInImage } from "./image-paths.ts";
import type { OciMount } from "./mounts.ts";

const SYSTEM_PATH = /^\/(dev|proc|sys)(\/|$)/;
const PERMISSION_BITS = 0o7777;

/**
 * Creates the directories that the image lacks. The root file system must not be mounted yet.
 * @returns bind mounts of each directory onto itself, which stay writable when the root is made read-only
 */
export async function prepareImageVolumes(
  { name, settings }: ReadyImage,
  root: readonly Mount[],
  account: Account,
): Promise<readonly OciMount[]> {
  const mounts: OciMount[] = [];
  for (const volume of settings.volumes) {
    try {
      const steps = await resolveInImage(root, volume);
      const last = steps.at(-1);
      if (last === undefined || SYSTEM_PATH.test(last.path)) continue;
      if (last.entry === undefined) await createDirectories(root, steps, account);
      // A relative source is resolved against the bundle.
      mounts.push({
        destination: last.path,
        type: "bind",
        source: `rootfs${last.path}`,
        options: ["bind", "rw"],
      });
    } catch (error) {
      const text = `cannot create the volume ${volume} of the image ${name}: ${errorMessage(error)}`;
      throw new RuntimeFailure("volume-unavailable", text, { cause: error });
    }
  }
  return mounts;
}

/** A directory in the writable layer determines the owner and mode, so existing ones are copied from the image. */
async function createDirectories(
  root: readonly Mount[],
  steps: readonly ImagePath[],
  account: Account,
): Promise<void> {
  const [writable] = layersOf(root);
  if (writable === undefined) throw new Error("the snapshot has no writable layer");
  for (const { path, entry } of steps) {
    if (entry?.stats.isDirectory() === false) throw new Error(`${path} is not a directory`);
    const hostPath = join(writable, path);
    if (entry?.hostPath === hostPath) continue;
    const { uid, gid, mode } = entry?.stats ?? { ...account, mode: 0o755 };
    await mkdir(hostPath);
    await chown(hostPath, uid, gid);
    await chmod(hostPath, mode & PERMISSION_BITS);
  }
}
