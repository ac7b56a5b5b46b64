// Uploads and downloads that are interrupted, refused or meet what a task has prepared, and the pieces that they consist of.
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, expect, test } from "vitest";
import { FileError } from "../../../../../src/agents/files/file-error.ts";
import { applyUpload } from "../../../../../src/agents/volumes/uploads/apply.ts";
import { withFrames } from "../../../../../src/agents/volumes/uploads/frames.ts";
import { STAGED } from "../../../../../src/agents/volumes/uploads/journal.ts";
import { extractAs } from "../../../../../src/cli/commands/docker/mounts/extract.ts";
import { readIgnoreList } from "../../../../../src/cli/commands/docker/proxy/copies/ignore.ts";
import { scan } from "../../../../../src/cli/commands/docker/proxy/copies/scan.ts";
import { type TarEntry, tarOf } from "../../../../support/archives.ts";
import { filesAt, type Site, sh, startSite } from "./desk.ts";

let site: Site;

beforeEach(async () => {
  site = await startSite();
});
afterEach(() => site.close());

const DATABASE = "mkdir data; for name in a b c; do seq 500 > data/$name; done";
const dataDirectory = () => site.cluster.dataOf(site.cluster.volumes[0] ?? "");

/** A stopped container whose copy differs from the local one in every file. */
async function diverge() {
  const { ann, cluster, exec, seen } = site;
  ann.sh(DATABASE);
  const db = await ann.run(["data:/data"]);
  exec(db, "/data", "echo theirs | tee a b c d");
  const theirs = seen(db, "/data");
  cluster.stop(db.Id);
  ann.sh("echo mine >> data/a");
  return { db, theirs, mine: filesAt(ann.path("data")) };
}

test("a seed whose connection breaks leaves nothing, and the next start sends all of it", async () => {
  const { ann, cluster, seen } = site;
  ann.sh(DATABASE);
  const db = await ann.create(["data:/data"]);
  cluster.faults.onChunk = (bytes) => {
    if (bytes < 3_000) return;
    cluster.disconnect();
    throw new Error("aborted");
  };
  await expect(ann.start(db)).rejects.toThrow("cannot upload");
  expect(filesAt(join(dataDirectory(), "files"))).toEqual({});
  cluster.faults = {};
  await ann.start(db);
  expect(seen(db, "/data")).toEqual(filesAt(ann.path("data")));
  expect(readdirSync(dataDirectory()).toSorted()).toEqual(["files", "uploads.json"]);
});

test("a replacement that finds no room, or a container that has started meanwhile, changes nothing", async () => {
  const { ann, cluster, seen } = site;
  const { db, theirs } = await diverge();
  const full = () => {
    throw new FileError(507, "no space left on device");
  };
  for (const faults of [{ onReserve: full }, { onChunk: (bytes: number) => bytes > 3_000 && full() }]) {
    cluster.faults = faults;
    await expect(ann.upload("data")).rejects.toThrow("no space left");
  }
  let started: Promise<void> | undefined;
  cluster.faults = {
    onChunk(bytes) {
      if (bytes > 3_000) started ??= cluster.startContainer(db.Id);
    },
  };
  await expect(ann.upload("data")).rejects.toThrow("a running container uses the copy");
  await started;
  expect(seen(db, "/data")).toEqual(theirs);
  expect(existsSync(join(dataDirectory(), STAGED))).toBe(false);
});

test.each([
  "true",
  `mv files ${STAGED}/former`,
  `mv files ${STAGED}/former; mv ${STAGED}/discarding ${STAGED}/installing`,
  `mv files ${STAGED}/former; mv ${STAGED}/discarding ${STAGED}/installing; mv ${STAGED}/files files`,
])("a launch completes a replacement after a crash of the agent at: %s", async (progress) => {
  const { ann, cluster, seen } = site;
  const { db, mine } = await diverge();
  ann.stopProxy();
  cluster.faults.onStep = () => {
    if (existsSync(join(dataDirectory(), STAGED, "discarding"))) throw new Error("crash");
  };
  await expect(ann.upload("data")).rejects.toThrow("crash");
  cluster.faults = {};
  sh(dataDirectory(), progress);
  await cluster.startContainer(db.Id);
  expect(seen(db, "/data")).toEqual(mine);
  await ann.restartProxy();
  expect((await ann.run(["data:/data"])).Warnings).toEqual([]);
  expect(existsSync(join(dataDirectory(), STAGED))).toBe(false);
});

test("a download that fails leaves the destination as it is", async () => {
  const { ann } = site;
  const { mine } = await diverge();
  sh(dataDirectory(), "touch files/z$(printf '\\377')");
  await expect(ann.download("data")).rejects.toThrow();
  expect([filesAt(ann.path("data")), readdirSync(ann.directory)]).toEqual([mine, ["data"]]);
});

test("after a move or a restore, new inodes, owners and times are no changes", async () => {
  const { ann, cluster, seen } = site;
  ann.sh(DATABASE);
  const db = await ann.run(["data:/data"]);
  cluster.stop(db.Id);
  sh(dataDirectory(), "cd ..; mv data former; cp -r former data");
  ann.sh("echo edited > data/a");
  await ann.start(db);
  expect(seen(db, "/data").a).toBe("edited");
});

test("two workstations that seed at once get one whole copy", async () => {
  const { ann, bob, cluster } = site;
  ann.sh("mkdir data; echo ann | tee data/a data/b");
  bob.sh("mkdir data; echo bob | tee data/b data/c");
  const results = await Promise.allSettled([ann, bob].map((desk) => desk.run(["data:/data"])));
  expect(results.map(({ status }) => status).toSorted()).toEqual(["fulfilled", "rejected"]);
  expect(cluster.volumes).toHaveLength(1);
  expect([ann, bob].map((desk) => filesAt(desk.path("data")))).toContainEqual(
    filesAt(join(dataDirectory(), "files")),
  );
});

test("an upload follows no symlink of a task", async () => {
  const { ann, exec } = site;
  ann.sh("mkdir -p outside src/dir; echo private > outside/a; echo 1 > src/dir/a; echo 1 > src/file");
  await ann.choose("src", "source");
  const app = await ann.run(["src:/src"]);
  exec(app, "/src", `rm -r dir file; ln -s ${ann.path("outside")} dir; ln -s ${ann.path("outside/a")} file`);
  ann.sh("echo 2 | tee src/file");
  await ann.restart(app);
  ann.sh("echo 2 | tee src/dir/a src/dir/b");
  await expect(ann.restart(app)).rejects.toThrow(/both changed \S+src\/dir\./);
  expect(filesAt(ann.path("outside"))).toEqual({ a: "private" });
});

test.each([
  { removed: ["files/../x"] },
  { removed: ["uploads.json"] },
  { entries: [{ path: "files/a", type: "fifo" }] },
  { skipped: null },
])("the agent refuses a manifest with %j", async (fields) => {
  const json = Buffer.from(
    JSON.stringify({ revision: "", entries: [], removed: [], guarded: [], skipped: [], ...fields }),
  );
  const body = Readable.from([Buffer.from([0, 0, 0, json.length]), json, Buffer.alloc(4)]);
  const volume = { directory: site.ann.directory, mounted: () => [] };
  await expect(
    withFrames(body, { path: "files", mode: "mirror" }, (upload) => applyUpload(volume, upload)),
  ).rejects.toMatchObject({ status: 400 });
});

test("a scan stops at UPLOAD_ENTRIES_MAX and UPLOAD_BYTES_MAX, and at a name that is not UTF-8", async () => {
  site.ann.sh("echo 1 > a; echo 2 > b");
  const scanWith = (entries: number, bytes: number) =>
    scan(site.ann.directory, "files", () => false, { entries, bytes });
  expect((await scanWith(3, 4)).size).toBe(3);
  await expect(scanWith(2, 4)).rejects.toThrow("UPLOAD_ENTRIES_MAX");
  await expect(scanWith(3, 3)).rejects.toThrow("UPLOAD_BYTES_MAX");
  site.ann.sh("touch $(printf '\\377')");
  await expect(scanWith(9, 9)).rejects.toThrow("not valid UTF-8");
});

test.each([
  ["node_modules", ["node_modules", "node_modules/a"], ["a/node_modules", "node_modules2"]],
  ["\uFEFF/dist/\\n# a\\n./b.c", ["dist", "b.c"], ["# a", "bxc"]],
  ["**/*.log\\n**.tmp", ["a.log", "a/b/c.log", "a/b.tmp"], ["a.logs"]],
  ["*/temp?\\n[a-c]x", ["a/temp1", "bx"], ["temp1", "a/b/temp1", "dx"]],
  ["*\\n!src\\nsrc/*.md", ["a", "src/a.md"], ["src", "src/a.ts"]],
  ["docs\\n!docs/api/keep", ["docs/a", "docs/other/"], ["docs/", "docs/api/", "docs/api/keep"]],
])("the ignore list %j", (list, ignored, kept) => {
  site.ann.sh(`printf '${list}' > .tepuiignore`);
  const { ignores } = readIgnoreList(site.ann.directory);
  expect(
    [...ignored, ...kept].filter((path) => ignores(path.replace(/\/$/, ""), path.endsWith("/"))),
  ).toEqual(ignored);
});

test("a download gets the destination's name, and no link that leaves it", async () => {
  const { ann } = site;
  ann.sh(
    "mkdir -p files/d; cd files; echo 1 > d/a; ln d/a hard; ln -s ../hard d/in; ln -s .. d/top; ln -s /etc abs; ln -s .. up; ln -s d/top/.. tricky; mkfifo fifo",
  );
  const tar = (args: string) => Readable.from([Buffer.from(ann.sh(`tar -c ${args} | base64`), "base64")]);
  expect((await extractAs(tar("files"), ann.path("copy"))).toSorted()).toEqual([
    "/abs",
    "/fifo",
    "/tricky",
    "/up",
  ]);
  expect(ann.sh("cat copy/d/a copy/hard copy/d/in")).toBe("1\n1\n1\n");
  await extractAs(tar("-C files/d a"), ann.path("one"));
  expect(ann.sh("cat one")).toBe("1\n");
});

test("a download is read past the archive's end, or closed, so that its connection lets the command exit", async () => {
  const download = (path: string) =>
    Readable.from([tarOf([{ path, content: "1" }]), Buffer.alloc(512), Buffer.alloc(512)]);
  const [whole, failed] = [download("d/a"), download("d/a/b")];
  await extractAs(whole, site.ann.path("whole"));
  expect(whole.readableEnded).toBe(true);
  await expect(extractAs(failed, site.ann.path("whole/a/below/a/file"))).rejects.toThrow("ENOTDIR");
  expect(failed.destroyed).toBe(true);
});

test("a download keeps symlinks to symlinks, and creates nothing through one", async () => {
  const { ann } = site;
  const link = (path: string, linkpath: string) => ({ path, linkpath, type: "SymbolicLink" }) as const;
  const download = (to: string, ...entries: TarEntry[]) =>
    extractAs(Readable.from([tarOf(entries)]), ann.path(to));
  await download(
    "chain",
    { path: "d/s/c", content: "1" },
    link("d/l", "s"),
    link("d/b", "l/c"),
    link("d/a", "b"),
  );
  expect(ann.sh("cat chain/a")).toBe("1");
  const top = link("d/x/y/top", "../..");
  await expect(download("links", top, link("d/x/y/top/out", "../../.."))).rejects.toThrow("EEXIST");
  await expect(download("content", top, { path: "d/x/y/top/out" })).rejects.toThrow("EEXIST");
  expect(ann.sh("ls links content")).not.toContain("out");
});
