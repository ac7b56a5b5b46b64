// Removes and prunes images, with Docker's rules for tags and conflicts.
import type { ImageInfo } from "../../../contract/images/api.ts";
import { EngineError, hasStatus } from "../http/errors.ts";
import { booleanParam, filtersParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";
import { emitImageEvent, scopeOf } from "./catalog.ts";
import { matchingImages } from "./list.ts";
import { familiarName, qualifiedName, repositoryOf, shortId } from "./names.ts";

type Removal = { readonly Untagged: string } | { readonly Deleted: string };

export async function removeImage(call: Call): Promise<Reply> {
  const name = call.params.name ?? "";
  const image = await call.engine.images.inspect(call.caller.namespace, name);
  const isId = image.id.replace("sha256:", "").startsWith(name.replace(/^sha256:/, ""));
  const isForced = booleanParam(call.query, "force");
  const body = await (isId ? removeById(call, image, isForced) : removeByName(call, image, name, isForced));
  return { status: 200, body };
}

async function removeByName(call: Call, image: ImageInfo, name: string, isForced: boolean) {
  const tags = image.tags.filter((tag) => tag === qualifiedName(name));
  if (tags.length === 0 && image.tags.length > 0)
    throw new EngineError(
      409,
      `conflict: unable to remove the digest reference "${name}" of a tagged image; remove its tags`,
    );
  if (image.tags.length > 1) return untag(call, image, tags);
  const [container] = containersOf(call, image);
  const user = container === undefined ? "a service or task" : `container ${shortId(container.id)}`;
  if (container === undefined && (await deleteUnlessRunning(call, image))) return removalsOf(call, image);
  if (isForced) return untag(call, image, tags);
  const cause = `${user} is using its referenced image ${shortId(image.id)}`;
  throw new EngineError(
    409,
    `conflict: unable to remove repository reference "${name}" (must force) - ${cause}`,
  );
}

async function removeById(call: Call, image: ImageInfo, isForced: boolean) {
  const conflict = (force: string, cause: string) =>
    new EngineError(
      409,
      `conflict: unable to delete ${shortId(image.id)} (${force} be forced) - image is ${cause}`,
    );
  const containers = containersOf(call, image);
  const running = containers.find(({ status }) => ["running", "paused", "restarting"].includes(status));
  if (running !== undefined)
    throw conflict("cannot", `being used by running container ${shortId(running.id)}`);
  const repositories = new Set([...image.tags, ...image.repoDigests].map(repositoryOf));
  if (!isForced && (image.tags.length > 1 || repositories.size > 1))
    throw conflict("must", "referenced in multiple repositories");
  const [stopped] = containers;
  if (stopped !== undefined && !isForced)
    throw conflict("must", `being used by stopped container ${shortId(stopped.id)}`);
  // The container needs the image to start again.
  if (stopped !== undefined) return untag(call, image, image.tags);
  if (await deleteUnlessRunning(call, image)) return removalsOf(call, image);
  throw conflict("cannot", "being used by a running service or task");
}

export async function pruneImages(call: Call): Promise<Reply> {
  const { engine, caller, query } = call;
  const { client } = engine.images;
  const filters = filtersParam(query, ["dangling", "label", "label!", "until"]);
  const all = filters.boolean("dangling") === false;
  const only = matchingImages(await client.list(scopeOf(call)), filters, engine.clock.wallMs())
    .filter((image) => containersOf(call, image).length === 0)
    .map(({ id }) => id);
  const removed = only.length === 0 ? [] : await client.prune({ ...scopeOf(call), all, only });
  const removals = removed.flatMap((image) => removalsOf(call, image));
  const bytes = removed.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const attributes = { reclaimed: `${bytes}` };
  engine.events.emit({ namespace: caller.namespace, type: "image", action: "prune", id: "", attributes });
  return {
    status: 200,
    body: { ImagesDeleted: removals.length === 0 ? null : removals, SpaceReclaimed: bytes },
  };
}

function containersOf({ engine, caller }: Call, { id }: ImageInfo): readonly Container[] {
  return engine.containers.list(caller.namespace).filter(({ definition }) => definition.imageId === id);
}

/** The masters know the tasks of all frameworks. */
async function deleteUnlessRunning(call: Call, { id }: ImageInfo): Promise<boolean> {
  try {
    await call.engine.images.client.remove(id, scopeOf(call));
    return true;
  } catch (error) {
    if (hasStatus(error, 409)) return false;
    throw error;
  }
}

async function untag(call: Call, image: ImageInfo, tags: readonly string[]): Promise<readonly Removal[]> {
  for (const tag of tags) await call.engine.images.client.untag(tag, scopeOf(call));
  return reportUntagged(call, image, tags);
}

function reportUntagged(call: Call, image: ImageInfo, names: readonly string[]): readonly Removal[] {
  for (const _ of names) emitImageEvent(call, "untag", image);
  return names.map((name) => ({ Untagged: familiarName(name) }));
}

/** Also emits the events of the deleted image. */
function removalsOf(call: Call, image: ImageInfo): readonly Removal[] {
  const untagged = reportUntagged(call, image, [...image.tags.toSorted(), ...image.repoDigests]);
  emitImageEvent(call, "delete", image);
  return [...untagged, { Deleted: image.id }];
}
