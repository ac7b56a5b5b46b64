// POST /tepui/v1/images on an agent: carries out the transfer that a master's ticket describes.

import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { type SavedImage, TICKET_HEADER, type TransferLine } from "../../contract/images/api.ts";
import type { ImageTicket } from "../../contract/images/tickets.ts";
import { sharedOwner } from "../../http/connections/owners.ts";
import { connections } from "../../http/connections/process-pool.ts";
import { onAccessUnconfirmed } from "../../http/open-responses.ts";
import { writeResponseHead } from "../../http/responses.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { isMessageObject } from "../../kernel/is-object.ts";
import type { ClusterImages } from "./cluster-images.ts";
import { prepend } from "./compression.ts";
import { ImageRefusal, type Intake, type LocalImages } from "./local-images.ts";
import { readOptions, withUpload } from "./upload.ts";
import { describeUpload } from "./upload-store.ts";

export interface ImageEndpoint {
  readonly images: ClusterImages;
  /** The directory for archives that are being received. */
  readonly uploads: string;
}

interface Transfer extends ImageEndpoint {
  readonly local: LocalImages;
  readonly options: Readonly<Record<string, unknown>>;
  readonly rest: AsyncIterable<Uint8Array>;
  readonly response: ServerResponse;
}

type TicketFor<Action> = ImageTicket & { readonly action: Action };

/** @param admit called once the ticket is verified; rejects with an ImageRefusal */
export async function serveImages(
  endpoint: ImageEndpoint,
  request: IncomingMessage,
  response: ServerResponse,
  admit: (client: ImageTicket["client"]) => Promise<void>,
): Promise<void> {
  const ticket = endpoint.images.verifyTicket(String(request.headers[TICKET_HEADER]));
  const body = request[Symbol.asyncIterator]();
  try {
    if (ticket === undefined)
      throw new ImageRefusal(403, "The request needs a current image ticket for this agent, from a master");
    connections.assign(request.socket, sharedOwner("image transfers"));
    await admit(ticket.client);
    await transfer(
      { ...endpoint, response, ...(await readOptions(prepend(new Uint8Array(), body))) },
      ticket,
    );
  } catch (error) {
    const { status, code } =
      error instanceof ImageRefusal ? error : ({ status: 500, code: "failed" } as const);
    if (response.headersSent) response.end(lineOf({ error: { status, code, message: errorMessage(error) } }));
    else await refuse(response, status, errorMessage(error), ticket === undefined ? undefined : body);
  }
}

/** Reads the rest of an upload. Closing the connection with unread data would reset it before the response is read. */
async function refuse(
  response: ServerResponse,
  status: number,
  text: string,
  body?: AsyncIterator<Uint8Array>,
) {
  const headers = {
    "Content-Type": "text/plain; charset=utf-8",
    "Content-Length": `${Buffer.byteLength(text)}`,
  };
  writeResponseHead(response, status, headers);
  response.write(text);
  while ((await body?.next().catch(() => undefined))?.done === false);
  response.end();
}

function startLines(response: ServerResponse): void {
  writeResponseHead(response, 200, { "Content-Type": "application/x-ndjson" });
  onAccessUnconfirmed(response, (message) =>
    response.write(lineOf({ error: { status: 503, code: "failed", message } })),
  );
}

async function transfer(context: Omit<Transfer, "local">, ticket: ImageTicket): Promise<void> {
  const { images, response, rest } = context;
  const { local, uploads } = images;
  if (ticket.action === "upload" && uploads !== undefined) {
    const stored = await uploads.add(rest, (digest) => images.reserve(digest), images.makeRoom);
    const receipt = images.confirm({ owner: ticket.owner, images: [describeUpload(stored, ticket.user)] });
    startLines(response);
    response.end(lineOf({ receipt }));
  } else if (ticket.action === "fetch" && uploads?.has(ticket.digest))
    await sendBytes(response, uploads.read(ticket.digest));
  else if (ticket.action !== "upload" && local !== undefined)
    await transferImage({ ...context, local }, ticket);
  else throw new ImageRefusal(409, "This agent does not hold what the ticket names");
}

function transferImage(context: Transfer, ticket: Exclude<ImageTicket, { action: "upload" }>): Promise<void> {
  switch (ticket.action) {
    case "pull":
    case "look-up":
      return askRegistry(context, ticket);
    case "load":
    case "import":
      return receiveArchive(context, ticket);
    case "save":
      return ticket.pushTo === undefined
        ? save(context, ticket)
        : push(context, ticket.digests, ticket.pushTo);
    case "fetch":
      return context.local
        .readBlob(ticket.digest, String(context.options.blob))
        .then((chunks) => sendBytes(context.response, chunks));
  }
}

async function askRegistry(
  { images, local, options: { dockerConfig }, response }: Transfer,
  { action, owner, reference }: TicketFor<"pull" | "look-up">,
): Promise<void> {
  const aborter = new AbortController();
  response.once("close", () => aborter.abort());
  const request = { reference, dockerConfig: parseDockerConfig(dockerConfig), signal: aborter.signal };
  startLines(response);
  if (action === "look-up") response.end(lineOf({ found: await local.lookUp(request) }));
  else {
    const image = await local.pull(request, intakeOf(images, owner), (progress) =>
      response.write(lineOf({ progress })),
    );
    response.end(lineOf({ receipt: images.confirm({ owner, images: [image] }) }));
  }
}

async function push(
  { images, local, options: { dockerConfig }, response }: Transfer,
  [digest = ""]: readonly string[],
  reference: string,
): Promise<void> {
  const aborter = new AbortController();
  response.once("close", () => aborter.abort());
  const request = { reference, dockerConfig: parseDockerConfig(dockerConfig), signal: aborter.signal };
  await obtain(images, [digest]);
  startLines(response);
  const found = await local.push(digest, request, (progress) => response.write(lineOf({ progress })));
  response.end(lineOf({ found }));
}

/** Keeps only `auths`. A path or a credential helper would give the client the agent's own credentials. */
function parseDockerConfig(given: unknown): string | undefined {
  if (given === undefined) return undefined;
  try {
    const { auths = {} } = JSON.parse(String(given)) as { readonly auths?: unknown };
    return JSON.stringify({ auths });
  } catch {
    throw new ImageRefusal(400, '"dockerConfig" must be the contents of a Docker config.json');
  }
}

async function receiveArchive(
  { images, local, uploads, options: { config = {} }, rest, response }: Transfer,
  { action, owner, tags, bases = [] }: TicketFor<"load" | "import">,
): Promise<void> {
  if (!isMessageObject(config)) throw new ImageRefusal(400, '"config" must be an object');
  const intake = intakeOf(images, owner);
  await obtain(images, bases);
  const add = async (path: string) =>
    action === "load"
      ? await local.load(path, tags, intake, bases)
      : [await local.import(path, config, tags ?? [], intake)];
  const added = await withUpload(uploads, rest, add, { makeRoom: images.makeRoom });
  startLines(response);
  response.end(lineOf({ receipt: images.confirm({ owner, images: added }) }));
}

async function save(
  { images, local, options, response }: Transfer,
  { digests }: TicketFor<"save">,
): Promise<void> {
  const isSaved = (image: unknown): image is SavedImage =>
    isMessageObject(image) &&
    digests.includes(String(image.digest)) &&
    Array.isArray(image.tags) &&
    image.tags.every((tag) => typeof tag === "string");
  const saved: unknown = options.images;
  if (!Array.isArray(saved) || !saved.every(isSaved))
    throw new ImageRefusal(400, '"images" does not match the ticket');
  await obtain(images, digests);
  await sendBytes(response, local.save(saved));
}

async function obtain(images: ClusterImages, digests: readonly string[]): Promise<void> {
  for (const digest of digests.filter((each) => !images.has(each))) {
    await images.fetch(digest, true).catch((error: unknown) => {
      throw new ImageRefusal(409, `Cannot read ${digest}: ${errorMessage(error)}`);
    });
  }
}

async function sendBytes(response: ServerResponse, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  writeResponseHead(response, 200, { "Content-Type": "application/octet-stream" });
  // A failure destroys the response, which tells the client that it is incomplete.
  await pipeline(chunks, response).catch(() => undefined);
}

function intakeOf(images: ClusterImages, owner: string): Intake {
  return { owner, reserve: (digest) => images.reserve(digest) };
}

function lineOf(line: TransferLine): string {
  return `${JSON.stringify(line)}\n`;
}
