// The reader of tar archives loses no entry silently.
import { execSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { createGunzip, gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { tarEntries } from "../../../src/contract/images/tar-reader.ts";
import { tarOf } from "../../support/archives.ts";

const LONG = "0123456789".repeat(200);
const ARCHIVE = tarOf([
  { path: "skipped", content: LONG },
  { path: "empty" },
  { path: "read", content: LONG },
]);

async function read(archive: AsyncIterable<Uint8Array>): Promise<string[][]> {
  const found = [];
  for await (const { path, type, content } of tarEntries(archive))
    found.push([path, type, path === "skipped" ? "" : await text(content)]);
  return found;
}

test.each([1, 511, 513, 100_000])(
  "reads chunks of %d bytes, and skips content that is not read",
  async (size) => {
    const count = Math.ceil(ARCHIVE.length / size);
    const chunks = Array.from({ length: count }, (_, i) => ARCHIVE.subarray(i * size, (i + 1) * size));
    expect(await read(Readable.from(chunks))).toEqual([
      ["skipped", "File", ""],
      ["empty", "File", ""],
      ["read", "File", LONG],
    ]);
  },
);

test.each([1_000, 4_000])("fails if the archive ends after %d bytes, within a file", async (size) => {
  await expect(read(Readable.from([ARCHIVE.subarray(0, size)]))).rejects.toThrow("Truncated");
});

test("refuses an entry of an unknown type", async () => {
  const archive = tarOf([{ path: "a" }, { path: "rest", type: "ContinuationFile", content: "x" }]);
  await expect(read(Readable.from([archive]))).rejects.toThrow('"rest" cannot be extracted');
});

test("reads to the end, where gzip has its checksum", async () => {
  const compressed = gzipSync(Buffer.concat([ARCHIVE, Buffer.alloc(1_000_000)]));
  compressed.writeUInt32LE(0, compressed.length - 8);
  await expect(read(createGunzip().end(compressed))).rejects.toThrow("incorrect data check");
});

test.each(["gnu", "posix"])(
  "a sparse file in the format %s is not mistaken for a plain one",
  async (format) => {
    const cwd = mkdtempSync(join(tmpdir(), "tepui-sparse-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const archive = execSync(`truncate -s 1M f; echo end >> f; tar -c --sparse --format ${format} f`, {
      cwd,
    });
    expect((await read(Readable.from([archive])))[0]?.[1]).toBe("SparseFile");
  },
);
