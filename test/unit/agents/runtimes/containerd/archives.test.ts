import { mkdtemp, open, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { UploadedArchive } from "../../../../../src/agents/runtimes/containerd/images/cluster/read-archive.ts";
import { openArchive } from "../../../../../src/agents/runtimes/containerd/images/oci-archive.ts";
import { digestOf, MANIFEST_TYPE, tarOf } from "../../../../system/images/archives.ts";

const PLATFORM = { os: "linux", architecture: "amd64" };
const blobs: Record<string, string> = {};

function blob(mediaType: string, content: object | string) {
  const text = typeof content === "string" ? content : JSON.stringify(content);
  blobs[`blobs/${digestOf(text).replace(":", "/")}`] = text;
  return { mediaType, digest: digestOf(text), size: text.length };
}

function manifestOf(platform: object, layer: ReturnType<typeof blob>) {
  const config = blob("application/vnd.oci.image.config.v1+json", {
    ...platform,
    rootfs: { diff_ids: [layer.digest] },
  });
  return blob(MANIFEST_TYPE, { config, layers: [layer] });
}

const layer = blob("application/vnd.oci.image.layer.v1.tar", "files");
const image = manifestOf(PLATFORM, layer);
const attestation = manifestOf(
  { os: "unknown", architecture: "unknown" },
  blob("application/vnd.in-toto+json", {}),
);

async function write(manifests: readonly object[], omitted = ""): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-archive-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const files = Object.entries(blobs).filter(([path]) => path !== `blobs/${omitted.replace(":", "/")}`);
  await writeFile(
    join(directory, "a.tar"),
    tarOf({ ...Object.fromEntries(files), "index.json": JSON.stringify({ manifests }) }),
  );
  return join(directory, "a.tar");
}

async function upload(path: string): Promise<UploadedArchive> {
  const file = await open(path);
  onTestFinished(() => file.close());
  return new UploadedArchive(file, PLATFORM);
}

test.each([
  { annotations: { "io.containerd.manifest.subject": image.digest } },
  { annotations: { "vnd.docker.reference.type": "attestation-manifest" } },
  { artifactType: "application/vnd.dev.sigstore.bundle.v0.3+json" },
])("an attestation without a platform is skipped: %j", async (fields) => {
  const index = blob("application/vnd.oci.image.index.v1+json", {
    manifests: [{ ...image, platform: PLATFORM }],
  });
  const path = await write([
    { ...attestation, ...fields },
    { ...index, annotations: { "io.containerd.image.name": "docker.io/a/b:1" } },
  ]);
  expect(await (await upload(path)).readImages()).toMatchObject([
    { content: { manifest: image }, tags: ["docker.io/a/b:1"] },
  ]);
  const onHost = await openArchive(path, PLATFORM);
  await onHost.close();
  expect(onHost.content.manifest).toEqual(image);
});

test("an archive may omit only the layers of its bases", async () => {
  const path = await write([image], layer.digest);
  await expect((await upload(path)).readImages()).rejects.toThrow("it has no file");
  const archive = await upload(path);
  archive.addStoredLayers([layer]);
  expect(await archive.readImages()).toMatchObject([{ content: { layers: [layer] } }]);
});
