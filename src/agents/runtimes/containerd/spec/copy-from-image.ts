// Copies a directory of an image for an empty volume. The layers are mounted in a private mount namespace, so the
// kernel applies whiteouts and opaque directories, and no mount survives a crash.

import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { BULK, run } from "../../../programs/run.ts";
import type { WithRoom } from "../../../runtime.ts";
import type { Mount } from "../client/methods.ts";
import { layersOf, resolveInImage } from "./image-paths.ts";

const COPY = 'if [ -d "$1" ]; then cp -aT -- "$1" "$2"; fi';
const MEASURE = 'if [ -d "$1" ]; then du -sk -- "$1"; fi';
const MOUNT = 'mount -t overlay -o "$3" overlay root';

/** Creates `destination` only if the image has a directory at `path`. The root file system must not be mounted yet. */
export async function copyFromImage(
  root: readonly Mount[],
  path: string,
  destination: string,
  scratch: string,
  withRoom?: WithRoom,
): Promise<void> {
  const source = (await resolveInImage(root, path)).at(-1);
  if (source?.entry?.stats.isDirectory() !== true) return;
  const { hostPath } = source.entry;
  const layers = layersOf(root);
  const options = layers.length === 1 ? undefined : await prepareMount(root, layers, scratch);
  const execute = (script: string) =>
    options === undefined
      ? run(["sh", "-c", script, "sh", hostPath, destination], BULK)
      : run(
          [
            "unshare",
            "--mount",
            "sh",
            "-c",
            `${MOUNT} && ${script}`,
            "sh",
            `root${source.path}`,
            destination,
            options,
          ],
          { ...BULK, cwd: scratch },
        );
  const copy = async () => void (await execute(COPY));
  if (withRoom === undefined) return await copy();
  const kibibytes = Number.parseInt(await execute(MEASURE), 10) || 0;
  await withRoom(kibibytes * 1024, copy);
}

/** Short relative names keep the options of an image with many layers within the kernel's limit of one page. */
async function prepareMount(
  root: readonly Mount[],
  layers: readonly string[],
  scratch: string,
): Promise<string> {
  await Promise.all(layers.map((layer, index) => symlink(layer, join(scratch, `${index}`))));
  await mkdir(join(scratch, "root"));
  const inherited = root.flatMap(({ options }) => options.filter((option) => option === "userxattr"));
  return ["ro", ...inherited, `lowerdir=${[...layers.keys()].join(":")}`].join(",");
}
