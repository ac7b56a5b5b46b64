// Runs Debian's docker-registry on localhost and pushes test images to it.

import { type ChildProcess, spawn } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { cp, mkdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { arch } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { openArchive } from "../../src/agents/runtimes/containerd/images/oci-archive.ts";
import { cached } from "./cache.ts";

/** The credential that every test registry accepts. */
export const LOGIN = { user: "tester", password: "secret" };
/** bcrypt, the only form that docker-registry reads. */
export const HTPASSWD = "tester:$2y$05$gh8YuwMv3qBIAViVEUzzOelMPdmg.zU2yGEFseK2EzeNkkjbutpli\n";

const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const INDEX = "application/vnd.oci.image.index.v1+json";

/** The code that determines an image's bytes. */
const IMAGE_CODE = [
  import.meta.filename,
  join(import.meta.dirname, "../../src/host/containers/busybox-image.ts"),
];

export class TestRegistry {
  /** `127.0.0.1:port` */
  readonly address: string;
  readonly #child: ChildProcess;
  #accessLog = "";

  constructor(address: string, child: ChildProcess) {
    this.address = address;
    this.#child = child;
    child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.#accessLog += text;
    });
  }

  /** The methods of the requests that agents have sent so far. */
  async requests(): Promise<readonly string[]> {
    const marker = randomUUID();
    await (await fetch(`http://${this.address}/?${marker}`)).text();
    while (!this.#accessLog.includes(marker)) await once(this.#child.stdout as Readable, "data");
    return [...this.#accessLog.matchAll(/"([A-Z]+) \/v2\/.*"tepui"$/gm)].map(([, method = ""]) => method);
  }

  /**
   * Pushes an OCI archive as a multi-platform image: for this architecture and for a fictitious one.
   * Each manifest also gets the tag `TAG-ARCHITECTURE`.
   * @param environment `NAME=value` entries of the image config
   * @returns the digest of the tag
   */
  async push(
    archive: string,
    name: string,
    tag: string,
    environment: readonly string[] = [],
    architectures: readonly string[] = ["other", GO_ARCH],
  ): Promise<string> {
    const { content, read, close } = await openArchive(archive, { os: "linux", architecture: GO_ARCH });
    const readBlob = async (blob: {
      readonly digest: string;
      readonly size: number;
      readonly mediaType: string;
    }) => Buffer.from(await read(blob, 0, blob.size));
    const [inArchive] = content.layers;
    if (inArchive === undefined) throw new Error("the archive has no layer");
    const packed = gzipSync(await readBlob(inArchive));
    const digest = await this.#putBlob(name, packed);
    const layer = { mediaType: `${inArchive.mediaType}+gzip`, digest, size: packed.length };
    const { config, ...others } = JSON.parse((await readBlob(content.config)).toString());
    const manifests = [];
    for (const architecture of architectures) {
      const Env = [...config.Env, ...environment, `ARCHITECTURE=${architecture}`];
      const bytes = json({ ...others, architecture, config: { ...config, Env } });
      const configDescriptor = {
        ...content.config,
        digest: await this.#putBlob(name, bytes),
        size: bytes.length,
      };
      const manifest = json({
        schemaVersion: 2,
        mediaType: MANIFEST,
        config: configDescriptor,
        layers: [layer],
      });
      const digest = digestOf(manifest);
      await this.#send("PUT", `${name}/manifests/${tag}-${architecture}`, manifest, MANIFEST);
      const platform = { os: "linux", architecture };
      manifests.push({ mediaType: MANIFEST, digest, size: manifest.length, platform });
    }
    await close();
    const index = json({ schemaVersion: 2, mediaType: INDEX, manifests });
    await this.#send("PUT", `${name}/manifests/${tag}`, index, INDEX);
    return digestOf(index);
  }

  async #putBlob(name: string, bytes: Buffer): Promise<string> {
    const digest = digestOf(bytes);
    const upload = await this.#send("POST", `${name}/blobs/uploads/`, null);
    const uploadUrl = new URL(upload.headers.get("location") ?? "");
    uploadUrl.searchParams.set("digest", digest);
    await this.#send("PUT", uploadUrl.href, bytes, "application/octet-stream");
    return digest;
  }

  async #send(method: string, path: string, body: Buffer | null, type?: string): Promise<Response> {
    const authorization = `Basic ${Buffer.from(`${LOGIN.user}:${LOGIN.password}`).toString("base64")}`;
    const headers = { authorization, ...(type === undefined ? {} : { "content-type": type }) };
    const response = await fetch(new URL(path, `http://${this.address}/v2/`), {
      method,
      headers,
      body: body === null ? null : new Uint8Array(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return response;
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill("SIGKILL");
    await once(this.#child, "exit");
  }
}

export const GO_ARCH = arch() === "x64" ? "amd64" : arch();

interface RegistryOptions {
  /** The `http` section of the configuration. */
  readonly http?: object;
  /** Command prefix, for example to enter a network namespace. */
  readonly inside?: readonly string[];
}

/** Registries that are started in the same directory serve the same images. */
export async function startRegistry(
  dir: string,
  { http, inside = [] }: RegistryOptions = {},
): Promise<TestRegistry> {
  await mkdir(dir, { recursive: true });
  await writeFile(join(dir, "htpasswd"), HTPASSWD);
  const config = {
    version: 0.1,
    storage: { filesystem: { rootdirectory: join(dir, "data") } },
    http: http ?? { addr: "127.0.0.1:0" },
    auth: { htpasswd: { realm: "test", path: join(dir, "htpasswd") } },
  };
  // JSON is valid YAML.
  await writeFile(join(dir, "config.yml"), JSON.stringify(config));
  const [program = "", ...args] = [...inside, "docker-registry", "serve", join(dir, "config.yml")];
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stderr })) {
    lines.push(line);
    const address = /listening on ([\d.]+:\d+)/.exec(line)?.[1];
    if (address === undefined) continue;
    child.stderr.resume();
    return new TestRegistry(address, child);
  }
  throw new Error(`docker-registry did not start: ${lines.join("\n")}`);
}

export interface ImageSource {
  readonly name: string;
  readonly tag: string;
  /** Everything that `build` depends on, apart from this machine's packages. */
  readonly inputs: readonly unknown[];
  /** Writes an OCI archive. */
  build(archive: string): Promise<void>;
}

/** Adds an image to the storage of the registries in `dir`. It is built again only after a change. */
export async function storeImage(dir: string, { name, tag, inputs, build }: ImageSource): Promise<void> {
  const packagesChangedAt = (await stat("/var/lib/dpkg/status").catch(() => undefined))?.mtimeMs;
  const code = await Promise.all(IMAGE_CODE.map((file) => readFile(file, "utf8")));
  const stored = await cached("image", [name, tag, inputs, packagesChangedAt, code], async (to) => {
    const archive = join(to, "image.tar");
    await build(archive);
    const registry = await startRegistry(to);
    await registry.push(archive, name, tag).finally(() => registry.stop());
    await rm(archive);
  });
  await cp(join(stored, "data"), join(dir, "data"), { recursive: true });
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}

function digestOf(bytes: Buffer): string {
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}
