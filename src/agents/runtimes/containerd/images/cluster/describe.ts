// Describes stored images for the masters' catalog.
import { IMAGE_CONFIG_BYTES_MAX } from "../../../../../contract/images/limits.ts";
import { parseImageTag } from "../../../../../contract/images/references.ts";
import type { ImageTag, StoredImage } from "../../../../../kernel/images/stored-image.ts";
import { isMessageObject } from "../../../../../kernel/is-object.ts";
import { ImageRefusal } from "../../../../images/local-images.ts";
import { type ImageContent, parseDocument } from "../documents.ts";
import type { ArchivedImage } from "./read-archive.ts";

export function describeImage(
  { manifest, config, layers }: ImageContent,
  configBytes: Uint8Array,
): StoredImage {
  const { created, config: settings } = parseDocument(configBytes);
  const labels = isMessageObject(settings) && isMessageObject(settings.Labels) ? settings.Labels : {};
  return {
    id: config.digest,
    digest: manifest.digest,
    layerBytes: layers.map(({ size }) => size),
    config: Buffer.from(configBytes).toString("utf8"),
    created: typeof created === "string" ? created : "",
    labels: Object.entries(labels).map(([name, value]) => [name, String(value)]),
  };
}

export function checkConfigSizes(images: readonly ImageContent[]): void {
  if (images.reduce((sum, { config }) => sum + config.size, 0) > IMAGE_CONFIG_BYTES_MAX)
    throw new ImageRefusal(
      413,
      `The image configurations of one pull or archive are limited to ${IMAGE_CONFIG_BYTES_MAX} bytes (IMAGE_CONFIG_BYTES_MAX)`,
    );
}

/** An archive lists an image once for each of its tags. */
export function mergeById(images: readonly ArchivedImage[]): readonly ArchivedImage[] {
  const merged = new Map<string, ArchivedImage>();
  for (const { content, tags } of images) {
    const earlier = merged.get(content.config.digest)?.tags ?? [];
    merged.set(content.config.digest, { content, tags: [...new Set([...earlier, ...tags])] });
  }
  return [...merged.values()];
}

export function parseTags(tags: readonly string[]): readonly ImageTag[] {
  const names = tags.map(parseImageTag).map((tag) => {
    if (!tag.ok) throw new ImageRefusal(400, tag.error);
    return tag.value;
  });
  return [...new Set(names)].map((name) => ({ name }));
}
