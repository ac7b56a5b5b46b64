// Changes the catalog of cluster images. The API has already resolved references and applied the workload policy.

import { limitMessage } from "../../access/maxima.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { accepted, type Decision, dropped, rejected } from "../decide/decision.ts";
import { mastersTooOld } from "../decide/format.ts";
import { UPLOADS_SINCE } from "../format.ts";
import type { ClusterState } from "../model.ts";
import { checkBoundChange } from "./bound-users.ts";
import { applyImageEvent, hasTag, imagesOf } from "./catalog.ts";
import { IMAGE_TAGS_MAX, OWNER_IMAGE_CONFIG_BYTES_MAX, OWNER_IMAGES_MAX } from "./limits.ts";
import { imagesMb } from "./size.ts";
import { type ClusterImage, IMAGES_SINCE, type ImageCommand, type ImageEvent } from "./types.ts";

export function decideImages(state: ClusterState, command: ImageCommand): Decision {
  if (state.format < IMAGES_SINCE) return mastersTooOld();
  if (
    command.kind === "add-images" &&
    state.format < UPLOADS_SINCE &&
    command.images.some(({ upload }) => upload)
  )
    return mastersTooOld();
  const missing = namespacesOfOwner(command.owner).find((name) => !state.namespaces.has(name));
  if (missing !== undefined) return rejected("namespace-unknown", `Namespace '${missing}' does not exist`);
  const before = imagesOf(state, command.owner);
  const events = eventsOf(before, command);
  if (typeof events === "string") return rejected("image-unknown", `No such image: ${events}`);
  const after = events.reduce((images, event) => applyImageEvent(images, event, state.wall), before);
  const denial = command.unixUser === undefined ? null : checkBoundChange(command.unixUser, before, after);
  if (denial !== null) return rejected("operation-conflict", denial);
  const excess =
    checkLimits(after) ??
    (command.kind === "add-images" ? checkSize(state, command.owner, before, after) : null);
  if (excess !== null) return rejected("operation-conflict", excess + uploadsHint(after));
  return events.length === 0 ? dropped() : accepted(events);
}

function uploadsHint(images: readonly ClusterImage[]): string {
  const uploads = images.filter(({ upload }) => upload !== undefined);
  return uploads.length === 0
    ? ""
    : `\nThat includes ${imagesMb(uploads)} MB in ${uploads.length} uploads of jobs, which are removed with their jobs and runs`;
}

/** Returns the name of an image that is missing, or else the events. */
function eventsOf(images: readonly ClusterImage[], command: ImageCommand): readonly ImageEvent[] | string {
  const change = { owner: command.owner, ...(command.user === undefined ? {} : { user: command.user }) };
  const exists = (id: string) => images.some((image) => image.id === id);
  switch (command.kind) {
    case "add-images":
      return command.images.map((image) => ({ kind: "ImageAdded", ...change, image }));
    case "tag-image": {
      const { id, tag } = command;
      if (images.some((image) => image.id === id && hasTag(image, tag))) return [];
      return exists(id) ? [{ kind: "ImageTagged", ...change, id, tag }] : id;
    }
    case "untag-image": {
      const { tag } = command;
      return images.some((image) => hasTag(image, tag)) ? [{ kind: "ImageUntagged", ...change, tag }] : tag;
    }
    case "remove-images":
      return [...new Set(command.ids)].filter(exists).map((id) => ({ kind: "ImageRemoved", ...change, id }));
  }
}

/** A namespace whose limit was lowered can still add what it already has. */
function checkSize(
  state: ClusterState,
  owner: string,
  before: readonly ClusterImage[],
  after: readonly ClusterImage[],
): string | null {
  const [namespace = ""] = namespacesOfOwner(owner);
  const maximum = state.namespaces.get(namespace)?.policy.max?.images;
  if (maximum === undefined) return null;
  const megabytes = imagesMb(after);
  return megabytes <= maximum || megabytes <= imagesMb(before)
    ? null
    : limitMessage(
        namespace,
        "images",
        maximum,
        `Its images would take ${megabytes} MB. Remove or prune some`,
      );
}

function checkLimits(images: readonly ClusterImage[]): string | null {
  if (images.length > OWNER_IMAGES_MAX)
    return `A namespace or principal can have at most ${OWNER_IMAGES_MAX} images (OWNER_IMAGES_MAX): remove or prune some`;
  if (images.some(({ tags }) => tags.length > IMAGE_TAGS_MAX))
    return `An image can have at most ${IMAGE_TAGS_MAX} tags (IMAGE_TAGS_MAX)`;
  return images.reduce((sum, { config }) => sum + config.length, 0) > OWNER_IMAGE_CONFIG_BYTES_MAX
    ? `The configurations of a namespace's or principal's images are limited to ${OWNER_IMAGE_CONFIG_BYTES_MAX} bytes (OWNER_IMAGE_CONFIG_BYTES_MAX): remove or prune some images`
    : null;
}
