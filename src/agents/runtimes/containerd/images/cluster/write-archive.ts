// Writes images as a tar archive that is both an OCI layout and in the format of `docker save`, as Docker 25 does.
import { familiarName } from "../../../../../contract/images/references.ts";
import { TAR_END, tarEntry } from "../../../../../contract/images/tar-entry.ts";
import type { Descriptor } from "../../client/methods.ts";
import type { ArchivedImage } from "./read-archive.ts";

export async function* writeArchive(
  images: readonly ArchivedImage[],
  readBlob: (blob: Descriptor) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const blobs = images.flatMap(({ content }) => [content.manifest, content.config, ...content.layers]);
  for (const [path, blob] of new Map(blobs.map((each) => [pathOf(each), each])))
    yield* tarEntry(path, blob.size, readBlob(blob));
  const documents = {
    "index.json": { schemaVersion: 2, manifests: images.flatMap(indexEntriesOf) },
    "manifest.json": images.map(({ content, tags }) => ({
      Config: pathOf(content.config),
      RepoTags: tags.length === 0 ? null : tags.map(familiarName),
      Layers: content.layers.map(pathOf),
    })),
    "oci-layout": { imageLayoutVersion: "1.0.0" },
  };
  for (const [path, document] of Object.entries(documents)) {
    const bytes = Buffer.from(JSON.stringify(document));
    yield* tarEntry(path, bytes.length, [bytes]);
  }
  yield TAR_END;
}

function indexEntriesOf({ content: { manifest }, tags }: ArchivedImage): readonly object[] {
  const named = tags.map((name) => ({
    ...manifest,
    annotations: {
      "io.containerd.image.name": name,
      "org.opencontainers.image.ref.name": name.slice(name.lastIndexOf(":") + 1),
    },
  }));
  return named.length === 0 ? [manifest] : named;
}

function pathOf({ digest }: Descriptor): string {
  return `blobs/${digest.replace(":", "/")}`;
}
