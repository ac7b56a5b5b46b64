// The snapshot units of cluster images, and their reader. A cluster without images has none.
import type { UnitReader } from "../checkpoint/draft.ts";
import { TAGS, type Unit, unit } from "../checkpoint/unit.ts";
import { imagesOf } from "./catalog.ts";
import type { ClusterImage, ImageCatalog } from "./types.ts";

export function* imageUnits(catalogs: readonly ImageCatalog[]): Generator<Unit, void> {
  for (const { owner, images } of catalogs)
    for (const image of images) yield unit(TAGS.image, [owner, image], image.config.length);
}

export const imageReader: readonly [number, UnitReader] = [
  TAGS.image,
  ({ state }, [owner, image]: readonly [string, ClusterImage]) =>
    void state.images.set(owner, { owner, images: [...imagesOf(state, owner), image] }),
];
