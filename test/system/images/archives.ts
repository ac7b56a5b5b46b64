// Builds image archives, valid and forged, and reads them back.
import { createHash } from "node:crypto";
import { Header } from "tar";

const BLOCK_BYTES = 512;
export const MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";

export function digestOf(bytes: Uint8Array | string): string {
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}

/** A value with `link` is a symlink. */
export function tarOf(files: Readonly<Record<string, Buffer | string | { readonly link: string }>>): Buffer {
  const parts = Object.entries(files).flatMap(([path, content]) => {
    const isLink = typeof content === "object" && "link" in content;
    const bytes = Buffer.from(isLink ? "" : content);
    const header = Buffer.alloc(BLOCK_BYTES);
    const type = isLink
      ? ({ type: "SymbolicLink", linkpath: content.link } as const)
      : ({ type: "File" } as const);
    new Header({ path, size: bytes.length, mode: 0o755, uid: 0, gid: 0, mtime: new Date(0), ...type }).encode(
      header,
    );
    return [header, bytes, Buffer.alloc((BLOCK_BYTES - (bytes.length % BLOCK_BYTES)) % BLOCK_BYTES)];
  });
  return Buffer.concat([...parts, Buffer.alloc(2 * BLOCK_BYTES)]);
}

export function filesOf(archive: Buffer): Record<string, Buffer> {
  const files: Record<string, Buffer> = {};
  for (let at = 0; archive[at] !== 0;) {
    const { path = "", size = 0, type } = new Header(archive, at);
    if (type === "File") files[path] = archive.subarray(at + BLOCK_BYTES, at + BLOCK_BYTES + size);
    at += BLOCK_BYTES * (1 + Math.ceil(size / BLOCK_BYTES));
  }
  return files;
}

/** The format of `docker save` before Docker 25. */
export function legacyArchive(
  layers: readonly Buffer[],
  tag: string,
  diffIds = layers.map(digestOf),
  settings = {},
): Buffer {
  const paths = layers.map((_, i) => `layer-${i}/layer.tar`);
  const files = layers.map((layer, i) => {
    const first = layers.indexOf(layer);
    return [paths[i], first === i ? layer : { link: `../${paths[first]}` }];
  });
  const config = {
    os: "linux",
    config: { Env: ["PATH=/bin"], ...settings },
    rootfs: { type: "layers", diff_ids: diffIds },
  };
  return tarOf({
    ...Object.fromEntries(files),
    "config.json": JSON.stringify(config),
    "manifest.json": JSON.stringify([{ Config: "config.json", RepoTags: [tag], Layers: paths }]),
  });
}
