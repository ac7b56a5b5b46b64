// What counts as a task's change to a copy.

import { lutimesSync, symlinkSync, utimesSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { PLACEHOLDER_SECONDS } from "../../../../../src/agents/volumes/contents/placeholders.ts";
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

test("trusts a file without reading it only if its type, size and time are as recorded", async () => {
  const copy = await copyWith({ trusted: "1", grown: "1", older: "1", link: "1" });
  copy.write({ trusted: "2", grown: "22", older: "2", link: undefined });
  symlinkSync("x", copy.at("link"));
  for (const name of ["trusted", "grown", "link"]) lutimesSync(copy.at(name), 0, UPLOADED_AT_SECONDS);
  utimesSync(copy.at("older"), 0, UPLOADED_AT_SECONDS - 1);
  expect(await changes(copy)).toBe("grown link older");
});

test("records the new time of an unchanged file only once no write can get the same time", async () => {
  const copy = await copyWith({ settled: "1", recent: "1", link: "-> recent" });
  const now = vi.spyOn(Date, "now").mockReturnValue(5_000_000);
  onTestFinished(() => now.mockRestore());
  for (const [name, seconds] of Object.entries({ settled: 4_997, recent: 4_998, link: 1 }))
    lutimesSync(copy.at(name), 0, seconds);
  await copy.upload({});
  const times = [...(await copy.record()).paths.values()].map(({ mtimeMs }) => mtimeMs);
  expect(times).toEqual([4_997_000, UPLOADED_AT_SECONDS * 1_000, undefined]);
  expect(await changes(copy)).toBe("");
});

test("an unused mount point is no change", async () => {
  const copy = await copyWith({ a: "1" });
  copy.write({ dir: null, file: "", used: "data" });
  for (const name of ["dir", "file", "used"]) utimesSync(copy.at(name), 0, PLACEHOLDER_SECONDS);
  expect(await changes(copy)).toBe("+used");
});
