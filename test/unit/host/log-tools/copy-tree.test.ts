// A log directory is copied completely, with or without hard link support.
import { type link, mkdir, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { copyTree } from "../../../../src/host/log-tools/copy-tree.ts";

let dir = "";

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-copy-"));
  await mkdir(join(dir, "log/archive"), { recursive: true });
  for (const name of ["1.log", "1.snap", "archive/2.zst"]) await writeFile(join(dir, "log", name), name);
});

afterEach(() => rm(dir, { recursive: true }));

async function inodes(name: string): Promise<readonly number[]> {
  return Promise.all(["log", "copy"].map(async (root) => (await stat(join(dir, root, name))).ino));
}

it("links immutable files and copies mutable ones", async () => {
  await copyTree(join(dir, "log"), join(dir, "copy"));
  for (const name of ["1.snap", "archive/2.zst"]) {
    const [from, to] = await inodes(name);
    expect(to).toBe(from);
  }
  const [from, to] = await inodes("1.log");
  expect(to).not.toBe(from);
});

it("copies files across devices or if hard links are unsupported", async () => {
  for (const code of ["EXDEV", "EPERM", "EMLINK"]) {
    const failingLink: typeof link = () => Promise.reject(Object.assign(new Error(code), { code }));
    const to = join(dir, `copy-${code}`);
    await copyTree(join(dir, "log"), to, failingLink);
    for (const name of ["1.log", "1.snap", "archive/2.zst"]) {
      expect(await readFile(join(to, name), "utf8")).toBe(name);
    }
  }
});

it("fails on any other link error", async () => {
  const failingLink: typeof link = () => Promise.reject(Object.assign(new Error("full"), { code: "ENOSPC" }));
  await expect(copyTree(join(dir, "log"), join(dir, "copy"), failingLink)).rejects.toThrow("full");
});
