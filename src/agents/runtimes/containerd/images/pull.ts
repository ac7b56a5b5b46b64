// Pulls an image from a registry into containerd, unpacks it and tags it. Blobs that containerd already has are not
// downloaded.

import { parseReference } from "../../../../contract/container-options/image-reference.ts";
import { succeeds } from "../../../expected-errors.ts";
import { PULL_LEASE_MS } from "../../limits.ts";
import { type Connection, isAlreadyExists, isNotFound } from "../client/connection.ts";
import { createImage, type Descriptor, updateImage } from "../client/methods.ts";
import { labelBlob, labelsOfBlob, readWholeBlob } from "./content-store.ts";
import { type ImageContent, type Platform, readImage } from "./documents.ts";
import { type BlobAccess, mayReuse, verifyDiffIds } from "./possession.ts";
import { publicName } from "./private-names.ts";
import type { PullReporter } from "./pull-progress.ts";
import { openRepository, type PullContext, type RegistrySettings } from "./registry/repository.ts";
import { type OpenBlob, storeImage } from "./store-image.ts";
import { labelSnapshotRef, unpackLayers, withLease } from "./unpack.ts";

/** containerd's label of a pulled blob. The registry follows it, and its value is the repository. */
export const SOURCE_LABEL = "containerd.io/distribution.source.";

export interface PullOptions extends Pick<PullContext, "http" | "signal"> {
  readonly access: BlobAccess;
  /** Throws to refuse the image before its layers are downloaded. */
  readonly checkSize?: (bytes: number) => void;
  /** Names the stored image. By default it gets the name that was pulled. */
  readonly publish?: (content: ImageContent) => Promise<void>;
}

/**
 * Rejects with an Error that states the cause, or with a ServiceError from containerd.
 * @param name a result of `normalizeReference`, or of `privateName`
 */
export async function pullImage(
  connection: Connection,
  snapshotter: string,
  platform: Platform,
  name: string,
  settings: RegistrySettings,
  { http, signal, access, publish, checkSize }: PullOptions,
  progress: PullReporter,
): Promise<{ readonly content: ImageContent; readonly target: Descriptor }> {
  const stored = (document: Descriptor) => readStored(connection, document, access);
  const context = { http, signal, stored, report: progress.report };
  const reference = parseReference(publicName(name));
  const repository = await openRepository(reference, settings, context);
  const { target, bytes } = await repository.resolve();
  const documents = new Map([[target.digest, bytes]]);
  const content = await readImage(target, platform, async (blob) => {
    const document = documents.get(blob.digest) ?? (await repository.read(blob));
    documents.set(blob.digest, document);
    return document;
  });
  checkSize?.(content.layers.reduce((sum, { size }) => sum + size, 0));
  const counted = progress.downloads(content.layers);
  const open = (blob: Descriptor): OpenBlob => {
    const document = documents.get(blob.digest);
    if (document !== undefined) return inMemory(document);
    const download = repository.download(blob);
    return { read: counted(download.read, blob), close: () => download.close() };
  };
  const store = async (lease: string): Promise<void> => {
    let isUnpacked = false;
    // Unpack each layer while later layers download. An unpack error is ignored here, because it recurs when the image
    // is used.
    await storeImage(connection, lease, content, { open, access }, async (stored) => {
      isUnpacked = await succeeds(unpackLayers(connection, snapshotter, lease, content, stored));
    });
    await verifyDiffIds(connection, content);
    await labelBlob(connection, target.digest, { [SOURCE_LABEL + reference.registry]: reference.repository });
    if (isUnpacked) await labelSnapshotRef(connection, snapshotter, content);
    await (publish?.(content) ?? nameImage(connection, name, target));
  };
  await withLease(connection, store, PULL_LEASE_MS);
  progress.done();
  return { content, target };
}

async function readStored(
  connection: Connection,
  document: Descriptor,
  access: BlobAccess,
): Promise<Uint8Array | null> {
  try {
    const labels = await labelsOfBlob(connection, document.digest);
    return labels !== undefined && mayReuse(labels, access)
      ? await readWholeBlob(connection, document)
      : null;
  } catch (error) {
    if (isNotFound(error)) return null;
    throw error;
  }
}

export function inMemory(bytes: Uint8Array): OpenBlob {
  const read = async (target: Uint8Array, offset: number) =>
    target.set(bytes.subarray(offset, offset + target.length));
  return { read, close: () => undefined };
}

/** Creates the image name, or points an existing name to the new target. */
export async function nameImage(connection: Connection, name: string, target: Descriptor): Promise<void> {
  try {
    await connection.call(createImage, { image: { name, target } });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
    await connection.call(updateImage, { image: { name, target }, updateMask: { paths: ["target"] } });
  }
}
