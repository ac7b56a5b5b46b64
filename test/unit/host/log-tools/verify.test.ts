// `tepui log verify` finds corruption and reports its location.
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { readOptions } from "../../../../src/host/log-tools/log-dir.ts";
import { verifyLog } from "../../../../src/host/log-tools/verify.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { asIndex, asMillis, asTerm, asWallMillis } from "../../../../src/kernel/ids.ts";
import { openLog, openSnapshot } from "../../../../src/log/index.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import type { Event } from "../../../../src/state/events.ts";
import { OLDEST_FORMAT_WRITTEN } from "../../../../src/state/format.ts";

let dir = "";

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-verify-"));
  await cp(join(import.meta.dirname, "../../../histories/v3"), dir, { recursive: true });
});

afterEach(() => rm(dir, { recursive: true }));

async function flip(name: RegExp, at: number): Promise<string> {
  const names = await readdir(join(dir, "log"), { recursive: true });
  const path = join("log", names.find((each) => name.test(each)) as string);
  const bytes = await readFile(join(dir, path));
  bytes[at] = (bytes[at] as number) ^ 4;
  await writeFile(join(dir, path), bytes);
  return path;
}

async function problemLocations(): Promise<readonly string[]> {
  return (await verifyLog(dir)).problems.map(({ place }) => place);
}

it("finds nothing in an intact log", async () => {
  expect(await problemLocations()).toEqual([]);
});

it.each([
  ["a segment", /^[0-9a-f-]+\.log$/, 30_000],
  ["an archived segment", /^archive.*\.log\.gz$/, 3_000],
  ["a snapshot", /\.snap$/, 5_000],
  ["the hard state", /^hard-state$/, 4_100],
])("finds a flipped bit in %s", async (_, name, at) => {
  const path = await flip(name, at);
  const [first] = await problemLocations();
  expect(first).toContain(path);
});

it("finds a truncated segment", async () => {
  const names = await readdir(join(dir, "log", "archive"));
  const later = (await readdir(join(dir, "log"))).find((name) => name.endsWith(".log")) as string;
  expect(names.length).toBe(1);
  const bytes = await readFile(join(dir, "log", later));
  // The header's chain value is the previous segment's final checksum.
  bytes[40] = (bytes[40] as number) ^ 1;
  await writeFile(join(dir, "log", later), bytes);
  expect(await problemLocations()).toEqual([expect.stringContaining(later)]);
});

async function append(event: Event): Promise<void> {
  const { log, hardState } = await openLog({ disk: createNodeDisk(dir), directory: "log" });
  const index = asIndex(log.lastIndex + 1);
  const time = asMillis(4_000_000_000);
  const payload = encodeEntry({ time, wall: asWallMillis(time), events: [event] }, OLDEST_FORMAT_WRITTEN);
  await log.append({ entries: [{ index, term: asTerm(hardState.term), payload }] });
  await log.close();
}

it("finds a recorded digest that does not match the state", async () => {
  await append({ kind: "DigestRecorded", index: asIndex(200), digest: "00".repeat(32) });
  expect(await problemLocations()).toEqual(["entry 200"]);
});

it("finds a snapshot that differs from the replayed state", async () => {
  const { log } = await openLog({ disk: createNodeDisk(dir), directory: "log" });
  const reader = await log.readSnapshot();
  const content = await reader?.read(0, 1_000_000);
  await reader?.close();
  const point = { index: asIndex(220), term: asTerm(3) };
  await log.writeSnapshot(point, [content as Uint8Array]);
  await log.close();
  expect(await problemLocations()).toEqual(["entry 220"]);
});

it("creates no file if a snapshot is deleted between listing and opening", async () => {
  const { disk, ...options } = readOptions(dir);
  const snapshot = (await readdir(join(dir, "log"))).find((name) => name.endsWith(".snap")) as string;
  const list = async (directory: string): Promise<readonly string[]> => {
    const names = await disk.list(directory);
    await rm(join(dir, "log", snapshot), { force: true });
    return names;
  };
  const point = { index: asIndex(151), term: asTerm(1) };
  expect(await openSnapshot({ ...options, disk: { ...disk, list } }, point)).toBeUndefined();
  expect(await readdir(join(dir, "log"))).not.toContain(snapshot);
});
