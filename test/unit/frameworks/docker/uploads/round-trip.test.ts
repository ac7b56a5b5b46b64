// Uploads from the proxy's scan to the agent's volume, on real directories, and downloads.
import { execSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, expect, test } from "vitest";
import { FileTree } from "../../../../../src/agents/files/file-tree.ts";
import { withUpload } from "../../../../../src/agents/files/upload.ts";
import { PLACEHOLDER_SECONDS } from "../../../../../src/agents/volumes/contents/placeholders.ts";
import { applyUpload } from "../../../../../src/agents/volumes/uploads/apply.ts";
import { uploadState } from "../../../../../src/agents/volumes/uploads/state.ts";
import { extractAs } from "../../../../../src/cli/commands/docker/download.ts";
import { archiveOf, changesOf } from "../../../../../src/cli/commands/docker/proxy/archive.ts";
import { changesOfDownload } from "../../../../../src/cli/commands/docker/proxy/downloaded.ts";
import { scan } from "../../../../../src/cli/commands/docker/proxy/scan.ts";

let base: string;

beforeEach(() => {
  base = realpathSync(mkdtempSync(join(tmpdir(), "uploads-")));
  for (const name of ["local", "volume"]) mkdirSync(join(base, name));
});
afterEach(() => rmSync(base, { recursive: true, force: true }));

const sh = (directory: string, script: string) =>
  execSync(`set -e; ${script}`, { cwd: join(base, directory) }).toString();
const local = (script: string) => sh("local", script);
const container = (script: string) => sh("volume/files", script);
const contents = () => container("grep -r '' . | sort").trim().split("\n");

interface Options {
  readonly source?: string;
  readonly hidden?: readonly string[];
  /** Runs between the scan and the upload. */
  readonly meanwhile?: () => void;
}

async function sync({ source = "local", hidden = [], meanwhile }: Options = {}) {
  const root = await open(join(base, "volume"));
  const tree = new FileTree(root, new Map());
  try {
    const state = await uploadState(tree, "files");
    const skipped = new Set([...state.taskDirectories, ...hidden]);
    const files = await scan(join(base, source), "files", skipped);
    const changes = changesOf(files, state, skipped);
    meanwhile?.();
    if (changes !== undefined)
      await withUpload(archiveOf(files, changes), base, (read) => applyUpload(tree, "files", read));
    return { changes, ...(await uploadState(tree, "files")) };
  } finally {
    await root.close();
  }
}

async function download(): Promise<void> {
  const archive = Readable.from([execSync("tar -c files", { cwd: join(base, "volume") })]);
  const { entries } = await extractAs(archive, join(base, "local"));
  const root = await open(join(base, "volume"));
  const tree = new FileTree(root, new Map());
  const changes = await changesOfDownload(
    join(base, "local"),
    "files",
    entries,
    await uploadState(tree, "files"),
  );
  if (changes !== undefined)
    await withUpload(archiveOf(new Map(), changes), base, (read) => applyUpload(tree, "files", read));
  await root.close();
}

test("edits, renames, removals, modes and changes of kind follow, and nothing is sent twice", async () => {
  const long = "ü".repeat(120);
  local(`mkdir -p a/b; echo 1 > a/b/c; echo 2 > d; echo 3 > e; echo 4 > ${long}; : > empty; mkfifo fifo`);
  await sync();
  expect(contents()).toEqual(["./a/b/c:1", "./d:2", "./e:3", `./${long}:4`].sort());
  local(`rm -r a d ${long}; echo 5 > a; mkdir d; echo 6 > d/f; chmod 4755 e; echo 7 > new; mv new empty`);
  await sync();
  expect(contents()).toEqual(["./a:5", "./d/f:6", "./e:3", "./empty:7"]);
  expect(container("stat -c %a e")).toBe("755\n");
  expect(await sync()).toMatchObject({ changes: undefined, kept: [], taskDirectories: [] });
});

test("a mounted file keeps its inode, until the container writes it", async () => {
  const file = { source: "local/conf" };
  local("echo a long first line > conf");
  await sync(file);
  const inode = sh("volume", "stat -c %i files");
  local("echo second > new; mv new conf");
  await sync(file);
  expect(sh("volume", "stat -c %i files; cat files")).toBe(`${inode}second\n`);
  sh("volume", "echo theirs > files");
  local("echo third > conf");
  expect((await sync(file)).kept).toEqual(["files"]);
  expect(sh("volume", "cat files")).toBe("theirs\n");
});

test("what a container has changed or created is neither replaced nor removed", async () => {
  local("echo 1 > code; echo 1 > lock; echo 1 > consumed");
  await sync();
  container("echo 2 > lock; echo theirs > made; rm consumed");
  local("echo 3 > code; echo 3 > lock; echo theirs > made; touch -d 2020-01-01 consumed");
  expect((await sync()).kept.toSorted()).toEqual(["files/lock"]);
  expect(contents()).toEqual(["./code:3", "./lock:2", "./made:theirs"]);
  local("rm made");
  await sync();
  local("rm code lock");
  await sync();
  expect(contents()).toEqual(["./code:3", "./lock:2", "./made:theirs"]);
});

test("edits follow again once the local file equals the container's", async () => {
  local("echo 1 > lock");
  await sync();
  container("echo 2 > lock");
  for (const version of [3, 2, 4]) {
    local(`echo ${version} > lock`);
    await sync();
  }
  expect(contents()).toEqual(["./lock:4"]);
});

test("a conflict ends when the container gets the local version", async () => {
  local("echo 1 > main");
  await sync();
  container("echo 2 >> main; echo theirs > made");
  local("echo 3 > main; echo mine > made");
  expect((await sync()).kept).toHaveLength(2);
  container("echo 3 > main; echo mine > made");
  expect((await sync()).kept).toEqual([]);
  local("echo 4 > main; echo 5 > made");
  await sync();
  expect(contents()).toEqual(["./made:5", "./main:4"]);
});

test("an edit right after a download follows, unless the container has written the file again", async () => {
  local("echo 1 > main; echo 1 > busy");
  await sync();
  container("echo 2 > main; echo 2 > busy; echo 2 > made; echo 2 > pid; mkdir data; echo db > data/table");
  await download();
  container("echo 3 > busy; rm pid");
  local("for file in main busy made data/table; do echo 4 > $file; done");
  await sync();
  expect(contents()).toEqual(["./busy:3", "./data/table:db", "./made:4", "./main:4"]);
});

test.each(["echo 2 > base/table", "touch base/new"])(
  "a directory keeps its mode once a container has run %s",
  async (script) => {
    local("mkdir base; echo 1 > base/table");
    await sync();
    local("chmod 700 .");
    await sync();
    container(script);
    local("rm -r base; chmod 755 .");
    expect((await sync()).hasFiles).toBe(true);
    expect(container("stat -c %a .")).toBe("700\n");
  },
);

test("a data directory takes no upload and does not count toward the limits", async () => {
  local("mkdir data; touch data/.gitkeep; echo 1 > code");
  await sync();
  const meanwhile = () => container("echo db > data/table");
  local("echo stale > data/wal");
  await sync({ meanwhile });
  local("truncate -s 2G data/table");
  expect((await sync()).taskDirectories).toEqual(["files/data"]);
  expect(contents()).toEqual(["./code:1", "./data/table:db"]);
});

test("mount points and a container's cache do not make a directory the container's", async () => {
  sh("volume", `mkdir -p files/modules; touch -d @${PLACEHOLDER_SECONDS} files/modules`);
  local("mkdir modules src; echo big > modules/a; echo 1 > src/a");
  const hidden = ["files/modules"];
  await sync({ hidden });
  container("echo c > src/cache");
  local("rm -r src");
  await sync({ hidden });
  local("mkdir src; echo 2 > src/b");
  await sync({ hidden });
  expect(contents()).toEqual(["./src/b:2", "./src/cache:c"]);
});

test("a missing source removes nothing", async () => {
  local("echo 1 > a");
  await sync();
  sh(".", "mv local gone");
  await sync();
  expect(contents()).toEqual(["./a:1"]);
});

test("no symlink is followed, on either side", async () => {
  sh(".", "mkdir outside; echo private > outside/a");
  local("ln -s ../outside link; mkdir dir swapped; echo 1 > dir/a; echo 1 > swapped/a");
  await sync({ meanwhile: () => local("mv swapped ../old; ln -s ../outside swapped") });
  expect(container("readlink link; ls swapped")).toBe("../outside\n");
  container(`rm -r dir; ln -s ${base}/outside dir`);
  local("echo 2 > dir/a; echo 2 > dir/b");
  await sync();
  expect(sh("outside", "grep -r '' .")).toBe("./a:private\n");
  await expect(sync({ source: "local/link" })).rejects.toThrow("symbolic link");
});

test("an interrupted upload is completed by the next one", async () => {
  local("echo 1 > a; echo 2 > b");
  const files = await scan(join(base, "local"), "files", new Set());
  const changes = { stamps: { files: "x", "files/a": "x", "files/b": "x" }, removed: [] };
  const root = await open(join(base, "volume"));
  const failing = withUpload(archiveOf(files, changes), base, (read) =>
    applyUpload(new FileTree(root, new Map()), "files", (visit) =>
      read((entry) => (entry.name === "files/b" ? Promise.reject(new Error("disk full")) : visit(entry))),
    ),
  );
  await expect(failing.finally(() => root.close())).rejects.toThrow("disk full");
  expect((await sync()).kept).toEqual([]);
  local("echo 3 > a");
  await sync();
  expect(contents()).toEqual(["./a:3", "./b:2"]);
});

test("a scan stops at UPLOAD_ENTRIES_MAX and UPLOAD_BYTES_MAX", async () => {
  local("echo 1 > a; echo 2 > b");
  const scanWith = (entries: number, bytes: number) =>
    scan(join(base, "local"), "files", new Set(), { entries, bytes });
  expect((await scanWith(3, 4)).size).toBe(3);
  await expect(scanWith(2, 4)).rejects.toThrow("UPLOAD_ENTRIES_MAX");
  await expect(scanWith(3, 3)).rejects.toThrow("UPLOAD_BYTES_MAX");
});

test("a download gets the destination's name, and no link that leaves it", async () => {
  sh("volume", "mkdir -p files/d; echo 1 > files/d/a");
  container(
    "ln d/a hard; ln -s ../hard d/in; ln -s .. d/top; ln -s /etc abs; ln -s .. up; ln -s d/top/.. tricky; mkfifo fifo",
  );
  const tar = (script: string) => Readable.from([execSync(script, { cwd: join(base, "volume") })]);
  const { skipped } = await extractAs(tar("tar -c files"), join(base, "local/copy"));
  expect(skipped.toSorted()).toEqual(['"copy/abs"', '"copy/fifo"', '"copy/tricky"', '"copy/up"']);
  expect(local("cat copy/d/a copy/hard copy/d/in")).toBe("1\n1\n1\n");
  await extractAs(tar("tar -c -C files/d a"), join(base, "local/one"));
  expect(local("cat one; ls")).toBe("1\ncopy\none\n");
});
