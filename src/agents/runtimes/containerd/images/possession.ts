// All namespaces share containerd's blobs and snapshots, which are found by digest alone. A manifest that merely names
// the digests of another owner's image must not yield that image, so its sender has to prove that it has the content.
import { createHash } from "node:crypto";
import { decompress } from "../../../images/compression.ts";
import { BLOB_CHUNK_BYTES } from "../../limits.ts";
import type { Connection } from "../client/connection.ts";
import type { Descriptor, Labels } from "../client/methods.ts";
import { type BlobSource, labelBlob, labelsOfBlob, streamBlob } from "./content-store.ts";
import type { ImageContent } from "./documents.ts";

const PRIVATE_LABEL = "tepui.private";
/** On a layer: the digest that it is known to unpack to. */
export const DIFF_ID_LABEL = "tepui.diff-id";

/** For whom blobs are stored. */
export interface BlobAccess {
  /** Absent for a copy from another agent. */
  readonly owner?: string;
  /** New blobs are not for other owners. */
  readonly isPrivate: boolean;
  /** The content needs no proof. */
  readonly isVerified?: true;
}

export function mayReuse(labels: Labels, { owner }: BlobAccess): boolean {
  return (
    labels[PRIVATE_LABEL] === undefined || (owner !== undefined && labels[readerLabel(owner)] !== undefined)
  );
}

/**
 * Reads and checks the source if the stored blob belongs to another owner.
 * @returns the labels to give the blob
 */
export async function claimBlob(
  connection: Connection,
  blob: Descriptor,
  source: BlobSource,
  access: BlobAccess,
): Promise<Labels> {
  const reader = access.owner === undefined ? {} : { [readerLabel(access.owner)]: "true" };
  const labels = await labelsOfBlob(connection, blob.digest);
  if (labels === undefined) return access.isPrivate ? { [PRIVATE_LABEL]: "true", ...reader } : {};
  if (mayReuse(labels, access)) return {};
  if (access.isVerified !== true && (await digestOfStream(chunksOf(source, blob.size))) !== blob.digest)
    throw new Error(`the content from the registry does not match ${blob.digest}`);
  return reader;
}

/** Snapshots are named after the config's diff ids, and a layer is not unpacked if its snapshot exists. */
export async function verifyDiffIds(
  connection: Connection,
  { layers, diffIds }: ImageContent,
): Promise<void> {
  for (const [index, layer] of layers.entries()) {
    const diffId = diffIds[index] ?? "";
    if (layer.digest === diffId || (await labelsOfBlob(connection, layer.digest))?.[DIFF_ID_LABEL] === diffId)
      continue;
    if ((await digestOfStream(decompress(streamBlob(connection, layer)))) !== diffId)
      throw new Error(`the layer ${layer.digest} does not unpack to ${diffId}`);
    await labelBlob(connection, layer.digest, { [DIFF_ID_LABEL]: diffId });
  }
}

export async function digestOfStream(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of chunks) hash.update(chunk);
  return `sha256:${hash.digest("hex")}`;
}

export async function* chunksOf(source: BlobSource, size: number): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < size; offset += BLOB_CHUNK_BYTES) {
    const chunk = Buffer.allocUnsafe(Math.min(BLOB_CHUNK_BYTES, size - offset));
    await source(chunk, offset);
    yield chunk;
  }
}

function readerLabel(owner: string): string {
  return `tepui.reader.${createHash("sha256").update(owner).digest("hex").slice(0, 32)}`;
}
