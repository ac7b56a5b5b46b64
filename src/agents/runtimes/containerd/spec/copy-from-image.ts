// Copies a directory of an image for an empty volume. The layers are mounted in a private mount namespace, so the
// kernel applies whiteouts and opaque directories, and no mount survives a crash.
import { execFile } from "node:child_process";
import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Mount } from "../client/methods.ts";
import { layersOf, resolveInImage } from "./image-paths.ts";

const run = promisify(execFile);
const COPY = 'if [ -d "$1" ]; then cp -aT -- "$1" "$2"; fi';
const MOUNT_AND_COPY = `mount -t overlay -o "$3" overlay root && ${COPY}`;

/** Creates `destination` only if the image has a directory at `path`. The root file system must not be mounted yet. */
export async function copyFromImage(
  root: readonly Mount[],
  path: string,
  destination: string,
  scratch: string,
): Promise<void> {
  const source = (await resolveInImage(root, path)).at(-1);
  if (source?.entry?.stats.isDirectory() !== true) return;
  const layers = layersOf(root);
  if (layers.length === 1) {
    await run("sh", ["-c", COPY, "sh", source.entry.hostPath, destination]);
    return;
  }
  // Short relative names keep the options of an image with many layers within the kernel's limit of one page.
  await Promise.all(layers.map((layer, index) => symlink(layer, join(scratch, `${index}`))));
  await mkdir(join(scratch, "root"));
  const inherited = root.flatMap(({ options }) => options.filter((option) => option === "userxattr"));
  const options = ["ro", ...inherited, `lowerdir=${[...layers.keys()].join(":")}`].join(",");
  const script = ["sh", "-c", MOUNT_AND_COPY, "sh", `root${source.path}`, destination, options];
  await run("unshare", ["--mount", ...script], { cwd: scratch });
}
