// Connects an agent's cluster images to the real clock, disk and network.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { ClusterImages } from "../../agents/images/cluster-images.ts";
import type { ImageEndpoint } from "../../agents/images/endpoint.ts";
import { readFromPeer } from "../../agents/images/peer-client.ts";
import { UploadStore } from "../../agents/images/upload-store.ts";
import type { Logger } from "../../kernel/ports.ts";
import { nodeClock } from "../node/clock.ts";
import type { OpenTls } from "../tls/api-tls.ts";

export async function openClusterImages(
  workDirectory: string,
  tls: OpenTls | null,
  logger: Logger,
): Promise<ImageEndpoint> {
  const uploads = join(workDirectory, "image-uploads");
  // An earlier process may have been killed during an upload.
  await rm(uploads, { recursive: true, force: true });
  const images = new ClusterImages({
    clock: nodeClock,
    logger,
    uploads: new UploadStore(join(workDirectory, "uploads"), uploads),
    readFromPeer: (source, blob) => readFromPeer(source, blob, tls?.files.current() ?? null),
  });
  return { images, uploads };
}
