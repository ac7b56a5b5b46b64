// Copies a build's image from BuildKit's content store to the namespace. The archive omits the layers that the base
// images and the previous image of the tag have, so a rebuild transfers only what has changed.

import { Readable } from "node:stream";
import type { ImageInfo } from "../../../contract/images/api.ts";
import { TICKET_BASES_MAX } from "../../../contract/images/limits.ts";
import { TAR_END, tarEntry } from "../../../contract/images/tar-entry.ts";
import { readBounded } from "../../../http/streams/read-bounded.ts";
import { hasStatus } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { emitImageEvent, scopeOf } from "../images/catalog.ts";
import { familiarName } from "../images/names.ts";
import type { BaseImages, Descriptor, Manifest } from "./base-images.ts";
import { type Channel, CONTENT, callStream, GrpcError, STATUS } from "./grpc.ts";
import { GRPC_MESSAGE_BYTES_MAX } from "./limits.ts";
import { encode } from "./protobuf.ts";

export interface BuildResult {
  readonly call: Pick<Call, "engine" | "caller" | "signal">;
  readonly channel: Channel;
  readonly bases: BaseImages;
  /** Of the manifest. */
  readonly digest: string;
  /** Fully qualified. */
  readonly tags: readonly string[];
}

export async function loadResult(result: BuildResult): Promise<ImageInfo> {
  const { call, bases, digest, tags } = result;
  const { client } = call.engine.images;
  const [bytes, images] = await Promise.all([readWhole(result, digest), client.list(scopeOf(call))]);
  const manifest = JSON.parse(bytes.toString()) as Partial<Manifest>;
  const { mediaType = "", config, layers } = manifest;
  if (config === undefined || layers === undefined)
    throw new Error("an image has one platform and no attestations; build each platform on its own");
  const available = images.filter(({ agents }) => agents.length > 0);
  let image = available.find(({ id }) => id === config.digest);
  if (image === undefined) {
    const previous = available.find((each) => each.tags.some((tag) => tags.includes(tag)));
    if (previous !== undefined) await bases.add(previous).catch(() => undefined);
    image = await load(result, { mediaType, config, layers }, bytes);
  } else
    for (const tag of tags) if (!image.tags.includes(tag)) await client.tag(image.id, tag, scopeOf(call));
  for (const tag of tags) emitImageEvent(call, "tag", image, familiarName(tag));
  return image;
}

async function load(result: BuildResult, manifest: Manifest, bytes: Buffer): Promise<ImageInfo> {
  const { call, bases, tags } = result;
  async function upload(holders: readonly string[]): Promise<ImageInfo> {
    const missing = manifest.layers.filter(({ digest }) => !holders.includes(bases.holderOf(digest) ?? ""));
    const archive = Readable.from(layoutOf(result, { ...manifest, layers: missing }, bytes), {
      objectMode: false,
    });
    try {
      const [added] = await call.engine.images.client.load(
        archive.on("error", () => undefined),
        { ...scopeOf(call), tags, bases: holders },
      );
      if (added === undefined) throw new Error("the builder produced no image");
      return added.image;
    } finally {
      archive.destroy();
    }
  }
  const holders = [...new Set(manifest.layers.flatMap(({ digest }) => bases.holderOf(digest) ?? []))];
  try {
    return await upload(holders.slice(0, TICKET_BASES_MAX));
  } catch (error) {
    // A base was removed meanwhile.
    if (holders.length > 0 && (hasStatus(error, 400) || hasStatus(error, 409))) return await upload([]);
    throw error;
  }
}

async function* layoutOf(
  result: BuildResult,
  { mediaType, config, layers }: Manifest,
  bytes: Buffer,
): AsyncGenerator<Uint8Array> {
  const pathOf = (digest: string) => `blobs/${digest.replace(":", "/")}`;
  const index = Buffer.from(
    JSON.stringify({ manifests: [{ mediaType, digest: result.digest, size: bytes.length }] }),
  );
  yield* tarEntry("index.json", index.length, [index]);
  yield* tarEntry(pathOf(result.digest), bytes.length, [bytes]);
  for (const blob of new Map([config, ...layers].map((each) => [each.digest, each])).values())
    yield* tarEntry(pathOf(blob.digest), blob.size, readLayer(result, blob));
  yield TAR_END;
}

/** BuildKit has not fetched a base image on which no step ran. */
async function* readLayer(result: BuildResult, { digest }: Descriptor): AsyncGenerator<Uint8Array> {
  try {
    yield* readBlob(result, digest);
  } catch (error) {
    if (!(error instanceof GrpcError && error.code === STATUS.notFound)) throw error;
    yield* await result.bases.open(digest);
  }
}

async function* readBlob({ channel, call }: BuildResult, digest: string): AsyncGenerator<Buffer> {
  for await (const part of callStream(channel, `${CONTENT}/Read`, encode([[1, digest]]), call.signal))
    yield part.bytes(2);
}

async function readWhole(result: BuildResult, digest: string): Promise<Buffer> {
  const blob = await readBounded(readBlob(result, digest), GRPC_MESSAGE_BYTES_MAX);
  if (blob === null) throw new Error("the image's manifest is too large");
  return blob;
}
