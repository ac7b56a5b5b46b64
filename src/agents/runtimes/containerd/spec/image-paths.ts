// Resolves paths in a container's root file system before it is mounted, by reading the snapshot's layer directories.
// Symlinks are followed as the container would follow them, so no path leads out of the image.
import type { Stats } from "node:fs";
import { lstat, readlink } from "node:fs/promises";
import { join } from "node:path";
import { orElse } from "../../../expected-errors.ts";
import type { Mount } from "../client/methods.ts";

/** The kernel's limit: path_resolution(7). */
const SYMLINKS_MAX = 40;

export interface ImagePath {
  /** Absolute in the image, and without symlinks. */
  readonly path: string;
  /** The entry in the topmost layer that has it; absent if the path does not exist. */
  readonly entry?: { readonly hostPath: string; readonly stats: Stats };
}

interface Step extends ImagePath {
  /** The layers in which the path is a directory that the container sees. */
  readonly layers: readonly string[];
}

/** A snapshot's directories, topmost first: the overlay layers, or the source of a bind mount. */
export function layersOf(mounts: readonly Mount[]): readonly string[] {
  return mounts.flatMap((mount) => {
    if (mount.type !== "overlay") return [mount.source];
    const value = (name: string) =>
      mount.options.find((option) => option.startsWith(`${name}=`))?.slice(name.length + 1);
    const upper = value("upperdir");
    return [...(upper === undefined ? [] : [upper]), ...(value("lowerdir")?.split(":") ?? [])];
  });
}

/**
 * Overlayfs marks an opaque directory with an extended attribute, which Node cannot read. An entry that such a
 * directory hides is therefore still found.
 * @returns each directory on the way and then the path itself; nothing for the root
 * @throws Error if a layer cannot be read or the symlinks form a loop
 */
export async function resolveInImage(
  mounts: readonly Mount[],
  path: string,
  followsLinks = true,
): Promise<readonly ImagePath[]> {
  const root: Step = { path: "/", layers: layersOf(mounts) };
  let steps: Step[] = [];
  let pending = path.split("/");
  for (let links = 0; pending.length > 0;) {
    const name = pending.shift() ?? "";
    if (name === "..") steps.pop();
    if (name === "" || name === "." || name === "..") continue;
    const step = await lookUp(steps.at(-1) ?? root, name);
    if (!followsLinks || step.entry?.stats.isSymbolicLink() !== true) {
      steps.push(step);
      continue;
    }
    if (++links > SYMLINKS_MAX) throw new Error("too many levels of symbolic links");
    const target = await readlink(step.entry.hostPath);
    if (target.startsWith("/")) steps = [];
    pending = [...target.split("/"), ...pending];
  }
  return steps;
}

/** Directories of the same name are merged, down to the first layer in which the name is something else. */
async function lookUp(parent: Step, name: string): Promise<Step> {
  const path = join(parent.path, name);
  const layers: string[] = [];
  let entry: ImagePath["entry"];
  for (const layer of parent.layers) {
    const hostPath = join(layer, path);
    const stats = await lstat(hostPath).catch(orElse(undefined, "ENOENT"));
    if (stats === undefined) continue;
    const isWhiteout = stats.isCharacterDevice() && stats.rdev === 0;
    if (!isWhiteout) entry ??= { hostPath, stats };
    if (!stats.isDirectory()) break;
    layers.push(layer);
  }
  return { path, layers, ...(entry === undefined ? {} : { entry }) };
}
