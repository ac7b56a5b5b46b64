// Reads the images of an uploaded archive: an OCI layout, the format of `docker save` before Docker 25, or a plain file
// system. Every blob is hashed here, because containerd does not check a blob that it already has.
import type { FileHandle } from "node:fs/promises";
import { ARCHIVE_IMAGES_MAX } from "../../../../../contract/images/limits.ts";
import { isMessageObject } from "../../../../../kernel/is-object.ts";
import { compressionOf, decompress, MAGIC_BYTES } from "../../../../images/compression.ts";
import { MAX_IMAGE_DOCUMENT_BYTES, MAX_LAYERS } from "../../../limits.ts";
import type { Descriptor } from "../../client/methods.ts";
import type { BlobSource } from "../content-store.ts";
import {
  type ImageContent,
  indexEntries,
  isAttestation,
  type Platform,
  parseDocument,
  readImage,
} from "../documents.ts";
import { chunksOf, digestOfStream } from "../possession.ts";
import { indexTar, readExactly, type TarEntry } from "../tar-index.ts";

const OCI = "application/vnd.oci.image";
export const OCI_MANIFEST = `${OCI}.manifest.v1+json`;

export interface ArchivedImage {
  readonly content: ImageContent;
  readonly tags: readonly string[];
}

/** Its methods reject with an Error that says what is wrong with the archive. */
export class UploadedArchive {
  readonly #file: FileHandle;
  readonly #platform: Platform;
  /** The blobs whose digests are verified. */
  readonly #blobs = new Map<string, { readonly size: number; readonly read: BlobSource }>();
  #entries: ReadonlyMap<string, TarEntry> = new Map();
  readonly #digests = new Map<number, string>();

  constructor(file: FileHandle, platform: Platform) {
    this.#file = file;
    this.#platform = platform;
  }

  async readImages(): Promise<readonly ArchivedImage[]> {
    this.#entries = await indexTar(this.#file);
    if (this.#entries.has("index.json")) return await this.#readLayout();
    if (this.#entries.has("manifest.json")) return await this.#readLegacy();
    throw new Error("it has neither an index.json nor a manifest.json");
  }

  /** Makes the whole file the only layer of an image. */
  async readFileSystem(config: object): Promise<ImageContent> {
    const layer = await this.#addLayer({ offset: 0, size: (await this.#file.stat()).size });
    const created = new Date().toISOString();
    const rootfs = { type: "layers", diff_ids: [await digestOfStream(decompress(this.#chunks(layer)))] };
    const full = { created, ...this.#platform, config: {}, history: [{ created }], ...config, rootfs };
    return await this.#assemble(Buffer.from(JSON.stringify(full)), [layer]);
  }

  /** Lets an OCI layout omit these layers, which containerd has and the sender may use. */
  addStoredLayers(layers: readonly Descriptor[]): void {
    for (const { digest, size } of layers)
      this.#blobs.set(digest, {
        size,
        read: () => Promise.reject(new Error(`the layer ${digest} was removed`)),
      });
  }

  source({ digest, size }: Descriptor): BlobSource {
    const blob = this.#blobs.get(digest);
    if (blob?.size !== size) throw new Error(`the blob ${digest} is missing or has the wrong content`);
    return blob.read;
  }

  async #readLayout(): Promise<readonly ArchivedImage[]> {
    const index = parseDocument(await this.#readDocument("index.json"));
    const entries = limited(indexEntries(index).filter((entry) => !isAttestation(entry)));
    const isNative = ({ platform }: (typeof entries)[number]) =>
      platform === undefined || platform.architecture === this.#platform.architecture;
    const images: ArchivedImage[] = [];
    for (const entry of entries) {
      if (!isNative(entry) && entries.some(isNative)) continue;
      const content = await readImage(entry, this.#platform, async (blob) => {
        await this.#verify(blob);
        return Buffer.concat(await collect(this.#chunks(blob)));
      });
      for (const layer of content.layers) await this.#verify(layer);
      images.push({ content, tags: tagsOfEntry(entry) });
    }
    return images;
  }

  async #readLegacy(): Promise<readonly ArchivedImage[]> {
    const manifest: unknown = JSON.parse((await this.#readDocument("manifest.json")).toString("utf8"));
    const images: ArchivedImage[] = [];
    for (const item of limited(Array.isArray(manifest) ? manifest : [])) {
      const { Config, Layers, RepoTags } = isMessageObject(item) ? item : {};
      if (!Array.isArray(Layers) || Layers.length > MAX_LAYERS)
        throw new Error('its manifest.json has invalid "Layers"');
      const layers: Descriptor[] = [];
      for (const path of Layers) layers.push(await this.#addLayer(this.#entry(String(path))));
      const content = await this.#assemble(await this.#readDocument(String(Config)), layers);
      images.push({ content, tags: Array.isArray(RepoTags) ? RepoTags.map(String) : [] });
    }
    return images;
  }

  async #assemble(configBytes: Buffer, layers: readonly Descriptor[]): Promise<ImageContent> {
    const config = await this.#addDocument(`${OCI}.config.v1+json`, configBytes);
    const manifest = JSON.stringify({ schemaVersion: 2, mediaType: OCI_MANIFEST, config, layers });
    const target = await this.#addDocument(OCI_MANIFEST, Buffer.from(manifest));
    return await readImage(target, this.#platform, async (blob) =>
      Buffer.concat(await collect(this.#chunks(blob))),
    );
  }

  async #addDocument(mediaType: string, bytes: Buffer): Promise<Descriptor> {
    const digest = await digestOfStream([bytes]);
    const read: BlobSource = async (target, offset) =>
      target.set(bytes.subarray(offset, offset + target.length));
    this.#blobs.set(digest, { size: bytes.length, read });
    return { mediaType, digest, size: bytes.length };
  }

  async #addLayer(entry: TarEntry): Promise<Descriptor> {
    const compression = compressionOf(
      await readExactly(this.#file, entry.offset, Math.min(MAGIC_BYTES, entry.size)),
    );
    const mediaType = `${OCI}.layer.v1.tar${compression === undefined ? "" : `+${compression}`}`;
    return { mediaType, digest: await this.#addEntry(entry), size: entry.size };
  }

  async #verify(blob: Descriptor): Promise<void> {
    if (!this.#blobs.has(blob.digest))
      await this.#addEntry(this.#entry(`blobs/${blob.digest.replace(":", "/")}`));
    this.source(blob);
  }

  /** @returns the entry's digest */
  async #addEntry({ offset: start, size }: TarEntry): Promise<string> {
    const read: BlobSource = async (target, offset) =>
      target.set(await readExactly(this.#file, start + offset, target.length));
    const digest = this.#digests.get(start) ?? (await digestOfStream(chunksOf(read, size)));
    this.#digests.set(start, digest);
    this.#blobs.set(digest, { size, read });
    return digest;
  }

  #chunks(blob: Descriptor): AsyncIterable<Uint8Array> {
    return chunksOf(this.source(blob), blob.size);
  }

  #entry(path: string): TarEntry {
    const entry = this.#entries.get(path);
    if (entry === undefined) throw new Error(`it has no file ${path}`);
    return entry;
  }

  async #readDocument(path: string): Promise<Buffer> {
    const { offset, size } = this.#entry(path);
    if (size > MAX_IMAGE_DOCUMENT_BYTES) throw new Error(`${path} is too large (${size} bytes)`);
    return await readExactly(this.#file, offset, size);
  }
}

function limited<Item>(images: readonly Item[]): readonly Item[] {
  if (images.length === 0) throw new Error("it contains no image");
  if (images.length > ARCHIVE_IMAGES_MAX)
    throw new Error(`it has more than ${ARCHIVE_IMAGES_MAX} images (ARCHIVE_IMAGES_MAX)`);
  return images;
}

/** The standard annotation may be a whole name or only a tag, which is useless without its repository. */
function tagsOfEntry({ annotations }: { readonly annotations: unknown }): readonly string[] {
  if (!isMessageObject(annotations)) return [];
  const { "io.containerd.image.name": name, "org.opencontainers.image.ref.name": reference } = annotations;
  const tag = name ?? (/[/:]/.test(String(reference)) ? reference : undefined);
  return typeof tag === "string" && !tag.includes("@") ? [tag] : [];
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<readonly Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return all;
}
