// The masters' routes for cluster images.
import { ok, type RouteDocs, STRING, TEXT, UNSPECIFIED } from "./operation.ts";

const SCOPE = {
  namespace: [STRING, "The namespace that owns the images. Default: a member's only namespace."],
  owner: [STRING, "Without a namespace, the principal that owns the images. Default: the client's."],
} as const;
const REFERENCE = [STRING, "A tag, `NAME@DIGEST`, an image id or a unique prefix of one."] as const;
const TAG = [STRING, "`[REGISTRY/]NAME[:TAG]`"] as const;
const MISSING = { 404: ["No such image or namespace.", TEXT] } as const;

export const IMAGE_DOCS: RouteDocs = {
  "GET /tepui/v1/images": ok("List cluster images", UNSPECIFIED, { query: SCOPE }),
  "GET /tepui/v1/images/inspect": ok("Get a cluster image with its configuration", UNSPECIFIED, {
    query: { reference: REFERENCE, ...SCOPE },
    required: ["reference"],
    responses: MISSING,
  }),
  "POST /tepui/v1/images/tickets": ok(
    "Get an agent and a ticket to pull, look up, push, fetch, load, import or save images, or to upload a directory",
    UNSPECIFIED,
    {
      query: SCOPE,
      description:
        "Send the ticket to `POST /tepui/v1/images` on the agent, in the header `Tepui-Image-Ticket`. That request's body " +
        "is one line of JSON with options, followed by the archive, if any. Its response is the saved archive, or lines " +
        "of JSON that end with a receipt. The SDK's `Images` class does all of this.",
      body: UNSPECIFIED,
      responses: { 409: ["No connected agent supports cluster images.", TEXT] },
    },
  ),
  "POST /tepui/v1/images": ok("Register the images of an agent's receipt", UNSPECIFIED, {
    query: SCOPE,
    body: UNSPECIFIED,
    responses: { 409: ["The owner has reached a limit.", TEXT] },
  }),
  "PUT /tepui/v1/images/tags": ok("Tag a cluster image", UNSPECIFIED, {
    query: { reference: REFERENCE, tag: TAG, ...SCOPE },
    required: ["reference", "tag"],
    responses: MISSING,
  }),
  "DELETE /tepui/v1/images/tags": ok("Remove a tag and keep its image", UNSPECIFIED, {
    query: { tag: TAG, ...SCOPE },
    required: ["tag"],
    responses: MISSING,
  }),
  "DELETE /tepui/v1/images": ok("Remove a cluster image from the catalog and from all agents", UNSPECIFIED, {
    query: {
      reference: REFERENCE,
      force: [STRING, "`true` also removes an image that a task runs."],
      ...SCOPE,
    },
    required: ["reference"],
    responses: { ...MISSING, 409: ["A task runs the image.", TEXT] },
  }),
  "POST /tepui/v1/images/prune": ok("Remove unused cluster images", UNSPECIFIED, {
    query: SCOPE,
    body: UNSPECIFIED,
  }),
};
