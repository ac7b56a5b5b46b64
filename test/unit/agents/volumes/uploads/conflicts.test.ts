// An upload never overwrites what a task has written.
import { expect, test } from "vitest";
import { copyWith, type Files, type Options } from "./copy.ts";

const BASE = { a: "one", d: null, "d/b": "two" };
type Row = [string, Record<string, string | null | undefined>, Files, Options];

test.each<[...Row, string]>([
  ["a file that a task added", { n: "task" }, { n: "mine" }, {}, "n"],
  ["a file in a directory that a task added", { "x/n": "task" }, { x: null, "x/n": "mine" }, {}, "x/n"],
  ["a file that a task changed", { a: "uno" }, { a: "new" }, {}, "a"],
  ["the removal of a file that a task changed", { a: "uno" }, {}, { removed: ["files/a"] }, "a"],
  ["a directory in place of a task's file", { n: "task" }, { n: null, "n/m": "mine" }, {}, "n"],
  [
    "a file in place of a directory that a task filled",
    { "d/n": "task" },
    { d: "mine" },
    { overwrites: true },
    "d",
  ],
  ["files below a task's file", { d: "task" }, { "d/b": "new", "d/c": "new" }, { overwrites: true }, "d"],
  [
    "anything after a task's addition to a guarded path",
    { "d/n": "task" },
    { a: "new" },
    { guarded: ["files/d"] },
    "d/n",
  ],
  [
    "a guarded path before any other",
    { "d/b": "task", a: "uno" },
    { a: "new" },
    { guarded: ["files/d"] },
    "d/b",
  ],
  [
    "a seed beside a task's file",
    { "x/n": "task" },
    { "x/m": "mine" },
    { mode: "seed", path: "files/x" },
    "x/n",
  ],
])("refuses %s, and changes nothing", async (_, byTask, files, options, conflict) => {
  const copy = await copyWith(BASE);
  copy.write(byTask);
  const before = [copy.contents(), await copy.record()];
  expect(await copy.upload(files, options)).toEqual({ conflicts: [`files/${conflict}`], hasFiles: false });
  expect([copy.contents(), await copy.record()]).toEqual(before);
});

test.each<[...Row, Files]>([
  [
    "other files",
    { n: "task" },
    { a: "new" },
    { guarded: ["files/d"] },
    { a: "new", "d/b": "two", n: "task" },
  ],
  ["the same content", { "d/b": "new" }, { "d/b": "new" }, {}, { a: "one", "d/b": "new" }],
  ["a file that overwrites", { a: "uno" }, { a: "new" }, { overwrites: true }, { a: "new", "d/b": "two" }],
  [
    "a file whose directory a task removed",
    { d: undefined },
    { "d/b": "new" },
    {},
    { a: "one", "d/b": "new" },
  ],
  ["a file in place of an untouched directory", { a: "uno" }, { d: "new" }, {}, { a: "uno", d: "new" }],
  [
    "a directory that overwrites",
    { d: "task" },
    { d: null, "d/b": "new" },
    { overwrites: true },
    { a: "one", "d/b": "new" },
  ],
  ["a removal below a task's file", { d: "task" }, {}, { removed: ["files/d/b"] }, { a: "one", d: "task" }],
  [
    "the removal of a directory",
    { "d/n": "task" },
    {},
    { removed: ["files/d", "files/d/b"] },
    { a: "one", "d/n": "task" },
  ],
])("accepts %s beside a task's changes", async (_, byTask, files, options, expected) => {
  const copy = await copyWith(BASE);
  copy.write(byTask);
  expect(await copy.upload(files, options)).toEqual({ conflicts: [], hasFiles: true });
  expect(copy.contents()).toEqual(expected);
});

test("notices a file that a task adds while the upload arrives", async () => {
  const copy = await copyWith(BASE);
  const { conflicts } = await copy.upload({ n: "mine" }, { meanwhile: () => copy.write({ n: "task" }) });
  expect([conflicts, copy.contents().n]).toEqual([["files/n"], "task"]);
});
