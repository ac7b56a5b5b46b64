// Receives the body of an image request: a line of JSON, and then an archive, which is written to a temporary file.
// The formats need random access, since their index may come last.
import { randomUUID } from "node:crypto";
import { createWriteStream } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { IMAGE_ARCHIVE_BYTES_MAX, IMAGE_CONFIG_BYTES_MAX } from "../../contract/images/limits.ts";
import { measureDisk } from "../../contract/metrics/disk-space.ts";
import { isMessageObject } from "../../kernel/is-object.ts";
import { parseJson } from "../../kernel/text/json.ts";
import type { MakeRoom } from "../ports.ts";
import { decompress, prepend } from "./compression.ts";
import { ImageRefusal } from "./local-images.ts";

const OPTIONS_BYTES_MAX = 2 * IMAGE_CONFIG_BYTES_MAX;
/** The agent stores an archive three times: as the file, as blobs and unpacked. */
const COPIES_ON_DISK = 3;
const IMAGE_LIMIT = { what: "An image archive", name: "IMAGE_ARCHIVE_BYTES_MAX" };
const NO_SPACE_REMEDY = "Free space with tepui image prune or tepui volume rm";

export async function readOptions(body: AsyncIterable<Uint8Array>): Promise<{
  readonly options: Readonly<Record<string, unknown>>;
  readonly rest: AsyncIterable<Uint8Array>;
}> {
  const chunks = body[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (!head.includes("\n") && head.length <= OPTIONS_BYTES_MAX) {
    const next = await chunks.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  const end = head.indexOf("\n");
  const options = end < 0 ? undefined : parseJson(head.toString("utf8", 0, end));
  if (!isMessageObject(options))
    throw new ImageRefusal(
      400,
      `The body must start with a line of JSON of at most ${OPTIONS_BYTES_MAX} bytes`,
    );
  return { options, rest: prepend(head.subarray(end + 1), chunks) };
}

interface UploadOptions {
  readonly bytesMax?: number;
  readonly limit?: typeof IMAGE_LIMIT;
  readonly makeRoom?: MakeRoom | undefined;
}

/** Runs `use` on a file that has the decompressed archive, and removes the file. */
export async function withUpload<Result>(
  directory: string,
  archive: AsyncIterable<Uint8Array>,
  use: (path: string) => Promise<Result>,
  { bytesMax = IMAGE_ARCHIVE_BYTES_MAX, limit = IMAGE_LIMIT, makeRoom }: UploadOptions = {},
): Promise<Result> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const measure = async (writtenBytes: number) =>
    Math.floor(((await measureDisk(directory)).freeBytes + writtenBytes) / COPIES_ON_DISK);
  let spaceBytes = await measure(0);
  const path = join(directory, randomUUID());
  async function* limited(): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of decompress(archive)) {
      bytes += chunk.length;
      if (bytes > bytesMax)
        throw new ImageRefusal(413, `${limit.what} is limited to ${bytesMax} bytes (${limit.name})`);
      if (bytes > spaceBytes) {
        await makeRoom?.(bytes * COPIES_ON_DISK);
        spaceBytes = await measure(file.bytesWritten);
      }
      if (bytes > spaceBytes)
        throw new ImageRefusal(
          413,
          `The agent has disk space for an archive of at most ${spaceBytes} bytes. ${NO_SPACE_REMEDY}`,
        );
      yield chunk;
    }
  }
  const file = createWriteStream(path, { mode: 0o600 });
  const closed = new Promise<void>((resolve) => file.once("close", resolve));
  try {
    await pipeline(limited, file);
    return await use(path);
  } finally {
    await closed;
    await rm(path, { force: true });
  }
}
