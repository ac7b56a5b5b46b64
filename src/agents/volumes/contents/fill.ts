// Fills an empty volume from an image, and chooses its owner. Other containers may have the directory mounted, so it is
// never replaced: a complete copy is made elsewhere, and its entries are moved in. Meanwhile the volume holds a marker,
// by which a later launch knows to finish an interrupted fill.
import { createHash, randomUUID } from "node:crypto";
import { constants, type Stats } from "node:fs";
import { type FileHandle, mkdir, mkdtemp, open, readdir, rename, rm, rmdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "../../../kernel/errors.ts";
import { orElse } from "../../expected-errors.ts";
import type { Owner } from "../../files/file-tree.ts";
import { VOLUME_FILL_ATTEMPTS_MAX } from "../../limits.ts";
import { BULK, run } from "../../programs/run.ts";
import { emptyDir } from "../empty-dir.ts";
import { DIR_MODE, exists, inside, PERMISSION_BITS } from "./handles.ts";
import { merge, type Ownership, setOwnership } from "./merge.ts";
import { isUnused } from "./placeholders.ts";

const STAGING_PREFIX = "staging-";
const MARKER_PREFIX = ".tepui-fill-";
/** The errors of a fill whose marker another launch has removed, or is still removing. */
const LOST_RACE_CODES = ["ENOENT", "ESTALE", "ENOTEMPTY"];

/**
 * Copies a directory of the image to `destination`, with its owner and mode. Creates nothing if the image has none.
 * @param scratch an empty directory for temporary files
 */
export type CopyFromImage = (path: string, destination: string, scratch: string) => Promise<void>;

export interface Fill {
  /** The mount point in the container. */
  readonly target: string;
  readonly readOnly: boolean;
  /** Undefined if the volume must not be filled. */
  readonly copy: CopyFromImage | undefined;
  /** The task's user, if the volume may be given to it. */
  readonly user: Owner | undefined;
  /** A directory that no task can reach, and that no other fill is using. Best on the volume's file system. */
  readonly workDir: string;
}

/** @param volume an open directory, possibly with O_PATH */
export async function fillIfEmpty(volume: FileHandle, fill: Fill): Promise<void> {
  const dir = await open(inside(volume));
  try {
    if (!(await needsFill(dir, fill))) return;
    if (fill.copy === undefined) return await chooseOwner(dir, undefined, fill);
    await withStaging(fill.workDir, async (staging) => {
      const [staged, scratch] = [join(staging, "data"), join(staging, "scratch")];
      await mkdir(scratch);
      await fill.copy?.(fill.target, staged, scratch);
      await fillFrom(staged, dir, fill);
    });
  } finally {
    await dir.close();
  }
}

async function fillFrom(staged: string, dir: FileHandle, fill: Fill): Promise<void> {
  const image = await stat(staged).catch(() => undefined);
  if (image === undefined || (await readdir(staged)).length === 0) return await chooseOwner(dir, image, fill);
  await run(["sync", "-f", staged], BULK);
  // A running task may have written to the volume during the copy.
  if (!(await needsFill(dir, fill))) return;
  const marker = markerOf(dir, fill);
  await mkdir(marker, 0o700).catch(orElse(undefined, "EEXIST"));
  await dir.sync().catch(() => undefined);
  for (let attempt = 1; ; attempt++) {
    try {
      await setOwnership(dir, image);
      await mergeThrough(marker, staged, dir);
      await removeMarker(marker);
      break;
    } catch (error) {
      // Without the marker, another launch has finished the same fill of shared storage.
      if (!(await exists(marker))) break;
      // It may also have finished, and a third launch has made a new marker. Repeating the merge adds only what is missing.
      if (attempt === VOLUME_FILL_ATTEMPTS_MAX || !hasCode(error, ...LOST_RACE_CODES)) throw error;
    }
  }
  await dir.sync().catch(() => undefined);
}

async function mergeThrough(marker: string, staged: string, dir: FileHandle): Promise<void> {
  const temporary = await open(marker, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  await merge(Buffer.from(staged), dir, () => inside(temporary, randomUUID())).finally(() =>
    temporary.close(),
  );
}

/** The marker holds temporary files, also of other agents. They must see it gone before they miss a file. */
async function removeMarker(marker: string): Promise<void> {
  const done = `${marker}-done`;
  const remove = () =>
    emptyDir(done)
      .then(() => rmdir(done))
      .catch(() => undefined);
  await remove();
  await rename(marker, done).catch(orElse(undefined, "ENOENT"));
  await remove();
}

async function needsFill(dir: FileHandle, fill: Fill): Promise<boolean> {
  return (await isUnused(dir)) || (fill.copy !== undefined && (await exists(markerOf(dir, fill))));
}

/** Only a launch with the same mount point finishes a fill, because others have different files to offer. */
function markerOf(dir: FileHandle, { target }: Fill): string {
  return `${inside(dir)}/${MARKER_PREFIX}${createHash("sha256").update(target).digest("hex").slice(0, 8)}`;
}

/**
 * For a volume that stays empty. Docker copies the owner of the image's directory when it creates a container. This runs at
 * every start, so it must not take the volume from a task that was given it, or undo the `chown` of an earlier job.
 * @param image the image's directory, if it has one
 */
async function chooseOwner(dir: FileHandle, image: Ownership | undefined, fill: Fill): Promise<void> {
  const { user, readOnly } = fill;
  if (!(await isUnused(dir))) return;
  const current = await dir.stat();
  if (image === undefined) {
    if (isUnclaimed(current) && !readOnly && user !== undefined && user.uid !== 0)
      await setOwnership(dir, { ...user, mode: DIR_MODE });
  } else if (isUnclaimed(current) || (!readOnly && image.uid !== 0 && current.uid !== user?.uid))
    await setOwnership(dir, image);
}

function isUnclaimed({ uid, gid, mode }: Stats): boolean {
  return uid === 0 && gid === 0 && (mode & PERMISSION_BITS) === DIR_MODE;
}

async function withStaging(workDir: string, use: (staging: string) => Promise<void>): Promise<void> {
  for (const entry of await readdir(workDir)) {
    if (entry.startsWith(STAGING_PREFIX)) await rm(join(workDir, entry), { recursive: true, force: true });
  }
  // A copy that a crashed agent left running must not write into this attempt.
  const staging = await mkdtemp(join(workDir, STAGING_PREFIX));
  await use(staging).finally(() => rm(staging, { recursive: true, force: true }));
}
