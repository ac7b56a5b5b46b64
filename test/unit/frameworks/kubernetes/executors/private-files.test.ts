// The replacement of an executor's certificates and keys.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTick } from "node:timers/promises";
import { expect, test } from "vitest";
import { replaceFileSet } from "../../../../../src/frameworks/kubernetes/executors/private-files.ts";
import { temporaryDir } from "./support.ts";

const NAMES = ["a.crt", "a.key", "b.crt", "b.key"];
const filesOf = (revision: number) => Object.fromEntries(NAMES.map((name) => [name, String(revision)]));

test("a set of files changes at once, and the old ones are deleted", async () => {
  const directory = temporaryDir();
  const read = (name: string) => readFileSync(join(directory, name), "utf8");
  await replaceFileSet(directory, filesOf(0));
  const entries = readdirSync(directory).length;
  let isWriting = true;
  const writing = (async () => {
    for (let revision = 1; revision <= 20; revision++) await replaceFileSet(directory, filesOf(revision));
    isWriting = false;
  })();
  for (; isWriting; await nextTick()) {
    // The rename runs in another thread, so it can fall between two reads. No file may lag behind another, though.
    const revisions = [...NAMES, ...NAMES].map(read).map(Number);
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
  }
  await writing;
  expect([NAMES.map(read), readdirSync(directory).length]).toEqual([NAMES.map(() => "20"), entries]);
});
