// Parses an image's index, manifest and config (OCI image spec 1.0 and the Docker equivalents). Only the fields in use
// are validated.

import { createHash } from "node:crypto";
import type { ImageHealthCheck } from "../../../runtime.ts";
import { MAX_IMAGE_DOCUMENT_BYTES, MAX_INDEX_DEPTH, MAX_LAYERS } from "../../limits.ts";
import type { Descriptor } from "../client/methods.ts";
import { parseHealthCheck } from "./health-check.ts";

export interface Platform {
  readonly os: string;
  readonly architecture: string;
}

export interface ImageContent {
  /** The indexes that lead to the manifest, outermost first. */
  readonly indexes: readonly Descriptor[];
  /** The manifest for this platform. */
  readonly manifest: Descriptor;
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
  /** Digests of the layers' uncompressed tars, bottom first. */
  readonly diffIds: readonly string[];
  readonly settings: ImageSettings;
}

export interface ImageSettings {
  /** `NAME=value`. */
  readonly env: readonly string[];
  readonly user: string;
  /** Both empty if the image does not set them. */
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  /** Empty if the image does not set it. */
  readonly workingDir: string;
  readonly stopSignal: string;
  /** The paths of the image's VOLUME instructions. */
  readonly volumes: readonly string[];
  readonly healthCheck: ImageHealthCheck | undefined;
  /** Set if the image is for another architecture. It may still run, natively or through an emulator. */
  readonly warning?: string;
  /** That architecture. */
  readonly builtFor?: string;
}

/** An index has no manifest for the agent's platform. */
export class MissingPlatform extends Error {
  /** The architectures that it has for the agent's operating system. */
  readonly builtFor: readonly unknown[];

  constructor({ os, architecture }: Platform, entries: readonly IndexEntry[]) {
    super(`the image has no manifest for ${os}/${architecture}`);
    this.builtFor = entries.flatMap(({ platform }) => (platform?.os === os ? [platform.architecture] : []));
  }
}

/** Reads a whole blob. Its size has already been checked. */
export type ReadBlob = (descriptor: Descriptor) => Promise<Uint8Array>;

const INDEX_TYPES = new Set([
  "application/vnd.oci.image.index.v1+json",
  "application/vnd.docker.distribution.manifest.list.v2+json",
]);
const IMAGE_CONFIG_TYPE = /^application\/vnd\.(?:oci\.image\.config|docker\.container\.image)\./;
const DIGEST = /^sha256:[0-9a-f]{64}$/;

/** Resolves an image's target to the manifest and config for the platform. Rejects if the image is invalid. */
export async function readImage(
  target: Descriptor,
  platform: Platform,
  readBlob: ReadBlob,
): Promise<ImageContent> {
  const indexes: Descriptor[] = [];
  const manifest = await findManifest(target, platform, readBlob, indexes);
  const document = await readJson(manifest, readBlob);
  const config = descriptor(document.config);
  const layers = list(document.layers).map(descriptor);
  const { config: settings, rootfs, os, architecture } = await readJson(config, readBlob);
  if (typeof os === "string" && os !== "" && os !== platform.os) {
    throw new Error(`the image is for ${os}, but this agent runs ${platform.os}`);
  }
  const diffIds = list(record(rootfs).diff_ids).map(digest);
  if (diffIds.length !== layers.length || layers.length === 0 || layers.length > MAX_LAYERS) {
    throw new Error(`the manifest has ${layers.length} layers, but the image config has ${diffIds.length}`);
  }
  const isForeign = typeof architecture === "string" && !["", platform.architecture].includes(architecture);
  const mismatch = `the image is built for ${architecture}, but this agent runs on ${platform.architecture}`;
  const warning = isForeign ? { warning: mismatch, builtFor: architecture } : {};
  return { indexes, manifest, config, layers, diffIds, settings: { ...readSettings(settings), ...warning } };
}

/** Computes OCI chain IDs, which containerd uses as snapshot names. */
export function chainIds(diffIds: readonly string[]): readonly string[] {
  const chain: string[] = [];
  for (const diffId of diffIds) {
    const below = chain.at(-1);
    const hash = below === undefined ? undefined : createHash("sha256").update(`${below} ${diffId}`);
    chain.push(hash === undefined ? diffId : `sha256:${hash.digest("hex")}`);
  }
  return chain;
}

/** The descriptors of an index. */
export function indexEntries(document: Record<string, unknown>): readonly IndexEntry[] {
  return list(document.manifests).map((item) => {
    const { platform, annotations = {}, artifactType } = record(item);
    return {
      ...descriptor(item),
      platform: platform === undefined ? undefined : record(platform),
      annotations: record(annotations ?? {}),
      artifactType,
    };
  });
}

/** Provenance, an SBOM or a signature. Docker 29 saves them beside the images, without a platform. */
export function isAttestation({ annotations, artifactType, platform }: IndexEntry): boolean {
  return (
    "io.containerd.manifest.subject" in annotations ||
    annotations["vnd.docker.reference.type"] === "attestation-manifest" ||
    (platform === undefined && artifactType !== undefined && !IMAGE_CONFIG_TYPE.test(String(artifactType))) ||
    platform?.os === "unknown"
  );
}

interface IndexEntry extends Descriptor {
  readonly platform: Record<string, unknown> | undefined;
  readonly annotations: Record<string, unknown>;
  readonly artifactType: unknown;
}

async function findManifest(
  target: Descriptor,
  platform: Platform,
  readBlob: ReadBlob,
  indexes: Descriptor[],
): Promise<Descriptor> {
  if (!INDEX_TYPES.has(target.mediaType)) return target;
  if (indexes.length >= MAX_INDEX_DEPTH) throw new Error("image indexes are nested too deeply");
  indexes.push(target);
  const chosen = selectPlatformEntry(indexEntries(await readJson(target, readBlob)), platform);
  return await findManifest(chosen, platform, readBlob, indexes);
}

/** Selects the entry for the platform, or else an entry without a platform. */
export function selectPlatformEntry(entries: readonly IndexEntry[], platform: Platform): Descriptor {
  const matches = (entry: IndexEntry) =>
    entry.platform?.os === platform.os && entry.platform.architecture === platform.architecture;
  const found =
    entries.find(matches) ?? entries.find((entry) => entry.platform === undefined && !isAttestation(entry));
  if (found === undefined) throw new MissingPlatform(platform, entries);
  return { mediaType: found.mediaType, digest: found.digest, size: found.size };
}

function readSettings(value: unknown): ImageSettings {
  const settings = value === undefined || value === null ? {} : record(value);
  const strings = (field: unknown) => (field === undefined || field === null ? [] : list(field).map(String));
  const text = (field: unknown) => (typeof field === "string" ? field : "");
  return {
    env: strings(settings.Env),
    user: text(settings.User),
    entrypoint: strings(settings.Entrypoint),
    command: strings(settings.Cmd),
    workingDir: text(settings.WorkingDir),
    stopSignal: text(settings.StopSignal),
    volumes: Object.keys(record(settings.Volumes ?? {})),
    healthCheck: parseHealthCheck(settings.Healthcheck, strings(settings.Shell)),
  };
}

async function readJson(blob: Descriptor, readBlob: ReadBlob): Promise<Record<string, unknown>> {
  if (blob.size > MAX_IMAGE_DOCUMENT_BYTES)
    throw new Error(`${blob.digest} is too large (${blob.size} bytes)`);
  return parseDocument(await readBlob(blob));
}

export function parseDocument(bytes: Uint8Array): Record<string, unknown> {
  return record(JSON.parse(Buffer.from(bytes).toString("utf8")));
}

function descriptor(value: unknown): Descriptor {
  const { mediaType, digest: hash, size } = record(value);
  if (typeof mediaType !== "string" || typeof size !== "number" || !Number.isSafeInteger(size) || size < 0) {
    throw new Error("a descriptor of the image is incomplete");
  }
  return { mediaType, digest: digest(hash), size };
}

function digest(value: unknown): string {
  if (typeof value !== "string" || !DIGEST.test(value))
    throw new Error(`"${String(value)}" is not a sha256 digest`);
  return value;
}

function record(value: unknown): Record<string, unknown> {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new Error("expected a JSON object");
  return value as Record<string, unknown>;
}

function list(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new Error("expected a JSON array");
  return value;
}
