// /tepui/v1/images: lists, inspects, tags and removes cluster images.

import type { ImageDetails, ImageInfo } from "../../contract/images/api.ts";
import { familiarName, parseImageTag } from "../../contract/images/references.ts";
import { namespaceOwner } from "../../kernel/namespaced-names.ts";
import { digestsOf, imagesOf, withoutUploads } from "../../state/images/catalog.ts";
import type { ClusterImage, ImageCommand } from "../../state/images/types.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import { badRequest, empty, type Reply, text, typedJson } from "../http/reply.ts";
import type { ImageList } from "../routes/images.ts";
import { authorizeImages, denyImages } from "./access.ts";
import { allowedOrigin, findImageOrPrefix, restrictionOf } from "./lookup.ts";
import { pinnedDigests, runningImages, spareUploads } from "./usage.ts";

/** Shorter than the SDK's request timeout. */
const COPY_WAIT_MS = 1_000;

export const listImages: Handler<"GET /tepui/v1/images"> = async (context, request) => {
  const scope = authorizeImages(context, request, "view");
  if ("status" in scope) return scope;
  const state = context.master.state();
  const images = withoutUploads(imagesOf(state, scope.owner)).map(imageDescriber(context, scope.owner));
  return await confirmReply(context, typedJson({ images }), request.target);
};

export const inspectImage: Handler<"GET /tepui/v1/images/inspect"> = async (context, request) => {
  const scope = authorizeImages(context, request, "view");
  if ("status" in scope) return scope;
  const image = requestedEntry(context, scope.owner, request.query.get("reference"));
  if ("status" in image) return await confirmReply(context, image, request.target);
  if (request.query.get("wait") === "true" && context.imageHolders.copying().has(image.digest))
    await context.imageHolders.nextChange(COPY_WAIT_MS);
  const config = JSON.parse(image.config) as { readonly config?: object };
  const isViewer = denyImages(context, request.principal, scope.owner, "change") !== null;
  const details: ImageDetails = {
    ...imageDescriber(context, scope.owner)(image),
    // Variables and build commands may be confidential.
    config: isViewer
      ? { ...config, config: { ...config.config, Env: [] }, container_config: {}, history: [] }
      : config,
    layerBytes: image.layerBytes,
  };
  return await confirmReply(context, typedJson(details), request.target);
};

export const tagImage: Handler<"PUT /tepui/v1/images/tags"> = async (context, request) => {
  const scope = authorizeImages(context, request, "change");
  if ("status" in scope) return scope;
  const tag = parseImageTag(request.query.get("tag") ?? "");
  if (!tag.ok) return badRequest(tag.error);
  const image = requestedImage(context, scope.owner, request.query.get("reference"));
  if ("status" in image) return await confirmReply(context, image, request.target);
  return await submit(context, request, { kind: "tag-image", ...scope, id: image.id, tag: tag.value }, () => {
    const tagged = imagesOf(context.master.state(), scope.owner).find(({ id }) => id === image.id);
    return imageDescriber(context, scope.owner)(tagged ?? image);
  });
};

export const untagImage: Handler<"DELETE /tepui/v1/images/tags"> = async (context, request) => {
  const scope = authorizeImages(context, request, "change");
  if ("status" in scope) return scope;
  const tag = parseImageTag(request.query.get("tag") ?? "");
  if (!tag.ok) return badRequest(tag.error);
  return await submit(context, request, { kind: "untag-image", ...scope, tag: tag.value }, () => ({}));
};

export const removeImage: Handler<"DELETE /tepui/v1/images"> = async (context, request) => {
  const scope = authorizeImages(context, request, "change");
  if ("status" in scope) return scope;
  const reference = request.query.get("reference");
  const image = requestedEntry(context, scope.owner, reference);
  if ("status" in image) return await confirmReply(context, image, request.target);
  const isForced = request.query.get("force") === "true";
  const task = isForced ? undefined : runningImages(context.master.state(), scope.owner).get(image.id);
  if (task !== undefined)
    return await confirmReply(
      context,
      text(409, `Image ${reference} is in use by task ${task}`),
      request.target,
    );
  return await remove(context, request, { kind: "remove-images", ...scope, ids: [image.id] }, [image]);
};

export const pruneImages: Handler<"POST /tepui/v1/images/prune"> = async (context, request) => {
  const scope = authorizeImages(context, request, "change");
  if ("status" in scope) return scope;
  const body = request.parse();
  if (!body.ok) return body.error;
  const { all, only } = body.value;
  const state = context.master.state();
  const running = runningImages(state, scope.owner);
  const pinned = pinnedDigests(state, scope.owner);
  const images = withoutUploads(imagesOf(state, scope.owner))
    .filter(({ id, tags }) => (all || tags.length === 0) && (only?.includes(id) ?? true) && !running.has(id))
    .filter((image) => ![image.id, ...digestsOf(image)].some((digest) => pinned.has(digest)));
  const unixUser = unixUserOf(request, scope.owner);
  const uploads = spareUploads(state, scope.owner, context.clock.wallMs()).filter(
    ({ id, upload }) => (only?.includes(id) ?? true) && (unixUser === undefined || upload?.user === unixUser),
  );
  const unused = [...images, ...uploads];
  return await remove(
    context,
    request,
    { kind: "remove-images", ...scope, ids: unused.map(({ id }) => id) },
    unused,
  );
};

function remove(
  context: ApiContext,
  request: PathRequest,
  command: ImageCommand,
  removed: readonly ClusterImage[],
): Promise<Reply<ImageList>> {
  const images = removed.map(imageDescriber(context, command.owner));
  return submit(context, request, command, () => {
    context.imageHolders.reconcile();
    return { images };
  });
}

/** @param onDone returns the response's body */
export async function submit<Json>(
  context: ApiContext,
  request: PathRequest,
  command: ImageCommand,
  onDone: () => NoInfer<Json> & object,
): Promise<Reply<Json>> {
  const unixUser = unixUserOf(request, command.owner);
  const outcome = await context.master.submit(unixUser === undefined ? command : { ...command, unixUser });
  if (outcome.kind === "done") return typedJson<Json>(onDone());
  return await replyToOutcome(context, outcome, empty(200), request.target);
}

function unixUserOf({ principal }: PathRequest, owner: string): string | null | undefined {
  return principal?.memberships?.find(({ namespace }) => namespaceOwner(namespace) === owner)?.unixUser;
}

export function requestedImage(
  context: ApiContext,
  owner: string,
  given: string | null,
): ClusterImage | Reply {
  const entry = requestedEntry(context, owner, given);
  return "upload" in entry ? text(404, `No such image: ${given}`) : entry;
}

/** Also finds an upload, which clients can inspect and remove, but not read or tag. */
function requestedEntry({ master }: ApiContext, owner: string, given: string | null): ClusterImage | Reply {
  const reference = given?.trim() ?? "";
  if (reference === "") return badRequest("Specify an image's tag or id");
  return (
    findImageOrPrefix(imagesOf(master.state(), owner), reference) ?? text(404, `No such image: ${reference}`)
  );
}

export function imageDescriber({ master, imageHolders }: ApiContext, owner: string) {
  const [holders, copying] = [imageHolders.byDigest(), imageHolders.copying()];
  const policy = restrictionOf(master.state(), owner);
  return (image: ClusterImage): ImageInfo => {
    const { id, digest, created, updatedAt } = image;
    const tags = image.tags.map(({ name }) => name);
    return {
      id,
      owner,
      tags,
      repoDigests: image.origins,
      digest,
      created,
      updatedAt,
      reference: familiarName(allowedOrigin(image, policy) ?? `${tags[0] ?? "localhost/untagged"}@${digest}`),
      sizeBytes: image.layerBytes.reduce((sum, bytes) => sum + bytes, 0),
      labels: Object.fromEntries(image.labels),
      agents: (holders.get(digest) ?? []).map((agent) => ({ id: agent.id, hostname: agent.hostname })),
      isCopying: copying.has(digest),
    };
  };
}
