// Pushes images of a given size to a local registry. Each has unique contents, because containerd would serve a
// repeated pull from its cache.

import { execFile } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { arch } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { LOGIN, type TestRegistry } from "../../test/support/registry.ts";

const run = promisify(execFile);
const MEBIBYTE = 1024 * 1024;
const LAYERS = 4;
const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const LAYER = "application/vnd.oci.image.layer.v1.tar+gzip";
const CONFIG = "application/vnd.oci.image.config.v1+json";

interface Blob {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

/** @param dir scratch directory @returns the image name */
export async function pushImage(
  registry: TestRegistry,
  dir: string,
  name: string,
  megabytes: number,
): Promise<string> {
  const layers: Blob[] = [];
  const unpacked: string[] = [];
  for (let index = 0; index < LAYERS; index++) {
    const content = join(dir, name, `layer${index}`);
    await mkdir(content, { recursive: true });
    const bytes = Math.round((megabytes * MEBIBYTE) / LAYERS / 16);
    // Half of each file is incompressible, as in real layers.
    for (let file = 0; file < 16; file++) {
      const random = randomBytes(bytes / 2);
      await writeFile(
        join(content, `${index}-${file}`),
        Buffer.concat([random, Buffer.alloc(bytes / 2, 97)]),
      );
    }
    const tar = join(dir, name, `${index}.tar`);
    await run("tar", ["-C", content, "-cf", tar, "."]);
    unpacked.push(digestOf(await readFile(tar)));
    await run("gzip", ["-1", tar]);
    layers.push(await putBlob(registry, name, await readFile(`${tar}.gz`), LAYER));
  }
  await rm(join(dir, name), { recursive: true });
  const architecture = arch() === "x64" ? "amd64" : arch();
  const rootfs = { type: "layers", diff_ids: unpacked };
  const config = await putBlob(
    registry,
    name,
    json({ architecture, os: "linux", config: {}, rootfs }),
    CONFIG,
  );
  const manifest = json({ schemaVersion: 2, mediaType: MANIFEST, config, layers });
  await send(registry, "PUT", `${name}/manifests/latest`, manifest, MANIFEST);
  return `${registry.address}/${name}:latest`;
}

async function putBlob(
  registry: TestRegistry,
  name: string,
  bytes: Buffer,
  mediaType: string,
): Promise<Blob> {
  const digest = digestOf(bytes);
  const upload = await send(registry, "POST", `${name}/blobs/uploads/`, null);
  const location = new URL(upload.headers.get("location") ?? "");
  location.searchParams.set("digest", digest);
  await send(registry, "PUT", location.href, bytes, "application/octet-stream");
  return { mediaType, digest, size: bytes.length };
}

async function send(
  registry: TestRegistry,
  method: string,
  path: string,
  body: Buffer | null,
  type?: string,
): Promise<Response> {
  const authorization = `Basic ${Buffer.from(`${LOGIN.user}:${LOGIN.password}`).toString("base64")}`;
  const response = await fetch(new URL(path, `http://${registry.address}/v2/`), {
    method,
    headers: { authorization, ...(type === undefined ? {} : { "content-type": type }) },
    body: body === null ? null : new Uint8Array(body),
  });
  await response.arrayBuffer();
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status}`);
  return response;
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}

function digestOf(bytes: Buffer): string {
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}
