// Exports and imports are atomic.

import { execFile } from "node:child_process";
import { cp, mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, it } from "vitest";
import { EXIT, exitCodeOf, Interrupted } from "../../../../src/host/exit-codes.ts";
import { copyTree } from "../../../../src/host/log-tools/copy-tree.ts";
import { exportLog, importLog } from "../../../../src/host/log-tools/export-import.ts";
import { exportSlice } from "../../../../src/host/log-tools/export-slice.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";

let dir = "";

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-export-"));
  await cp(join(import.meta.dirname, "../../../histories/v3"), join(dir, "data"), { recursive: true });
});

afterEach(() => rm(dir, { recursive: true }));

it("an export can be imported and leaves no temporary files", async () => {
  const exported = await exportLog(join(dir, "data"), join(dir, "out"));
  expect((await readdir(dir)).sort()).toEqual(["data", "out"]);
  expect(await importLog(join(dir, "out"), join(dir, "new"))).toEqual(exported);
});

it("an aborted export leaves no file", async () => {
  for (const writes of [1, 2, 3]) {
    const controller = new AbortController();
    let left = writes;
    const signal = Object.assign(controller.signal, {
      throwIfAborted(): void {
        left -= 1;
        if (left === 0) throw new Interrupted();
      },
    });
    const exporting = exportLog(join(dir, "data"), join(dir, "out"), signal);
    await expect(exporting).rejects.toBeInstanceOf(Interrupted);
    expect(await readdir(dir)).toEqual(["data"]);
  }
  expect(exitCodeOf(new Interrupted())).toBe(EXIT.interrupted);
});

it("a failed export leaves no file, and an existing file is never overwritten", async () => {
  await writeFile(join(dir, "out"), "mine");
  await expect(exportLog(join(dir, "data"), join(dir, "out"))).rejects.toThrow("already exists");
  expect((await readdir(dir)).sort()).toEqual(["data", "out"]);
});

it("an aborted import leaves nothing behind", async () => {
  await exportLog(join(dir, "data"), join(dir, "out"));
  const signal = AbortSignal.abort(new Interrupted());
  await expect(importLog(join(dir, "out"), join(dir, "new"), signal)).rejects.toBeInstanceOf(Interrupted);
  expect(await readdir(join(dir, "new"))).toEqual([]);
});

const modeOf = async (...path: readonly string[]) =>
  ((await stat(join(dir, ...path))).mode & 0o777).toString(8);

it("only the owner has access to exports, slices, imports, copies and new log files", async () => {
  await exportLog(join(dir, "data"), join(dir, "out"));
  await exportSlice(join(dir, "data"), join(dir, "slice"), { first: 1, last: 2, state: null });
  await (await createNodeDisk(dir).open("segment")).close();
  for (const file of ["out", "slice", "segment"]) expect(await modeOf(file), file).toBe("600");
  await importLog(join(dir, "out"), join(dir, "new"));
  await copyTree(join(dir, "data/log"), join(dir, "copy"));
  for (const each of ["new/log", "copy"]) expect(await modeOf(each), each).toBe("700");
  for (const name of await readdir(join(dir, "new/log"), { recursive: true }))
    expect(await modeOf("new/log", name), name).toBe(name === "archive" ? "700" : "600");
});

it("an export that a shell redirects to a file is private too", async () => {
  const tepui = join(import.meta.dirname, "../../../../bin/tepui.mjs");
  const script = 'umask 022; "$0" "$1" log export data - > out';
  await promisify(execFile)("sh", ["-c", script, process.execPath, tepui], { cwd: dir });
  expect(await modeOf("out")).toBe("600");
});
