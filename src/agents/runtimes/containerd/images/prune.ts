// Removes unused images. containerd's garbage collector then frees their content and snapshots.

import { isArchivePath, normalizeReference } from "../../../../contract/container-options/image-reference.ts";
import { dueForRemoval } from "../../../../kernel/retention/removal.ts";
import type { Connection } from "../client/connection.ts";
import { ignoreNotFound } from "../client/connection.ts";
import { deleteImage, type ListedContainer, listImages, streamContainers } from "../client/methods.ts";
import { publicName } from "./private-names.ts";

export interface PruneOptions {
  readonly connection: Connection;
  /** Image references, in the form that tasks use. */
  readonly excluded: readonly string[];
  /** Whether the cluster relies on the image, or a container may be about to be created from it. */
  readonly isNeeded: (image: string) => boolean;
  readonly unusedMs?: (image: string) => number;
  /** Called after each removal. Without it, all unused images go. */
  readonly needsRoom?: (() => Promise<boolean>) | undefined;
}

/**
 * Keeps the images of all containers in the namespace, including those of other clients.
 * @returns the names of the removed images
 */
export async function pruneImages({
  connection,
  excluded,
  isNeeded,
  unusedMs = () => 0,
  needsRoom,
}: PruneOptions): Promise<readonly string[]> {
  // List images before containers, so that an image added in between is not pruned.
  const { images } = await connection.call(listImages, { filters: [] });
  const inUse = new Set(excluded.filter((name) => !isArchivePath(name)).map(normalizeReference));
  for await (const message of connection.readStream(streamContainers, { filters: [] })) {
    inUse.add((message as ListedContainer).container?.image ?? "");
  }
  const unused = images
    .map(({ name }) => name)
    .filter((name) => !inUse.has(name) && !inUse.has(publicName(name)) && !isNeeded(name));
  const removed: string[] = [];
  let isShort = true;
  for (const { item: name } of dueForRemoval(unused, unusedMs, { needsRoom: () => isShort })) {
    // A launch may have asked for it during the earlier deletions.
    if (isNeeded(name)) continue;
    removed.push(name);
    // A deletion waits for garbage collection if it is the last one, or if a measurement follows.
    const sync = needsRoom !== undefined || removed.length === unused.length;
    await ignoreNotFound(connection.call(deleteImage, { name, sync }));
    isShort = (await needsRoom?.()) ?? true;
  }
  return removed;
}
