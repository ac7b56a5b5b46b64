// What counts as a task's change to a copy.

import { lstatSync, lutimesSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { Readable } from "node:stream";
import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { PLACEHOLDER_SECONDS } from "../../../../../src/agents/volumes/contents/placeholders.ts";
import { withRecord } from "../../../../../src/agents/volumes/uploads/apply.ts";
import { withFrames } from "../../../../../src/agents/volumes/uploads/frames.ts";
import { listChanged } from "../../../../../src/agents/volumes/uploads/listing.ts";
import { isSettled, survey } from "../../../../../src/agents/volumes/uploads/survey.ts";
import { UPLOAD_SMALL_FILE_BYTES } from "../../../../../src/contract/uploads/limits.ts";
import { copyWith, UPLOADED_AT_SECONDS } from "./copy.ts";

async function changes(copy: Awaited<ReturnType<typeof copyWith>>, scope = {}): Promise<string> {
  const { modified, added } = await copy.state(scope);
  return [...added.map((path) => `+${path}`), ...modified].sort().join(" ").replaceAll("files/", "");
}

test("lists changed, removed and replaced paths, and only the outermost added ones", async () => {
  const copy = await copyWith({ same: "1", edited: "1", gone: "1", file: "1", dir: null, "deep/er/x": "1" });
  expect(await changes(copy)).toBe("");
  copy.write({ same: "1", edited: "2", gone: undefined, file: null, dir: "", "new/a": "", "deep/y": "" });
  expect(await changes(copy)).toBe("+deep/y +new dir edited file gone");
  expect(await changes(copy, { path: "files/deep" })).toBe("+deep/y");
  expect(await changes(copy, { skipped: ["files/new/a", "files/deep", "files/gone"] })).toBe(
    "dir edited file",
  );
  for (const limit of [1, 3, 5]) expect((await changes(copy, { limit })).split(" ")).toHaveLength(limit);
});

test("compares symlinks by their targets, and large files by all of their content", async () => {
  const large = "x".repeat(UPLOAD_SMALL_FILE_BYTES);
  const copy = await copyWith({ same: `${large}1`, edited: `${large}1`, link: "-> same", moved: "-> same" });
  copy.write({ same: `${large}1`, edited: `${large}2`, moved: undefined });
  symlinkSync("edited", copy.at("moved"));
  expect(await changes(copy)).toBe("edited moved");
});

test("reads a file that was written, even if its size and modification time are as recorded", async () => {
  const copy = await copyWith({ rebuilt: "1", grown: "1", older: "1", link: "1" });
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 10_000);
  await copy.upload({}).finally(() => now.mockRestore());
  // As the agent assumes, the kernel's clock has ticked since.
  await setTimeout(20);
  copy.write({ grown: "22", older: "2", link: undefined });
  writeFileSync(copy.at("rebuilt"), "2");
  symlinkSync("x", copy.at("link"));
  for (const name of ["rebuilt", "grown", "link"]) lutimesSync(copy.at(name), 0, UPLOADED_AT_SECONDS);
  utimesSync(copy.at("older"), 0, UPLOADED_AT_SECONDS - 1);
  expect(await changes(copy)).toBe("grown link older rebuilt");
});

test("does not read a file whose status change time is as recorded", async () => {
  const copy = await copyWith({ file: "1" });
  // Only a read could find the other content.
  copy.write({ file: "2" });
  const { ctimeMs } = lstatSync(copy.at("file"));
  const modifiedIfRecorded = (ctimeMs: number) =>
    withRecord(copy.volume, async (cursor, record) => {
      record.paths.set("files/file", { digest: "", ...record.paths.get("files/file"), ctimeMs });
      return (await survey(cursor, record, { path: "files", skipped: [] })).modified;
    });
  expect(await modifiedIfRecorded(ctimeMs)).toEqual([]);
  expect(await modifiedIfRecorded(ctimeMs - 1)).toEqual(["files/file"]);
});

test("records the status change time of a file only once no write can get the same time", async () => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now());
  onTestFinished(() => now.mockRestore());
  const copy = await copyWith({ file: "1" });
  const { ctimeMs } = lstatSync(copy.at("file"));
  const recorded = async () => (await copy.record()).paths.get("files/file")?.ctimeMs;
  expect(await recorded()).toBeUndefined();
  for (const [ageMs, expected] of [
    [10, undefined],
    [3_000, ctimeMs],
  ] as const) {
    now.mockReturnValue(ctimeMs + ageMs);
    await copy.upload({});
    expect(await recorded()).toBe(expected);
  }
  expect([isSettled(5_000, 6_000), isSettled(5_000.5, 6_000)]).toEqual([false, true]);
});

test("an upload sets no time through a link, and none on a file that a task has written", async () => {
  const copy = await copyWith({ same: "1", edited: "1", d: null, "d/same": "1", link: "-> edited" });
  copy.write({ edited: "2", d: undefined, "other/same": "1" });
  symlinkSync("other", copy.at("d"));
  await copy.upload(
    {},
    { times: ["same", "edited", "d/same", "link"].map((name) => [`files/${name}`, 7_000]) },
  );
  const isSet = (name: string) => lstatSync(copy.at(name)).mtimeMs === 7_000;
  expect(["same", "edited", "other/same", "link"].filter(isSet)).toEqual(["same", "link"]);
});

test("an unused mount point is no change", async () => {
  const copy = await copyWith({ a: "1" });
  copy.write({ dir: null, file: "", used: "data" });
  for (const name of ["dir", "file", "used"]) utimesSync(copy.at(name), 0, PLACEHOLDER_SECONDS);
  expect(await changes(copy)).toBe("+used");
});

test("the listing leaves out skipped paths, and names a link whose target is not UTF-8 once", async () => {
  const copy = await copyWith({ "new/cache/b": "1" });
  copy.write({ "new/a": "", "new/cache/b": "" });
  symlinkSync(Buffer.from([0xff]), copy.at("new/link"));
  const { listed = [] } = await copy.state({ isListed: true, skipped: ["files/new/cache"] });
  const paths = listed.map(([path]) => path).filter((path) => path.startsWith("files/new/"));
  expect(paths.sort()).toEqual(["files/new/a", "files/new/link"]);
});

test.each([
  [
    "removed files, at which the survey has ended",
    { a: undefined, b: undefined, c: undefined, d: undefined },
  ],
  ["files in one added directory", { "new/a": "", "new/b": "", "new/c": "", "new/d": "" }],
])("there is no listing of too many %s", async (_, files) => {
  const copy = await copyWith({ a: "", b: "", c: "", d: "" });
  copy.write(files);
  const list = (limit: number) =>
    withRecord(copy.volume, async (cursor, record) => {
      const scope = { path: "files", skipped: [], limit };
      return await listChanged(cursor, record, scope, await survey(cursor, record, scope), limit);
    });
  expect(await list(3)).toBeUndefined();
  expect(await list(10)).toBeDefined();
});

test("an upload with more content than entries is refused", async () => {
  const manifest = Buffer.from(JSON.stringify({ entries: [], removed: [], guarded: [], skipped: [] }));
  const header = (length: number) => Buffer.from([0, 0, 0, length]);
  const read = (...rest: Buffer[]) =>
    withFrames(
      Readable.from([header(manifest.length), manifest, ...rest]),
      { path: "files", mode: "mirror" },
      (upload) => upload.read(async () => undefined),
    );
  await read(header(0));
  for (const rest of [[header(1)], [header(0), Buffer.from("x")]])
    await expect(read(...rest)).rejects.toThrow("more content than entries");
});
