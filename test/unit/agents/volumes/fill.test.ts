// Filling volumes and opening paths in them, on a real file system. A directory stands in for the image.
import { execFileSync } from "node:child_process";
import { mkdirSync, statSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { VolumeMount } from "../../../../src/agents/runtime.ts";
import { prepareVolumes } from "../../../../src/agents/runtimes/volumes.ts";
import { type OpenOptions, withVolumePath } from "../../../../src/agents/volumes/contents/beneath.ts";
import { fillIfEmpty } from "../../../../src/agents/volumes/contents/fill.ts";

/** Runs before each hard link, which is how a file enters a volume. */
const beforeLink = vi.hoisted(() => vi.fn());
/** Runs before each call that can create a directory. It gets the new path, and the old one of a rename. */
const beforeDirectory = vi.hoisted(() => vi.fn());
vi.mock("node:fs/promises", async (original) => {
  const fs = await original<typeof import("node:fs/promises")>();
  const link: typeof fs.link = async (from, to) => {
    await beforeLink();
    await fs.link(from, to);
  };
  const rename: typeof fs.rename = async (from, to) => {
    await beforeDirectory(`${to}`, `${from}`);
    await fs.rename(from, to);
  };
  const mkdir = async (...args: Parameters<typeof fs.mkdir>) => {
    await beforeDirectory(`${args[0]}`);
    return await fs.mkdir(...args);
  };
  return { ...fs, link, rename, mkdir };
});

const APP = { "a.txt": "a", "b.txt": "b", "static/c.txt": "c" };
let root: string;
let data: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tepui-fill-"));
  data = join(root, "volume/data");
  await Promise.all(["volume", "outside"].map((name) => mkdir(join(root, name))));
  beforeLink.mockReset();
  beforeDirectory.mockReset();
});
afterEach(() => rm(root, { recursive: true }));

async function write(dir: string, files: Record<string, string>): Promise<void> {
  await mkdir(dir, { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(dir, path)), { recursive: true });
    await writeFile(join(dir, path), text);
  }
}

/** @param files the image's directory, if it has one */
function launch(
  files?: Record<string, string>,
  more: Partial<VolumeMount> = {},
  meanwhile?: () => Promise<void>,
) {
  const named = { name: "v", initialized: false, noCopy: false };
  const volume = {
    source: data,
    mounted: false,
    target: "/app",
    readOnly: false,
    owned: false,
    named,
    ...more,
  };
  return prepareVolumes([volume], undefined, {
    pin: () => Promise.resolve("pinned"),
    async copy(_path, destination) {
      if (files !== undefined) await write(destination, files);
      await meanwhile?.();
    },
  });
}

const listing = () =>
  execFileSync("find", [".", "-mindepth", "1"], { cwd: data, encoding: "utf8" })
    .replaceAll("./", "")
    .trim()
    .split("\n")
    .filter(Boolean)
    .sort();
const systemError = (code: string) => Object.assign(new Error(code), { code });
const FILLED = ["a.txt", "b.txt", "static", "static/c.txt"];
const open = (path: string, options: OpenOptions = {}) =>
  withVolumePath(data, path, options, async (found) => found.path);

test("a volume is filled in place whenever it is empty, also for a read-only mount", async () => {
  await launch(undefined);
  const { ino } = await stat(data);
  await launch({});
  await launch(APP, { named: { name: "v", initialized: true, noCopy: true } });
  expect(listing()).toEqual([]);
  await launch(APP, { readOnly: true });
  await launch({ other: "x" });
  expect([listing(), (await stat(data)).ino]).toEqual([FILLED, ino]);
  expect(await readdir(dirname(data))).toEqual(["data"]);
});

test("subpaths and mount points do not keep a volume from being filled, but a task's directory does", async () => {
  await launch(undefined, { subpath: "static" });
  await open("deep/conf/app.ini", { isFile: true });
  const { ino } = await stat(join(data, "static"));
  await launch(APP);
  expect(listing()).toEqual([...FILLED, "deep", "deep/conf", "deep/conf/app.ini"].sort());
  expect((await stat(join(data, "static"))).ino).toBe(ino);

  await rm(data, { recursive: true });
  await mkdir(join(data, "own"), { recursive: true });
  await launch(APP);
  expect(listing()).toEqual(["own"]);
});

test("of two fills at once, one is complete and the other adds nothing", async () => {
  await Promise.all([launch(APP), launch({ other: "x" })]);
  expect(listing()).toEqual(FILLED);
});

test("a task that writes during the copy keeps the volume to itself", async () => {
  await launch(APP, {}, () => write(data, { "a.txt": "task" }));
  expect(listing()).toEqual(["a.txt"]);
});

test("a copy that fails leaves the volume empty", async () => {
  await expect(launch(APP, {}, () => Promise.reject(new Error("disk full")))).rejects.toThrow("disk full");
  expect([listing(), await readdir(dirname(data))]).toEqual([[], ["data"]]);
});

test("the next launch finishes an interrupted fill, and replaces nothing that a task wrote", async () => {
  beforeLink.mockResolvedValueOnce(undefined).mockRejectedValueOnce(new Error("crash"));
  await expect(launch(APP)).rejects.toThrow("crash");
  expect(listing()).not.toContain("b.txt");
  await write(data, { "a.txt": "task", "static/own": "" });
  await launch({ "index.html": "proxy" }, { target: "/www" });
  await launch(APP);
  expect(listing()).toEqual([...FILLED, "static/own"]);
  expect(await readFile(join(data, "a.txt"), "utf8")).toBe("task");
});

test("a fill that another agent finishes first succeeds, and leaves no marker", async () => {
  const fill = { target: "/app", readOnly: false, user: undefined, workDir: join(root, "outside") };
  const copy = (_path: string, destination: string) => write(destination, APP);
  beforeLink.mockImplementationOnce(async () => {
    await withVolumePath(data, "", {}, (_found, handle) => fillIfEmpty(handle, { ...fill, copy }));
    throw new Error("the temporary file is gone");
  });
  await launch(APP);
  expect(listing()).toEqual(FILLED);
});

test("a copy to another file system keeps the directory that another fill has just created", async () => {
  let inode: number | undefined;
  beforeDirectory.mockImplementation((to: string, from?: string) => {
    if (!/^\/proc\/.*\/static$/.test(to)) return;
    if (from?.includes("staging-")) throw systemError("EXDEV");
    mkdirSync(to);
    inode = statSync(to).ino;
  });
  await launch(APP);
  expect([listing(), statSync(join(data, "static")).ino]).toEqual([FILLED, inode]);
});

test.each(["ENOENT", "ESTALE"])("after %s, a fill continues under another launch's marker", async (code) => {
  beforeLink.mockRejectedValueOnce(systemError(code));
  await launch(APP);
  expect(listing()).toEqual(FILLED);
});

test("a fill removes its marker although another launch was still removing an earlier one", async () => {
  beforeDirectory.mockImplementation((to: string) => {
    if (!to.endsWith("-done")) return;
    beforeDirectory.mockReset();
    throw systemError("ENOTEMPTY");
  });
  await launch(APP);
  expect(listing()).toEqual(FILLED);
});

test("a fill that keeps losing its files fails, and stays marked", async () => {
  beforeLink.mockRejectedValue(systemError("ENOENT"));
  await expect(launch(APP)).rejects.toThrow("ENOENT");
  expect(listing()).toEqual([expect.stringContaining(".tepui-fill-")]);
});

test("symlinks that appear during a fill do not lead it out of the volume", async () => {
  beforeLink.mockImplementationOnce(async () => {
    await symlink(join(root, "outside/a"), join(data, "a.txt"));
    await symlink(join(root, "outside"), join(data, "static"));
  });
  await launch(APP);
  expect([listing(), await readdir(join(root, "outside"))]).toEqual([["a.txt", "b.txt", "static"], []]);
});

test("a path follows symlinks only within the volume", async () => {
  await write(data, { "releases/3/file": "" });
  const links = {
    current: "releases/3",
    "releases/up": "..",
    absolute: "/app/releases",
    out: "../../outside",
  };
  for (const [name, target] of Object.entries({
    ...links,
    host: join(root, "outside"),
    near: "/apple",
    loop: "loop",
  }))
    await symlink(target, join(data, name));
  expect(await open("current/new")).toBe("releases/3/new");
  expect(await open("releases/up/current/file")).toBe("releases/3/file");
  expect(await open("absolute/3", { mountedAt: "/app" })).toBe("releases/3");
  for (const path of ["out/x", "host/x", "near"])
    await expect(open(path, { mountedAt: "/app" })).rejects.toThrow("out of the volume");
  await expect(launch(APP, { subpath: "host" })).rejects.toThrow("out of the volume");
  await expect(open("loop")).rejects.toThrow("too many levels");
  await expect(open("current/file/x")).rejects.toThrow("not a directory");
  expect(await readdir(join(root, "outside"))).toEqual([]);
});
