// The size limit of uploaded archives, which is IMAGE_ARCHIVE_BYTES_MAX in production.
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { withUpload } from "../../../../src/agents/images/upload.ts";

const LIMIT = 100_000;

test.each([
  ["plain", (bytes: Buffer) => bytes],
  ["compressed", (bytes: Buffer) => gzipSync(bytes)],
])("a %s archive is limited by its decompressed size, and no file remains", async (_, encode) => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-upload-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const upload = (size: number) => {
    const bytes = encode(Buffer.alloc(size));
    return withUpload(directory, Readable.from([bytes.subarray(0, 1), bytes.subarray(1)]), stat, {
      bytesMax: LIMIT,
    });
  };
  expect(await upload(LIMIT)).toMatchObject({ size: LIMIT });
  await expect(upload(LIMIT + 1)).rejects.toMatchObject({ status: 413 });
  expect(await readdir(directory)).toEqual([]);
});
