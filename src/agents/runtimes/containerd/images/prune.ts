// Removes unused images. containerd's garbage collector then frees their content and snapshots.

import { isArchivePath, normalizeReference } from "../../../../contract/container-options/image-reference.ts";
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
}

/**
 * Keeps the images of all containers in the namespace, including those of other clients.
 * @returns the names of the removed images
 */
export async function pruneImages({
  connection,
  excluded,
  isNeeded,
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
  for (const [i, name] of unused.entries()) {
    // The last deletion waits for garbage collection.
    await ignoreNotFound(connection.call(deleteImage, { name, sync: i === unused.length - 1 }));
  }
  return unused;
}
