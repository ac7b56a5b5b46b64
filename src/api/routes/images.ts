// The routes for the catalog of cluster images. The handlers authorize by the images' owner.
import * as z from "zod";
import { json } from "../../contract/calls/route.ts";
import type { AddedImage, ImageDetails, ImageInfo, TicketResponse } from "../../contract/images/api.ts";
import { ARCHIVE_IMAGES_MAX, TICKET_BASES_MAX, TICKET_TAGS_MAX } from "../../contract/images/limits.ts";
import { FLAG, fields, list, type MasterRoutes, must, onlyFields } from "./fields.ts";

export interface ImageList {
  readonly images: readonly ImageInfo[];
}

const SCOPE = {
  namespace: "The namespace that owns the images. Default: a member's only namespace.",
  owner: "Without a namespace, the principal that owns the images. Default: the client's.",
  user: "For the built-in frameworks: the user on whose behalf they send the request.",
};
const REFERENCE = { reference: "A tag, `NAME@DIGEST`, an image id or a unique prefix of one." };
const TAG = { tag: "`[REGISTRY/]NAME[:TAG]`" };
const MISSING = { 404: "No such image or namespace." };
const NAMES = list(z.string());

const TICKET_REQUEST = z.discriminatedUnion("action", [
  z.object({
    action: z.enum(["pull", "look-up"]),
    reference: z.string(),
    architecture: z.string().nullish().describe("An agent of this CPU architecture pulls, if there is one."),
  }),
  z.object({ action: z.enum(["push", "fetch"]), reference: z.string() }),
  z.object({
    action: z.enum(["load", "import"]),
    tags: NAMES.max(TICKET_TAGS_MAX, must(`list at most ${TICKET_TAGS_MAX} tags (TICKET_TAGS_MAX)`))
      .optional()
      .describe("They replace the tags in the archive."),
    bases: NAMES.max(TICKET_BASES_MAX, must(`list at most ${TICKET_BASES_MAX} images (TICKET_BASES_MAX)`))
      .default([])
      .describe("The images whose layers the archive may omit."),
  }),
  z.object({
    action: z.literal("save"),
    references: NAMES.min(1).max(
      ARCHIVE_IMAGES_MAX,
      must(`list at most ${ARCHIVE_IMAGES_MAX} images (ARCHIVE_IMAGES_MAX)`),
    ),
  }),
  z.object({ action: z.literal("upload") }),
]);

export const IMAGE_ROUTES = {
  /** List cluster images. */
  "GET /tepui/v1/images": { query: SCOPE, response: json<ImageList>() },
  /** Get a cluster image with its configuration. */
  "GET /tepui/v1/images/inspect": {
    required: REFERENCE,
    query: { ...SCOPE, wait: "`true` delays the response briefly while the image is being copied." },
    response: json<ImageDetails>(),
    statuses: MISSING,
  },
  /**
   * Get an agent and a ticket to pull, look up, push, fetch, load, import or save images, or to upload a directory. Send the ticket to
   * `POST /tepui/v1/images` on the agent, in the header `Tepui-Image-Ticket`. That request's body is one line of JSON with options,
   * followed by the archive, if any. Its response is the saved archive, or lines of JSON that end with a receipt. The SDK's `Images`
   * class does all of this.
   */
  "POST /tepui/v1/images/tickets": {
    query: SCOPE,
    body: TICKET_REQUEST.meta({ title: "ImageTicketRequest" }),
    response: json<TicketResponse>("ImageTicket"),
    statuses: { 409: "No connected agent supports cluster images." },
  },
  /** Register the images of an agent's receipt. */
  "POST /tepui/v1/images": {
    query: SCOPE,
    body: fields("ImageReceipt", { receipt: z.string() }),
    response: json<{ readonly added: readonly AddedImage[] }>("AddedImages"),
    statuses: { 409: "The owner has reached a limit." },
  },
  /** Tag a cluster image. */
  "PUT /tepui/v1/images/tags": {
    required: { ...REFERENCE, ...TAG },
    query: SCOPE,
    response: json<ImageInfo>(),
    statuses: MISSING,
  },
  /** Remove a tag and keep its image. */
  "DELETE /tepui/v1/images/tags": {
    required: TAG,
    query: SCOPE,
    response: json<Record<string, never>>("Empty"),
    statuses: MISSING,
  },
  /** Remove a cluster image from the catalog and from all agents. */
  "DELETE /tepui/v1/images": {
    required: REFERENCE,
    query: { force: "`true` also removes an image that a task runs.", ...SCOPE },
    response: json<ImageList>(),
    statuses: { ...MISSING, 409: "A task runs the image." },
  },
  /** Remove unused cluster images. */
  "POST /tepui/v1/images/prune": {
    query: SCOPE,
    body: onlyFields("ImagePruneRequest", { all: FLAG, only: NAMES.optional() }),
    response: json<ImageList>(),
  },
} as const satisfies MasterRoutes;
