// Archives into and out of a directory that stands for a container's root.
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { extractArchive } from "../../../../src/agents/files/extract.ts";
import { FileTree, O_PATH, type TreeMount } from "../../../../src/agents/files/file-tree.ts";
import { packPath, packRoot, statPath } from "../../../../src/agents/files/pack.ts";
import { type ReadArchive, type UploadLimits, withUpload } from "../../../../src/agents/files/upload.ts";
import { type TarEntry, tarOf } from "../../../support/archives.ts";

const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
let base: string;
let root: string;
let tree: FileTree;
let handles: fs.promises.FileHandle[];

beforeEach(async () => {
  base = fs.mkdtempSync(join(tmpdir(), "tepui-archives-"));
  root = join(base, "root");
  for (const path of ["root/app/dir", "root/rw", "root/ro", "root/gone", "volume", "outside"])
    fs.mkdirSync(join(base, path), { recursive: true });
  fs.writeFileSync(join(root, "app/file"), "old");
  fs.writeFileSync(join(base, "outside/secret"), "secret");
  const [top, source] = [await open(root, O_PATH), await open(join(base, "volume"), O_PATH)];
  handles = [top, source];
  const mounts: Record<string, TreeMount> = {
    "/rw": { isReadOnly: false, source },
    "/ro": { isReadOnly: true, source },
    "/gone": { isReadOnly: false, source: null },
  };
  tree = new FileTree(top, new Map(Object.entries(mounts)));
});

afterEach(async () => {
  await Promise.all(handles.map((handle) => handle.close()));
  fs.rmSync(base, { recursive: true });
});

function put(path: string, archive: readonly TarEntry[] | Buffer, isStrict = false, limits?: UploadLimits) {
  const body = Readable.from([Buffer.isBuffer(archive) ? archive : tarOf(archive)]);
  const extract = (read: ReadArchive) =>
    extractArchive(tree, path, read, { noOverwriteDirNonDir: isStrict, owner });
  return withUpload(body, base, extract, limits);
}

/** @param path undefined for an export */
async function get(path: string | undefined, flags = "-t"): Promise<string> {
  let input: Buffer = Buffer.alloc(0);
  const send = async (archive: AsyncIterable<Uint8Array>) => {
    input = await buffer(archive);
  };
  await (path === undefined ? packRoot(tree, send) : packPath(tree, path, send));
  return execFileSync("tar", [flags], { input, encoding: "utf8" }).trim();
}

const read = (path: string) => fs.readFileSync(join(base, path), "utf8");
const listing = () => [fs.readdirSync(base, { recursive: true }).sort(), read("root/app/file")];
const FIRST = { path: "first", content: "x" };

test("modes, times, links and long names survive in both directions", async () => {
  const long = `d/${"n".repeat(200)}`;
  await put("/app", [
    { path: "d/", type: "Directory", mode: 0o1750 },
    { path: "d/run", content: "x", mode: 0o4711 },
    { path: "d/same", type: "Link", linkpath: "d/run" },
    { path: "d/link", type: "SymbolicLink", linkpath: "../../nowhere" },
    { path: "d/pipe", type: "FIFO" },
    { path: long, content: "long" },
  ]);
  const stats = ["d", "d/run"].map((name) => fs.statSync(join(root, "app", name)));
  expect(stats.map(({ mode, mtimeMs }) => [mode & 0o7777, mtimeMs])).toEqual([
    [0o1750, 1e12],
    [0o4711, 1e12],
  ]);
  const lines = (await get("/app/d", "-tv")).split("\n").map((line) => line.replace(/ .* \d\d:\d\d/, ""));
  expect(lines).toEqual([
    "drwxr-x--T d/",
    "lrwxrwxrwx d/link -> ../../nowhere",
    `-rw-r--r-- ${long}`,
    "prw-r--r-- d/pipe",
    "-rws--x--x d/run",
    "hrws--x--x d/same link to d/run",
  ]);
  expect(await statPath(tree, "/app/d/link")).toMatchObject({ name: "link", linkTarget: "/nowhere" });
});

test("a final slash follows a symlink, and a final dot selects the content", async () => {
  fs.symlinkSync("app", join(root, "link"));
  expect(await get("/link")).toBe("link");
  expect(await get("/link/")).toBe("link/\nlink/dir/\nlink/file");
  expect(await get("/link/.")).toBe("./\n./dir/\n./file");
  await expect(get("/app/file/")).rejects.toMatchObject({ status: 400 });
});

test.each(["absolute", "relative"])("a symlink with an outside %s target stays in the root", async (kind) => {
  fs.symlinkSync(kind === "absolute" ? join(base, "outside") : "../../outside", join(root, "app/out"));
  await expect(get("/app/out/secret")).rejects.toMatchObject({ status: 404 });
  await put("/app", [{ path: "out/secret", content: "new" }]);
  expect(await get("/app/out/secret", "-xO")).toBe("new");
  expect(read("outside/secret")).toBe("secret");
});

test("a directory that becomes a symlink during an extraction does not lead out of the root", async () => {
  const entries = ["dir/a", "dir/b", "c", "dir/secret"].map((path) => ({ path, content: "new" }));
  let passes = 0;
  await withUpload(Readable.from([tarOf(entries)]), base, (readArchive) => {
    const swapping: ReadArchive = (visit) => {
      passes++;
      return readArchive((entry) => {
        if (passes === 2 && entry.name === "dir/b") {
          fs.renameSync(join(root, "app/dir"), join(root, "app/moved"));
          fs.symlinkSync(join(base, "outside"), join(root, "app/dir"));
        }
        return visit(entry);
      });
    };
    return extractArchive(tree, "/app", swapping, { noOverwriteDirNonDir: false, owner });
  });
  expect(fs.readdirSync(join(root, "app/moved"))).toEqual(["a", "b"]);
  expect([fs.readdirSync(join(base, "outside")), read("outside/secret")]).toEqual([["secret"], "secret"]);
});

test("entries replace files, symlinks and directories, and merge into directories", async () => {
  fs.symlinkSync(join(base, "outside/secret"), join(root, "app/link"));
  fs.symlinkSync(join(base, "outside"), join(root, "app/dir/inner"));
  await put("/", [
    { path: "app", type: "Directory", mode: 0o755 },
    { path: "/app/link", content: "1" },
    { path: "./app/dir", content: "2" },
    { path: "app/file", type: "Directory", mode: 0o755 },
    { path: "app/file/in", content: "3" },
    { path: "rw/implied/file", content: "4" },
  ]);
  const paths = [
    "root/app/link",
    "root/app/dir",
    "root/app/file/in",
    "volume/implied/file",
    "outside/secret",
  ];
  expect(paths.map(read)).toEqual(["1", "2", "3", "4", "secret"]);
  expect(await get("/ro", "-xO")).toBe("4");
  expect(await get(undefined)).not.toContain("implied");
});

const valid = tarOf([FIRST, { path: "big", content: "y".repeat(2_000) }]);
const link = { path: "l", type: "SymbolicLink", linkpath: "/" } as const;

test("an archive may end with its last file's content, as the build contexts of Docker's CLI do", async () => {
  await put("/app", valid.subarray(0, 1_536 + 2_000));
  expect(read("root/app/big")).toBe("y".repeat(2_000));
});

test.each<[string, readonly TarEntry[] | Buffer]>([
  ["outside of the destination", [FIRST, { path: "a/../../b" }]],
  ["outside of the destination", [FIRST, { path: "h", type: "Link", linkpath: "../outside/secret" }]],
  ["not an earlier file", [FIRST, { path: "h", type: "Link", linkpath: "app/file" }]],
  ['is below "l"', [link, { path: "l/a" }]],
  ["both a directory and a file", [{ path: "l/a" }, link]],
  ["unsupported type BlockDevice", [FIRST, { path: "sda", type: "BlockDevice" }]],
  ["too long", [FIRST, { path: "n".repeat(256) }]],
  ["/app/file is not a directory", [FIRST, { path: "app/file/a" }]],
  ["mounted volume is marked read-only", [FIRST, { path: "ro/a" }]],
  ["the volume at /gone no longer exists", [FIRST, { path: "gone/a" }]],
  ["/rw is a mount point", [FIRST, { path: "rw" }]],
  ["Truncated", valid.subarray(0, 2_048)],
  ["invalid archive", valid.subarray(0, 1_100)],
  ["truncated", valid.subarray(0, 1_536 + 1_999)],
  ["invalid archive", gzipSync(valid).subarray(0, 60)],
  ["invalid archive", Buffer.concat([valid.subarray(0, 1_024), Buffer.alloc(1_024, "?")])],
  ["invalid archive", Buffer.from("hello")],
  ["invalid archive", Buffer.alloc(1_024, "?")],
])("a refused archive changes nothing: %s", async (message, archive) => {
  const before = listing();
  const error = await put("/", archive).catch((reason) => reason);
  expect(error.message).toContain(message);
  expect(error.status).toBeOneOf([400, 409]);
  expect(listing()).toEqual(before);
});

test("noOverwriteDirNonDir refuses both replacements", async () => {
  const before = listing();
  await expect(put("/app", [FIRST, { path: "dir" }], true)).rejects.toThrow("cannot overwrite directory");
  await expect(put("/app", [{ path: "file", type: "Directory" }], true)).rejects.toThrow("non-directory");
  expect(listing()).toEqual(before);
});

test("the destination must be a writable directory", async () => {
  await expect(put("/none", [FIRST])).rejects.toMatchObject({ status: 404 });
  await expect(put("/app/file", [FIRST])).rejects.toThrow("extraction point is not a directory");
  await expect(put("/ro", [])).rejects.toThrow("read-only");
  fs.symlinkSync("loop", join(root, "loop"));
  await expect(put("/loop", [FIRST])).rejects.toThrow("too many levels");
});

test("empty and compressed archives are accepted", async () => {
  for (const empty of [Buffer.alloc(0), tarOf([]), gzipSync(tarOf([]))]) await put("/app", empty);
  await put("/app", gzipSync(valid));
  expect(read("root/app/big")).toHaveLength(2_000);
});

test("ARCHIVE_BYTES_MAX and ARCHIVE_ENTRIES_MAX are inclusive, and apply after decompression", async () => {
  const limits = { bytes: valid.length, entries: 2 };
  const before = listing();
  for (const archive of [valid, gzipSync(valid)])
    await expect(put("/", archive, false, { ...limits, bytes: valid.length - 1 })).rejects.toThrow(
      "ARCHIVE_BYTES_MAX",
    );
  await expect(put("/", valid, false, { ...limits, entries: 1 })).rejects.toThrow("ARCHIVE_ENTRIES_MAX");
  expect(listing()).toEqual(before);
  await put("/", valid, false, limits);
  expect(read("root/first")).toBe("x");
});
