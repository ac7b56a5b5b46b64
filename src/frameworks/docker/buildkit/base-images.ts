// Gives one build the namespace's images. BuildKit asks its source policy about every image that it needs. The engine
// finds or pulls the image, and converts the source to an OCI layout, whose blobs BuildKit then reads from the session.
import type { Readable } from "node:stream";
import type { ImageDetails, ImageInfo } from "../../../contract/images/api.ts";
import { hasStatus } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { scopeOf } from "../images/catalog.ts";
import { pullImage, requirePlatform } from "../images/pull.ts";
import { GrpcError, type Rpc, receive, STATUS, send } from "./grpc.ts";
import { encode, mapFields } from "./protobuf.ts";

/** The name of the engine's OCI layout among those of the client. */
export const STORE = "tepui";
const IMAGE_SCHEME = "docker-image://";
/** `PolicyAction.CONVERT`. The default is to allow. */
const CONVERT = 2;

export interface Descriptor {
  readonly digest: string;
  readonly size: number;
}

export interface Manifest {
  readonly mediaType: string;
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
}

/** Returns the user's credentials for a registry. */
export type Credentials = (registry: string) => Promise<{ readonly dockerConfig?: string }>;

interface Blob {
  /** The image that has it. */
  readonly imageId: string;
  readonly size: number;
  /** Of a manifest. */
  readonly bytes?: Buffer;
}

interface Cursor {
  readonly digest: string;
  readonly chunks: AsyncIterator<Buffer>;
  /** The position of `rest` in the blob. */
  offset: number;
  rest: Buffer;
}

export class BaseImages {
  readonly #call: Pick<Call, "engine" | "caller" | "signal">;
  readonly #alwaysPulls: boolean;
  readonly #images = new Map<string, Promise<ImageDetails>>();
  readonly #blobs = new Map<string, Blob>();
  /** BuildKit reads a blob with many calls. The download that one call leaves open serves the next. */
  readonly #cursors = new Map<string, Cursor>();

  /** @param call its signal ends the downloads */
  constructor(call: Pick<Call, "engine" | "caller" | "signal">, alwaysPulls: boolean) {
    this.#call = call;
    this.#alwaysPulls = alwaysPulls;
  }

  /** Handles PolicyVerifier.CheckPolicy. */
  async checkPolicy(rpc: Rpc, credentials: Credentials): Promise<void> {
    const request = await receive(rpc);
    const source = request.child(2).child(1).text(1);
    if (!source.startsWith(IMAGE_SCHEME)) return await send(rpc, encode([[1, encode([])]]));
    const name = source.slice(IMAGE_SCHEME.length);
    const found = this.#images.getOrInsertComputed(name, () => this.#resolve(name, credentials));
    const image = await found;
    const platform = request.child(1);
    if (platform.text(1) !== "") requirePlatform(image, `${platform.text(2)}/${platform.text(1)}`);
    // The frontend asks again with this name.
    const pinned = `${name.replace(/@.*/, "")}@${image.digest}`;
    this.#images.set(pinned, found);
    const update = encode([[1, `oci-layout://${pinned}`], ...mapFields(2, [["oci.store", STORE]])]);
    const decision = encode([
      [1, CONVERT],
      [3, update],
    ]);
    await send(rpc, encode([[1, decision]]));
  }

  /** Handles Content.Info. */
  async describe(rpc: Rpc): Promise<void> {
    const digest = (await receive(rpc)).text(1);
    const epoch = encode([]);
    const info = encode([
      [1, digest],
      [2, this.#blob(digest).size],
      [3, epoch],
      [4, epoch],
    ]);
    await send(rpc, encode([[1, info]]));
  }

  /** Handles Content.Read. */
  async read(rpc: Rpc): Promise<void> {
    const request = await receive(rpc);
    const digest = request.text(1);
    const start = request.integer(2);
    const { size, bytes } = this.#blob(digest);
    const end = Math.min(size, start + (request.integer(3) || size));
    if (bytes !== undefined) return await sendPart(rpc, start, bytes.subarray(start, end));
    const cursor = await this.#takeCursor(digest, start);
    while (cursor.offset < end) {
      const offset = cursor.offset;
      const data = await advance(cursor, offset < start ? start : end);
      // BuildKit sends its next call as soon as it has the last bytes.
      if (cursor.offset === end && end < size) this.#cursors.set(digest, cursor);
      const isLast = cursor.offset === end;
      if (offset >= start) await sendPart(rpc, offset, data);
      if (isLast) return;
    }
  }

  /** Makes the blobs of an image known. */
  async add({ id: imageId, digest }: ImageInfo): Promise<void> {
    if (this.#blobs.has(digest)) return;
    const stream = await this.#call.engine.images.client.readBlob(imageId, digest, scopeOf(this.#call));
    const bytes = Buffer.concat(await stream.toArray());
    const { config, layers } = JSON.parse(bytes.toString()) as Manifest;
    for (const blob of [config, ...layers]) this.#blobs.set(blob.digest, { imageId, size: blob.size });
    this.#blobs.set(digest, { imageId, size: bytes.length, bytes });
  }

  /** The id of a known image that has the blob. */
  holderOf(digest: string): string | undefined {
    return this.#blobs.get(digest)?.imageId;
  }

  open(digest: string): Promise<Readable> {
    return this.#call.engine.images.client.readBlob(this.#blob(digest).imageId, digest, scopeOf(this.#call));
  }

  async #resolve(name: string, credentials: Credentials): Promise<ImageDetails> {
    const { engine, caller } = this.#call;
    const inspect = (reference: string) => engine.images.inspect(caller.namespace, reference);
    const registry = name.slice(0, name.indexOf("/"));
    const pull = async () =>
      await inspect(await pullImage(this.#call, name, await credentials(registry), () => undefined));
    const image =
      this.#alwaysPulls && !name.includes("@")
        ? await pull()
        : await inspect(name).catch((error: unknown) =>
            hasStatus(error, 404) ? pull() : Promise.reject(error),
          );
    await this.add(image);
    return image;
  }

  async #takeCursor(digest: string, offset: number): Promise<Cursor> {
    const left = this.#cursors.get(digest);
    this.#cursors.delete(digest);
    if (left !== undefined && left.offset <= offset) return left;
    void left?.chunks.return?.();
    return {
      digest,
      chunks: (await this.open(digest))[Symbol.asyncIterator](),
      offset: 0,
      rest: Buffer.alloc(0),
    };
  }

  #blob(digest: string): Blob {
    const blob = this.#blobs.get(digest);
    if (blob === undefined) throw new GrpcError(STATUS.notFound, `no base image has the blob ${digest}`);
    return blob;
  }
}

function sendPart(rpc: Rpc, offset: number, data: Buffer): Promise<void> {
  const response = encode([
    [1, offset],
    [2, data],
  ]);
  return send(rpc, response);
}

/** Returns the next bytes, up to the position `limit`. */
async function advance(cursor: Cursor, limit: number): Promise<Buffer> {
  if (cursor.rest.length === 0) {
    const next = await cursor.chunks.next();
    if (next.done === true) throw new Error(`the blob ${cursor.digest} is incomplete`);
    cursor.rest = next.value;
  }
  const data = cursor.rest.subarray(0, limit - cursor.offset);
  cursor.rest = cursor.rest.subarray(data.length);
  cursor.offset += data.length;
  return data;
}
