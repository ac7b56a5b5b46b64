// The events of cluster images. They have no effects: the leader compares the catalog with what the agents report.
import type { WallMillis } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import type { ClusterState } from "../model.ts";
import { applyImageEvent, imagesOf } from "./catalog.ts";
import type { ImageEvent } from "./types.ts";

const IMAGE_EVENT = {
  since: 10,
  evolve,
  preserve: (cow: CopyOnWrite) => cow.imageCatalogs(),
  text: label,
  subjects: (event: ImageEvent) => [label(event)],
};

export const IMAGE_EVENTS = {
  ImageAdded: IMAGE_EVENT,
  ImageTagged: IMAGE_EVENT,
  ImageUntagged: IMAGE_EVENT,
  ImageRemoved: IMAGE_EVENT,
} satisfies Partial<EventKinds>;

function evolve(state: ClusterState, event: ImageEvent, wall: WallMillis): void {
  const { owner } = event;
  const images = applyImageEvent(imagesOf(state, owner), event, wall);
  if (images.length === 0) state.images.delete(owner);
  else state.images.set(owner, { owner, images });
}

function label(event: ImageEvent): string {
  const name = nameOf(event);
  return event.owner === "" ? name : `${name} of ${event.owner}`;
}

function nameOf(event: ImageEvent): string {
  if (event.kind === "ImageAdded") return event.image.tags[0]?.name ?? event.image.id;
  return event.kind === "ImageRemoved" ? event.id : event.tag;
}
