// The invariants of the image catalogs.
import { assert } from "../../../src/kernel/assert.ts";
import { OWNER_IMAGES_MAX } from "../../../src/state/images/limits.ts";
import type { ClusterState } from "../../../src/state/model.ts";

export function checkImages(state: ClusterState): void {
  for (const [key, { owner, images }] of state.images) {
    const tags = images.flatMap((image) => image.tags.map(({ name }) => name));
    const ids = new Set(images.map(({ id }) => id));
    assert(key === owner, "an image catalog has the wrong key", { owner });
    assert(ids.size > 0 && ids.size <= OWNER_IMAGES_MAX, "an image catalog has the wrong size", { owner });
    assert(ids.size === images.length, "an image is listed twice", { owner });
    assert(new Set(tags).size === tags.length, "a tag names two images", { owner });
  }
}
