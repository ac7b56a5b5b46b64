// Authorizes transfers with tickets, and registers what an agent's receipt confirms. Image data never passes through
// a master.

import { holderOf } from "../../access/holder.ts";
import { createPrincipal, type Principal } from "../../access/principal.ts";
import { normalizeReference } from "../../contract/container-options/image-reference.ts";
import type { AddedImage, SavedImage, TicketResponse } from "../../contract/images/api.ts";
import { parseImageName, parseImageTag } from "../../contract/images/references.ts";
import { type ImageTicket, verify } from "../../contract/images/tickets.ts";
import { checkImage } from "../../contract/workload-policy/images.ts";
import { violation } from "../../contract/workload-policy/violation.ts";
import type { ImageReceipt } from "../../kernel/images/stored-image.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { hasTag, imagesOf, withoutUploads } from "../../state/images/catalog.ts";
import { architectureOfImage, architecturesOf } from "../../state/placement/architectures.ts";
import type { ApiContext } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { badRequest, forbidden, type Reply, text, typedJson } from "../http/reply.ts";
import { authorizeImages } from "./access.ts";
import { imageDescriber, requestedImage, submit } from "./catalog-endpoints.ts";
import { findImage, restrictionOf } from "./lookup.ts";
import { spareUploads } from "./usage.ts";

const NO_AGENT =
  "No connected agent supports cluster images. They need an up-to-date agent that uses containerd. If one is restarting, try again";

type TicketContext = ApiContext &
  Pick<ImageTicket, "client"> & { readonly architecture?: string | undefined };

export const issueImageTicket: Handler<"POST /tepui/v1/images/tickets"> = (api, request) => {
  const scope = authorizeImages(api, request, "change");
  if ("status" in scope) return scope;
  const context =
    request.principal === null ? api : { ...api, client: clientOf(request.principal, scope.owner) };
  const body = request.parse();
  if (!body.ok) return body.error;
  const wanted = body.value;
  switch (wanted.action) {
    case "pull":
    case "look-up":
      return ticketToPull(context, scope.owner, wanted.action, wanted.reference, wanted.architecture);
    case "load":
    case "import":
      return ticketToLoad(preferring(context), scope.owner, wanted.action, wanted.tags, wanted.bases);
    case "push":
    case "fetch":
      return ticketToRead(context, scope.owner, wanted.action, wanted.reference);
    case "upload":
      return ticketToUpload(context, scope.owner);
    case "save":
      return ticketToSave(context, scope.owner, wanted.references);
  }
};

/** What an agent needs to ask whether the client still has its rights on the owner's images. */
function clientOf(principal: Principal, owner: string): Principal {
  const { name, role = null, memberships = [] } = principal;
  return {
    ...createPrincipal(name, role),
    memberships: memberships.filter(({ namespace }) => namespacesOfOwner(owner).includes(namespace)),
    holder: JSON.stringify(holderOf(principal)),
  };
}

function ticketToPull(
  context: TicketContext,
  owner: string,
  action: "pull" | "look-up",
  given: string,
  architecture: string | null | undefined,
): Reply<TicketResponse> {
  const name = parseImageName(given);
  if (!name.ok) return badRequest(name.error);
  // An agent that has an earlier version of the image has most of its layers.
  const earlier = findImage(imagesOf(context.master.state(), owner), name.value);
  const ticket = { action, owner, reference: name.value };
  return (
    denySource(context, owner, name.value) ??
    grant(
      preferring(context, architecture ?? (earlier && architectureOfImage(earlier))),
      ticket,
      earlier === undefined ? [] : [earlier.digest],
    )
  );
}

function ticketToRead(
  context: TicketContext,
  owner: string,
  action: "push" | "fetch",
  given: string,
): Reply<TicketResponse> {
  const image = requestedImage(context, owner, given);
  if ("status" in image) return image;
  const { digest } = image;
  if (action === "fetch") return grant(context, { action, digest }, [digest]);
  const pushTo = normalizeReference(given.trim());
  if (!hasTag(image, pushTo)) return badRequest("An image is pushed by one of its tags");
  return (
    denySource(context, owner, pushTo) ??
    grant(context, { action: "save", digests: [digest], pushTo }, [digest])
  );
}

function ticketToLoad(
  context: TicketContext,
  owner: string,
  action: "load" | "import",
  given: readonly string[] | undefined,
  baseNames: readonly string[],
): Reply<TicketResponse> {
  const denial = denySource(context, owner, undefined);
  if (denial !== null) return denial;
  const own = withoutUploads(imagesOf(context.master.state(), owner));
  const bases = baseNames.flatMap((name) => findImage(own, name)?.digest ?? []);
  if (given === undefined) return grant(context, { action, owner, bases }, bases);
  const tags: string[] = [];
  for (const tag of given.map(parseImageTag)) {
    if (!tag.ok) return badRequest(tag.error);
    tags.push(tag.value);
  }
  const earlier = tags.flatMap((tag) => findImage(own, tag)?.digest ?? []);
  return grant(context, { action, owner, tags, bases }, [...earlier, ...bases]);
}

function ticketToUpload(context: TicketContext, owner: string): Reply<TicketResponse> {
  const user = context.client?.memberships?.[0]?.unixUser;
  return grant(context, { action: "upload", owner, ...(user && { user }) }, []);
}

function ticketToSave(
  context: TicketContext,
  owner: string,
  references: readonly string[],
): Reply<TicketResponse> {
  const images: SavedImage[] = [];
  for (const reference of references) {
    const image = requestedImage(context, owner, reference);
    if ("status" in image) return image;
    const tag = normalizeReference(reference.trim());
    images.push({ digest: image.digest, tags: hasTag(image, tag) ? [tag] : [] });
  }
  const digests = [...new Set(images.map(({ digest }) => digest))];
  return grant(context, { action: "save", digests }, digests, { images });
}

/** An agent takes its own platform from a multi-platform image, so the choice of the agent must not be left to chance. */
function preferring(context: TicketContext, wanted?: string | null): TicketContext {
  const all = architecturesOf(context.master.state());
  return all.length > 1
    ? { ...context, architecture: all.find((each) => each === wanted) ?? all[0] }
    : context;
}

function grant(
  { imageHolders, client, master, architecture }: TicketContext,
  ticket: ImageTicket,
  related: readonly string[],
  more = {},
): Reply<TicketResponse> {
  const isUpload = ticket.action === "upload";
  const all = imageHolders.agentsFor(isUpload);
  const preferred = architecture
    ? all.filter(({ id }) => master.state().agents.get(id)?.spec.architecture === architecture)
    : [];
  const agent = imageHolders.choose(related, preferred.length > 0 ? preferred : all);
  return agent === undefined
    ? text(409, isUpload ? "No connected agent can store an upload" : NO_AGENT)
    : typedJson({ ...imageHolders.ticketFor(agent, { ...ticket, ...(client && { client }) }), ...more });
}

/**
 * Applies the workload policy's rule `registries`.
 * @param origin undefined for an archive, which may contain anything
 */
function denySource({ master }: ApiContext, owner: string, origin: string | undefined): Reply | null {
  const policy = restrictionOf(master.state(), owner);
  if (policy === undefined) return null;
  const denial =
    origin === undefined
      ? ({ rule: "registries", what: "an image that is built, loaded or imported", value: "*" } as const)
      : checkImage(policy, origin);
  return denial === null ? null : forbidden(violation(namespacesOfOwner(owner)[0] ?? "", denial).message);
}

export const registerImages: Handler<"POST /tepui/v1/images"> = async (context, request) => {
  const scope = authorizeImages(context, request, "change");
  if ("status" in scope) return scope;
  const { owner } = scope;
  const body = request.parse();
  if (!body.ok) return body.error;
  const [agentId, signed = ""] = body.value.receipt.split(" ");
  const agent = context.imageHolders.agents().find(({ id }) => id === agentId);
  // The client retries, since the agent may be about to reconnect after a failover.
  if (agent === undefined) return text(503, "The agent that stored the image is not connected");
  const receipt = verify<ImageReceipt>("receipt", signed, agent.key, context.clock.wallMs());
  if (receipt?.owner !== owner)
    return badRequest("The receipt is invalid or has expired, or its agent was restarted");
  const { images } = receipt;
  const denial = images
    .map(({ origin, upload }) => upload === undefined && denySource(context, owner, origin))
    .find(Boolean);
  if (denial) return denial;
  const before = imagesOf(context.master.state(), owner);
  const spare = spareUploads(context.master.state(), owner, context.clock.wallMs()).map(({ id }) => id);
  return await submit(context, request, { kind: "add-images", ...scope, images, spare }, () => {
    context.imageHolders.registered(
      agent,
      images.map(({ digest }) => digest),
    );
    const describe = imageDescriber(context, owner);
    const added = images.flatMap(({ id, digest, origin, tags: all }): AddedImage[] => {
      const [old, now] = [findImage(before, id), findImage(imagesOf(context.master.state(), owner), id)];
      const tags = all.map(({ name }) => name);
      const isNew = old === undefined || !tags.every((tag) => hasTag(old, tag));
      return now === undefined
        ? []
        : [{ image: describe(now), tags, digest: origin?.split("@")[1] ?? digest, isNew }];
    });
    return { added };
  });
};
