// A segment in an unsupported format version is reported as such and is never treated as corruption.
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { crc32c } from "../../../src/log/crc32c.ts";
import { openLog } from "../../../src/log/index.ts";
import { SECTOR_BYTES } from "../../../src/log/wal/format.ts";

it.each([
  [1, "development build"],
  [3, "newer version"],
])("rejects a segment of version %i and leaves it unchanged", async (version, advice) => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-version-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await cp(join(import.meta.dirname, "../../histories/v3"), dir, { recursive: true });
  const name = (await readdir(join(dir, "log"))).find((file) => file.endsWith(".log")) as string;
  const path = join(dir, "log", name);
  const bytes = await readFile(path);
  bytes.writeUInt32LE(version, 8);
  bytes.writeUInt32LE(crc32c(bytes, 0, SECTOR_BYTES - 4), SECTOR_BYTES - 4);
  await writeFile(path, bytes);
  await expect(openLog({ disk: createNodeDisk(dir), directory: "log" })).rejects.toMatchObject({
    name: "UnsupportedLogFormatError",
    message: expect.stringContaining(advice),
  });
  expect(bytes.equals(await readFile(path))).toBe(true);
});
