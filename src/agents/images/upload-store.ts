// The directories that were uploaded for tasks' sandboxes, as one tar archive each. They travel between agents as cluster
// images do, but need no container runtime.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { isDigest } from "../../contract/images/frames.ts";
import { UPLOAD_ARCHIVE_BYTES_MAX } from "../../contract/uploads/limits.ts";
import { moveIntoPlace } from "../../files/replace.ts";
import type { NewImage } from "../../kernel/images/stored-image.ts";
import type { MakeRoom } from "../ports.ts";
import { withUpload } from "./upload.ts";

const LIMIT = { what: "An uploaded directory", name: "UPLOAD_ARCHIVE_BYTES_MAX" };

interface StoredUpload {
  readonly digest: string;
  readonly bytes: number;
}

export class UploadStore {
  readonly #directory: string;
  readonly #temporary: string;
  readonly #digests = new Set<string>();

  /** @param temporary a directory on the same file system, which is emptied at the agent's start */
  constructor(directory: string, temporary: string) {
    this.#directory = directory;
    this.#temporary = temporary;
  }

  /** Returns the digests of the stored archives. */
  async recover(): Promise<readonly string[]> {
    const digests = (await readdir(this.#directory).catch(() => [])).filter(isDigest);
    for (const digest of digests) this.#digests.add(digest);
    return digests;
  }

  has(digest: string): boolean {
    return this.#digests.has(digest);
  }

  read(digest: string): Readable {
    return createReadStream(join(this.#directory, digest));
  }

  /** @param admit called before the archive is kept; rejects to discard it */
  add(
    archive: AsyncIterable<Uint8Array>,
    admit: (digest: string) => Promise<void>,
    makeRoom?: MakeRoom,
  ): Promise<StoredUpload> {
    const keep = async (path: string): Promise<StoredUpload> => {
      const [digest, { size }] = await Promise.all([digestOf(path), stat(path)]);
      await admit(digest);
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      await moveIntoPlace(path, join(this.#directory, digest));
      this.#digests.add(digest);
      return { digest, bytes: size };
    };
    return withUpload(this.#temporary, archive, keep, {
      bytesMax: UPLOAD_ARCHIVE_BYTES_MAX,
      limit: LIMIT,
      makeRoom,
    });
  }

  async copy(digest: string, archive: AsyncIterable<Uint8Array>, makeRoom?: MakeRoom): Promise<void> {
    const admit = async (found: string) => {
      if (found !== digest) throw new Error("its copy of the upload is damaged");
    };
    await this.add(archive, admit, makeRoom);
  }

  /** Returns the digests that are not those of uploads. */
  async remove(digests: readonly string[]): Promise<readonly string[]> {
    const others: string[] = [];
    for (const digest of digests) {
      if (this.#digests.delete(digest)) await rm(join(this.#directory, digest), { force: true });
      else others.push(digest);
    }
    return others;
  }
}

/** Users who upload the same files get separate entries in the catalog, which share the archive. */
export function describeUpload({ digest, bytes }: StoredUpload, user: string | undefined): NewImage {
  return {
    id: `sha256:${createHash("sha256")
      .update(`${digest} ${user ?? ""}`)
      .digest("hex")}`,
    digest,
    layerBytes: [bytes],
    config: JSON.stringify({ rootfs: { diff_ids: [digest] } }),
    created: "",
    labels: [],
    tags: [],
    isPrivate: true,
    upload: user === undefined ? {} : { user },
  };
}

/** The prefix keeps an upload from having the digest of an image's manifest. */
async function digestOf(path: string): Promise<string> {
  const hash = createHash("sha256").update("upload\n");
  for await (const chunk of createReadStream(path)) hash.update(chunk);
  return `sha256:${hash.digest("hex")}`;
}
