// Exports and imports are atomic.
import { cp, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { EXIT, exitCodeOf, Interrupted } from "../../../../src/host/exit-codes.ts";
import { exportLog, importLog } from "../../../../src/host/log-tools/export-import.ts";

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
