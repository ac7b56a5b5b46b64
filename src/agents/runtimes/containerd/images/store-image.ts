// Writes an image's blobs to containerd's content store, with the reference labels for garbage collection. The caller
// holds a lease and creates the image name afterwards.

import { Semaphore } from "../../../../kernel/concurrency/semaphore.ts";
import { CONCURRENT_LAYERS_MAX } from "../../limits.ts";
import type { Connection } from "../client/connection.ts";
import type { Descriptor, Labels } from "../client/methods.ts";
import { type BlobSource, storeBlob } from "./content-store.ts";
import type { ImageContent } from "./documents.ts";
import { type BlobAccess, claimBlob } from "./possession.ts";

export interface OpenBlob {
  readonly read: BlobSource;
  close(): void;
}

export interface BlobSupplier {
  /** Opens a blob. It is read only if containerd does not have it, or has it for another owner. */
  readonly open: (blob: Descriptor) => OpenBlob;
  /** Absent for an archive on the host, which the workload policy guards. */
  readonly access?: BlobAccess;
}

const REFERENCE = "containerd.io/gc.ref.content";

/**
 * @param whileStoring runs while the layers are being stored, and can wait for a layer by digest
 */
export async function storeImage(
  connection: Connection,
  lease: string,
  { indexes, manifest, config, layers }: ImageContent,
  { open, access }: BlobSupplier,
  whileStoring: (stored: (digest: string) => Promise<void>) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const store = async (blob: Descriptor, labels: Labels): Promise<void> => {
    const opened = open(blob);
    try {
      const claim = access === undefined ? {} : await claimBlob(connection, blob, opened.read, access);
      await storeBlob(connection, lease, blob, { ...labels, ...claim }, opened.read);
    } finally {
      opened.close();
    }
  };
  const slots = new Semaphore(CONCURRENT_LAYERS_MAX);
  // An image may have the same layer twice.
  const distinct = new Map(layers.map((layer) => [layer.digest, layer]));
  const stored = new Map([...distinct].map(([digest, layer]) => [digest, slots.run(() => store(layer, {}))]));
  await settleAll([...stored.values(), whileStoring((digest) => stored.get(digest) ?? Promise.resolve())]);
  await store(config, {});
  const layerLabels = layers.map((layer, i) => [`${REFERENCE}.l.${i}`, layer.digest] as const);
  await store(manifest, { [`${REFERENCE}.config`]: config.digest, ...Object.fromEntries(layerLabels) });
  const path = [...indexes, manifest];
  for (const [i, index] of [...indexes.entries()].reverse()) {
    const next = path[i + 1] ?? manifest;
    // Use a label derived from the digest, because other clients may use numbered labels for other platforms'
    // manifests.
    await store(index, { [`${REFERENCE}.m.${next.digest.slice(-12)}`]: next.digest });
  }
}

/** Waits for all promises before rejecting with the first error, because the caller then releases the lease. */
async function settleAll(promises: readonly Promise<void>[]): Promise<void> {
  const results = await Promise.allSettled(promises);
  const failed = results.find((result) => result.status === "rejected");
  if (failed !== undefined) throw failed.reason;
}
