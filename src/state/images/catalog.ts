// Reads and changes one owner's list of images. `decide` and `evolve` compute the same new list.

import type { WallMillis } from "../../kernel/ids.ts";
import type { ImageTag, NewImage } from "../../kernel/images/stored-image.ts";
import { namespaceOwner, namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import type { ClusterState } from "../model.ts";
import { IMAGE_TAGS_MAX } from "./limits.ts";
import type { ClusterImage, ImageEvent } from "./types.ts";

type Images = readonly ClusterImage[];

export function imagesOf(state: ClusterState, owner: string): Images {
  return state.images.get(owner)?.images ?? [];
}

/** Leaves out the uploaded directories, which share the catalog. */
export function withoutUploads(images: Images): Images {
  return images.filter(({ upload }) => upload === undefined);
}

export function hasTag({ tags }: ClusterImage, tag: string): boolean {
  return tags.some(({ name }) => name === tag);
}

export function digestsOf({ digest, formerDigests, origins }: ClusterImage): readonly string[] {
  return [digest, ...formerDigests, ...origins.map((origin) => origin.slice(origin.indexOf("@") + 1))];
}

/** Null for a principal whose name would pass for a namespace. */
export function ownerOfTask(namespace: string | undefined, principal: string | null): string | null {
  if (namespace !== undefined) return namespaceOwner(namespace);
  return namespacesOfOwner(principal ?? "").length === 0 ? (principal ?? "") : null;
}

export function applyImageEvent(images: Images, event: ImageEvent, wall: WallMillis): Images {
  switch (event.kind) {
    case "ImageAdded": {
      const { id, tags } = event.image;
      const others = images.filter((image) => image.id !== id);
      const existing = images.find((image) => image.id === id);
      return moveTags([...others, merge(existing, event.image, wall)], id, tags, wall);
    }
    case "ImageTagged":
      return moveTags(images, event.id, [{ name: event.tag }], wall);
    case "ImageUntagged":
      return images.map((image) => withoutTags(image, [{ name: event.tag }]));
    case "ImageRemoved":
      return images.filter(({ id }) => id !== event.id);
  }
}

function merge(existing: ClusterImage | undefined, added: NewImage, updatedAt: WallMillis): ClusterImage {
  const { origin, ...stored } = added;
  const digests = existing === undefined ? [] : [...existing.formerDigests, existing.digest];
  const origins = new Set([...(existing?.origins ?? []), ...(origin === undefined ? [] : [origin])]);
  return {
    ...stored,
    tags: existing?.tags ?? [],
    origins: [...origins].slice(-IMAGE_TAGS_MAX),
    formerDigests: digests.filter((digest) => digest !== added.digest).slice(-IMAGE_TAGS_MAX),
    updatedAt,
  };
}

function moveTags(images: Images, id: string, tags: readonly ImageTag[], updatedAt: WallMillis): Images {
  return images
    .map((image) => withoutTags(image, tags))
    .map((image) => (image.id === id ? { ...image, tags: [...image.tags, ...tags], updatedAt } : image));
}

function withoutTags(image: ClusterImage, removed: readonly ImageTag[]): ClusterImage {
  const tags = image.tags.filter((tag) => !removed.some(({ name }) => name === tag.name));
  return tags.length === image.tags.length ? image : { ...image, tags };
}
