// Chooses the uploads that leave a catalog which is near one of its limits.
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { isCrowded } from "../../kernel/retention/fill.ts";
import type { ClusterState } from "../model.ts";
import { OWNER_IMAGES_MAX } from "./limits.ts";
import { imagesMb } from "./size.ts";
import type { ClusterImage } from "./types.ts";

/**
 * Returns as few of the spare uploads as end the crowding, or else all.
 * @param spare ids, in the order of their removal
 */
export function displacedUploads(
  { namespaces }: ClusterState,
  owner: string,
  images: readonly ClusterImage[],
  spare: readonly string[],
): readonly string[] {
  const megabytesMax = namespaces.get(namespacesOfOwner(owner)[0] ?? "")?.policy.max?.images;
  const suffices = (count: number) => {
    const rest = withoutIds(images, spare.slice(0, count));
    if (isCrowded(rest.length, OWNER_IMAGES_MAX)) return false;
    return megabytesMax === undefined || !isCrowded(imagesMb(rest), megabytesMax);
  };
  if (spare.length === 0 || suffices(0)) return [];
  // A binary search, because each measurement parses all configurations.
  let [low, high] = [1, spare.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (suffices(middle)) high = middle;
    else low = middle + 1;
  }
  return spare.slice(0, low);
}

export function withoutIds(images: readonly ClusterImage[], ids: readonly string[]): readonly ClusterImage[] {
  const removed = new Set(ids);
  return images.filter(({ id }) => !removed.has(id));
}
