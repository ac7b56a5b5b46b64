// Mount points inside a volume. Tasks control that directory, and runc would follow their symlinks to any path in the
// container. So the agent resolves and creates each mount point itself, and checks the result before the command starts.
import { readFile } from "node:fs/promises";
import { posix } from "node:path";
import { RuntimeFailure } from "../../../runtime.ts";
import type { OpenOptions, VolumePath } from "../../../volumes/contents/beneath.ts";
import { mountPoints } from "../../mount-points.ts";
import { withVolumeError } from "../../volumes.ts";
import type { Mount } from "../client/methods.ts";
import { resolveInImage } from "../spec/image-paths.ts";

export interface PlannedMount {
  /** Absolute in the container. */
  readonly target: string;
  isFile(): Promise<boolean>;
  /** Set for a volume: resolves a path in it, and creates it if it is missing. */
  readonly open?: (path: string, options: OpenOptions) => Promise<VolumePath>;
}

export interface NestedMount {
  /** The mount point without the symlinks of the volumes around it. */
  readonly target: string;
  /** The mount point of the outermost of those volumes: as requested, and without the image's symlinks. */
  readonly outer: string;
  readonly outerInImage: string;
}

/** @returns the mounts that lie in a volume, by their requested targets */
export async function resolveNestedMounts(
  mounts: readonly PlannedMount[],
  root: readonly Mount[],
): Promise<ReadonlyMap<string, NestedMount>> {
  const nested = new Map<string, NestedMount>();
  const sorted = mounts.toSorted((a, b) => a.target.length - b.target.length);
  for (const { target, isFile } of sorted) {
    const parent = sorted.findLast((each) => target.startsWith(`${each.target}/`));
    const open = parent?.open;
    if (parent === undefined || open === undefined) continue;
    const around = nested.get(parent.target) ?? (await outermost(parent.target, root));
    await withVolumeError(
      `the mount point ${target} cannot be used in the volume at ${parent.target}`,
      async () => {
        const wanted = { isFile: await isFile(), mountedAt: parent.target };
        const found = await open(target.slice(parent.target.length + 1), wanted);
        if (found.isFile !== wanted.isFile) throw new Error(`it is ${found.isFile ? "not " : ""}a directory`);
        nested.set(target, { ...around, target: posix.join(around.target, found.path) });
      },
    );
  }
  return nested;
}

async function outermost(target: string, root: readonly Mount[]): Promise<NestedMount> {
  return { target, outer: target, outerInImage: (await resolveInImage(root, target)).at(-1)?.path ?? target };
}

/**
 * Fails if a task replaced a part of a mount point with a symlink while runc was mounting.
 * @param pid the container's init process, which has not yet executed the command
 */
export async function checkNestedMounts(
  nested: ReadonlyMap<string, NestedMount>,
  pid: number,
): Promise<void> {
  if (nested.size === 0) return;
  const actual = mountPoints(await readFile(`/proc/${pid}/mountinfo`, "utf8"));
  for (const [requested, { target, outer, outerInImage }] of nested) {
    // The outer volume has neither path if a symlink in a host mount leads to it.
    const candidates = [outer, outerInImage].filter((path) => actual.has(path));
    if (candidates.length > 0 && !candidates.some((path) => actual.has(path + target.slice(outer.length))))
      throw new RuntimeFailure("volume-unavailable", `${requested} changed while it was being mounted`);
  }
}
