// Reads a tar archive in the OCI image layout (`oci-layout`, `index.json`, `blobs/sha256/…`), as written by `docker
// save`, `skopeo`, `buildah` and `ctr image export`.
import { type FileHandle, open } from "node:fs/promises";
import { MAX_IMAGE_DOCUMENT_BYTES } from "../../limits.ts";
import type { Descriptor } from "../client/methods.ts";
import {
  type ImageContent,
  indexEntries,
  type Platform,
  parseDocument,
  readImage,
  selectPlatformEntry,
} from "./documents.ts";
import { indexTar, readExactly } from "./tar-index.ts";

export interface ImageArchive {
  readonly content: ImageContent;
  /** Reads a byte range of a blob. */
  read(blob: Descriptor, offset: number, length: number): Promise<Uint8Array>;
  close(): Promise<void>;
}

/** Rejects if the archive is invalid. File system errors keep their code. */
export async function openArchive(path: string, platform: Platform): Promise<ImageArchive> {
  const file = await open(path, "r");
  try {
    return await readArchive(file, platform);
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function readArchive(file: FileHandle, platform: Platform): Promise<ImageArchive> {
  const entries = await indexTar(file);
  const index = entries.get("index.json");
  if (index === undefined || index.size > MAX_IMAGE_DOCUMENT_BYTES) {
    throw new Error("the archive has no index.json; only the OCI image layout is supported");
  }
  const blobOf = (blob: Descriptor) => {
    const entry = entries.get(`blobs/${blob.digest.replace(":", "/")}`);
    if (entry === undefined || entry.size !== blob.size)
      throw new Error(`the blob ${blob.digest} is missing from the archive`);
    return entry;
  };
  const read = async (blob: Descriptor, offset: number, length: number) =>
    await readExactly(file, blobOf(blob).offset + offset, length);
  const document = parseDocument(await readExactly(file, index.offset, index.size));
  const target = selectPlatformEntry(indexEntries(document), platform);
  const content = await readImage(target, platform, (blob) => read(blob, 0, blob.size));
  for (const layer of content.layers) blobOf(layer);
  return { content, read, close: () => file.close() };
}
