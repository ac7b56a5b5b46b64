// Sources, data and undecided copies, from the proxy to the agent's directories.
import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { askProxy } from "../../../../../src/cli/commands/docker/proxy/control.ts";
import { collectUnusedMirrors } from "../../../../../src/frameworks/docker/uploads/collect.ts";
import { MIRROR_UNUSED_MS } from "../../../../../src/frameworks/docker/uploads/limits.ts";
import { filesAt, type Site, startSite } from "./desk.ts";

let cluster: Site["cluster"];
let ann: Site["ann"];
let bob: Site["bob"];
let exec: Site["exec"];
let seen: Site["seen"];
let close: Site["close"];

beforeEach(async () => {
  ({ cluster, ann, bob, exec, seen, close } = await startSite());
});
afterEach(() => close());

const BOTH_COMMANDS = /tepui docker download --overwrite .*tepui docker upload /;
const DATABASE = "mkdir data; echo 1 > data/table; echo 1 > data/index";
const REPOSITORY =
  "mkdir src; echo 1 > src/main; echo 1 > src/lock; printf 'dist/\\n/data/*\\n*.db\\n' > .gitignore; git init -q; git add .";

test("the kind follows from git, the mount and the content", async () => {
  ann.sh(
    `${REPOSITORY}; ${DATABASE}; mkdir -p empty/sub other static; touch empty/.gitkeep other/a static/a app.db; git add empty`,
  );
  await ann.create(["src:/a", "data:/b", "empty:/c", "missing:/d", "other:/e", "static:/f:ro", "app.db:/g"]);
  expect(await ann.kinds()).toEqual({
    ...{ src: "source", static: "source", data: "data", empty: "data", missing: "data" },
    ...{ other: "undecided", "app.db": "undecided" },
  });
});

describe("a source", () => {
  test("takes edits, renames, removals, modes and changes of type, and keeps what containers add", async () => {
    const long = "ü".repeat(120);
    ann.sh(
      `${REPOSITORY}; cd src; mkdir -p a/b; echo 1 > a/b/c; echo 2 > d; echo 4 > ${long}; mkfifo fifo; ln -s /etc/passwd link`,
    );
    const app = await ann.run(["src:/src"]);
    exec(app, "/src", "mkdir dist; echo built > dist/out; echo built > main.o; rm link");
    ann.sh(
      `cd src; rm -r a d lock ${long}; echo 5 > a; mkdir d; echo 6 > d/f; chmod 4755 main; head -c 600000 /dev/zero > large`,
    );
    await vi.waitFor(
      () => expect(exec(app, "/src", "wc -c < large; stat -c %a main")).toBe("600000\n755\n"),
      10_000,
    );
    ann.sh("rm src/large");
    await ann.startStopped();
    expect(seen(app, "/src")).toEqual({
      a: "5",
      "d/f": "6",
      "dist/out": "built",
      main: "1",
      "main.o": "built",
    });
  });

  test("refuses run, up and restart once both sides have changed a file, until the user decides", async () => {
    ann.sh(REPOSITORY);
    const app = await ann.run(["src:/src"]);
    exec(app, "/src", "echo theirs > lock");
    expect((await ann.create(["src:/src"])).Warnings).toEqual([
      expect.stringMatching(/A container has changed .*src\/lock/),
    ]);
    ann.sh("echo mine > src/lock; echo 2 > src/main");
    for (const command of [
      () => ann.run(["src:/src"], null),
      () => ann.startStopped(),
      () => ann.restart(app),
    ])
      await expect(command()).rejects.toThrow(BOTH_COMMANDS);
    expect(seen(app, "/src")).toEqual({ lock: "theirs", main: "2" });
    await ann.download("src/lock");
    ann.sh("echo more >> src/lock");
    await ann.restart(app);
    expect(seen(app, "/src")).toEqual({ lock: "theirs\nmore", main: "2" });
    await ann.choose("src", "source");
    exec(app, "/src", "echo theirs > lock");
    ann.sh("echo mine > src/lock");
    await ann.restart(app);
    expect(seen(app, "/src").lock).toBe("mine");
  });

  test("holds back only the files in conflict, which can be uploaded while containers run", async () => {
    ann.sh(`${REPOSITORY}; mkdir src/old; echo 1 | tee src/old/a src/old/b`);
    const app = await ann.run(["src:/src"]);
    exec(app, "/src", "echo theirs | tee lock old/a");
    ann.sh("echo mine > src/lock; rm -r src/old");
    await expect(ann.restart(app)).rejects.toThrow("have both changed");
    ann.sh("mkdir src/more");
    await expect(ann.startStopped()).rejects.toThrow("have both changed");
    ann.sh("echo 1 > src/more/new");
    const expected = { lock: "theirs", main: "1", "more/new": "1", "old/a": "theirs" };
    await vi.waitFor(() => expect(seen(app, "/src")).toEqual(expected), 10_000);
    await expect(ann.startStopped()).rejects.toThrow("have both changed");
    for (const file of ["src/lock", "src/old/a"]) await ann.upload(file, { yes: false });
    await ann.startStopped();
    expect(seen(app, "/src")).toEqual({ lock: "mine", main: "1", "more/new": "1" });
  });

  test("that has moved names the download of what containers wrote to the former mirror", async () => {
    ann.sh(REPOSITORY);
    exec(await ann.run(["src:/src"]), "/src", "echo 1 > state");
    const former = ann.path("src");
    renameSync(ann.directory, `${ann.directory}-moved`);
    ann.directory += "-moved";
    expect((await ann.run(["src:/src"])).Warnings).toEqual([
      expect.stringContaining(`To get them, run: tepui docker download ${former} DEST`),
    ]);
    await ann.download(former, "saved");
    expect(filesAt(ann.path("saved")).state).toBe("1");
  });

  test("leaves an ignored directory to the containers that have written there, without a refusal", async () => {
    ann.sh(
      `${REPOSITORY}; ${DATABASE}; mkdir dist; echo 1 > dist/a; echo 1 > app.db; echo .git > .tepuiignore`,
    );
    const app = await ann.run([".:/app"]);
    exec(app, "/app", "echo theirs > data/table");
    ann.sh("echo mine > data/index; echo 2 > dist/a; echo 2 > src/main; echo 2 > app.db");
    await ann.restart(app);
    expect(seen(app, "/app")).toMatchObject({
      "data/table": "theirs",
      "data/index": "1",
      "dist/a": "2",
      "src/main": "2",
      "app.db": "2",
    });
    expect((await ann.create([".:/app"])).Warnings).toEqual([
      expect.stringMatching(/wiki\/data, which git ignores/),
    ]);
    exec(app, "/app", "echo theirs > app.db");
    ann.sh("echo 3 > app.db");
    await expect(ann.restart(app)).rejects.toThrow(/app.db, which git ignores.*repeat the command/);
    await ann.restart(app);
    expect(seen(app, "/app")["app.db"]).toBe("theirs");
  });

  test("that is a whole repository may have git run on both sides", async () => {
    ann.sh(REPOSITORY);
    const app = await ann.run([".:/app"]);
    exec(app, "/app", "echo theirs >> .git/index");
    ann.sh("echo 2 > src/main; git add src");
    await ann.restart(app);
    expect(seen(app, "/app/src").main).toBe("2");
  });

  test("belongs to one machine, and names another's files of containers", async () => {
    for (const desk of [ann, bob]) desk.sh(REPOSITORY);
    bob.sh("echo bob > src/main");
    const first = await ann.run(["src:/src"]);
    exec(first, "/src", "echo 1 > state");
    const second = await bob.run(["src:/src"]);
    expect([seen(first, "/src").main, seen(second, "/src").main]).toEqual(["1", "bob"]);
    expect(second.Warnings).toEqual([expect.stringMatching(/ann can run: tepui docker download \S+ DEST/)]);
    await ann.choose("src", "data");
    await expect(bob.restart(second)).rejects.toThrow("is data (chosen by a user)");
    await bob.restart(second);
    expect(seen(second, "/src").state).toBe("1");
  });

  test("on another machine with the same paths is replaced by up, and reported by restart", async () => {
    ann.sh(REPOSITORY);
    const app = await ann.run(["src:/src"]);
    const hashOn = async (desk: typeof ann) =>
      (await desk.list("config-hash"))[0]?.Labels["com.docker.compose.config-hash"];
    expect([await hashOn(ann), await hashOn(bob)]).toEqual([ann.directory, "another machine"]);
    await expect(bob.restart(app)).rejects.toThrow("comes from another machine");
    await bob.restart(app);
  });

  test("keeps the inode of a mounted file, and stays while its path is missing", async () => {
    ann.sh(REPOSITORY);
    const [outer, inner] = [await ann.run(["src:/src"]), await ann.run(["src/main:/main"])];
    const { ino } = statSync(cluster.pathIn(inner.Id, "/main"));
    ann.sh("echo replaced > new; mv new src/main");
    await ann.startStopped();
    expect(statSync(cluster.pathIn(inner.Id, "/main")).ino).toBe(ino);
    ann.sh("mv src gone");
    await expect(ann.restart(outer)).rejects.toThrow("does not exist on this machine");
    expect(seen(outer, "/src")).toEqual({ lock: "1", main: "replaced" });
  });

  test.skipIf(process.getuid?.() !== 0)(
    "has the workstation's owner, whichever user mounts it first",
    async () => {
      ann.sh(`${REPOSITORY}; chown -R 1234 src/main; ${DATABASE}`);
      const first = await ann.run(["src:/src", "data:/data"], "wiki", { User: "2000" });
      await ann.run(["src:/src"], "wiki", { User: "3000" });
      expect(exec(first, "/src", "stat -c %u . main lock")).toBe("0\n1234\n0\n");
      expect(exec(first, "/data", "stat -c %u . table")).toBe("2000\n2000\n");
    },
  );

  test.each([".env", "src", "*"])("has what .dockerignore lists as %s", async (pattern) => {
    ann.sh(`${REPOSITORY}; echo 1 > .env; echo '${pattern}' > .dockerignore`);
    expect(seen(await ann.run([".:/app"]), "/app")).toMatchObject({ ".env": "1", "src/main": "1" });
  });

  test("leaves out what .tepuiignore lists, unless that is mounted itself", async () => {
    ann.sh(
      `${REPOSITORY}; mkdir -p node_modules/a dist; touch node_modules/a/b dist/c; printf '.*\\r\\n**/node_modules\\r\\ndist\\r\\n' > .tepuiignore`,
    );
    const app = await ann.run([".:/app"]);
    expect(Object.keys(seen(app, "/app"))).toEqual(["src/lock", "src/main"]);
    expect(app.Warnings).toEqual([]);
    expect(seen(await ann.run(["dist:/www:ro"]), "/www")).toEqual({ c: "" });
    await ann.download(".");
    expect(ann.sh("git ls-files src; ls node_modules/a")).toBe("src/lock\nsrc/main\nb\n");
  });
});

describe("a mounted symlink", () => {
  test.each(["ro", "rw"])("to a file follows its new target, when mounted %s", async (mode) => {
    ann.sh(
      "mkdir archive live; echo 1 > archive/1; echo 2 > archive/2; echo 3 > other; ln -s ../archive/1 live/cert",
    );
    const { Id } = await ann.run([`live/cert:/cert:${mode}`]);
    const stored = () => atob(cluster.container(Id).definition.mounts[0]?.options?.content?.data ?? "");
    const content = () => (mode === "ro" ? stored() : readFileSync(cluster.pathIn(Id, "/cert"), "utf8"));
    ann.sh("ln -sf ../archive/2 live/cert");
    await vi.waitFor(() => expect(content()).toBe("2\n"), 10_000);
    ann.sh("ln -sf ../other live/cert");
    await ann.restart({ Id });
    expect(content()).toBe("3\n");
  });

  test("to a directory is followed by a restart, and reported until then", async () => {
    ann.sh("mkdir v1 v2; echo 1 > v1/a; echo 2 > v2/b; ln -s v1 current");
    const app = await ann.run(["current:/www:ro"]);
    ann.sh("ln -sfn v2 current");
    await expect(ann.startStopped()).rejects.toThrow(/leads it to .*v2. Restart/);
    expect(seen(app, "/www")).toEqual({ a: "1" });
    await ann.restart(app);
    expect(seen(app, "/www")).toEqual({ b: "2" });
  });
});

describe("data", () => {
  test("is seeded once, and each local change is reported by one command", async () => {
    ann.sh(`${REPOSITORY}; ${DATABASE}`);
    const db = await ann.run(["data:/data"]);
    for (const command of [() => ann.startStopped(), () => ann.restart(db), () => ann.startStopped()]) {
      ann.sh("echo more >> data/table");
      await expect(command()).rejects.toThrow(BOTH_COMMANDS);
      await command();
    }
    ann.sh("rm data/index");
    expect((await ann.run(["data:/data"])).Warnings).toEqual([expect.stringMatching(BOTH_COMMANDS)]);
    ann.sh("rm -r data");
    await ann.restart(db);
    expect(seen(db, "/data")).toEqual({ index: "1", table: "1" });
  });

  test("is found by a teammate, a moved checkout and docker run, but not by another project", async () => {
    const db = await ann.run(["data:/data"]);
    exec(db, "/data", "echo 1 > table");
    bob.sh("touch compose.yaml");
    expect(seen(await bob.run(["data:/data"], null), "/data")).toEqual({ table: "1" });
    expect(seen(await bob.run(["data:/data"]), "/data")).toEqual({ table: "1" });
    renameSync(ann.directory, `${ann.directory}-moved`);
    ann.directory += "-moved";
    expect(seen(await ann.run(["data:/data"]), "/data")).toEqual({ table: "1" });
    const other = await ann.run(["data:/data"], "other");
    expect([seen(other, "/data"), other.Warnings.join()]).toEqual([
      {},
      expect.stringContaining("has another copy"),
    ]);
    await expect(ann.run(["data:/data"], null)).rejects.toThrow("the projects wiki, other have mounted");
  });

  test("that a teammate lacks is no problem, and an upload deletes it only with consent", async () => {
    const db = await ann.run(["data:/data"]);
    exec(db, "/data", "echo 1 > table");
    await ann.remove(db);
    const second = await bob.run(["data:/data"]);
    expect(second.Warnings.join()).toContain("tepui docker download");
    expect(second.Warnings.join()).not.toMatch(/delete|docker upload/);
    expect((await askProxy(bob.paths))?.paths.map(({ problem }) => problem)).toEqual([undefined]);
    await bob.remove(second);
    bob.sh("mkdir data");
    const upload = () => bob.upload("data", { yes: false });
    await expect(upload()).rejects.toThrow(/containers have written.*data\/table.*docker download.*--yes/);
    await ann.download("data");
    await expect(upload()).rejects.toThrow(/another machine.*data\/table/);
    await ann.upload("data", { yes: false });
  });

  test("that was replaced with an empty directory stays data, and is not seeded again", async () => {
    const db = await ann.run(["data:/data"]);
    exec(db, "/data", "echo 1 > table");
    await ann.remove(db);
    await ann.download("data");
    await bob.remove(await bob.run(["data:/data"]));
    bob.sh("mkdir data");
    await bob.upload("data");
    const next = await ann.run(["data:/data"]);
    expect([seen(next, "/data"), await ann.kinds()]).toEqual([{}, { data: "data" }]);
    expect(next.Warnings.join()).toContain("without your version");
  });

  test("of two projects is replaced, downloaded or given a kind only with the project's name", async () => {
    await ann.remove(await ann.run(["data:/data"]));
    for (const project of ["wiki", "other"]) await bob.remove(await bob.run(["data:/data"], project));
    bob.sh("touch compose.yaml; mkdir data; echo 1 > data/table");
    for (const command of [
      () => bob.upload("data"),
      () => bob.download("data"),
      () => bob.choose("data", "data"),
    ])
      await expect(command()).rejects.toThrow("choose one with --project");
    await bob.upload("data", { project: "wiki" });
    expect(seen(await ann.run(["data:/data"]), "/data")).toEqual({ table: "1" });
  });

  test("of a stack is found from another checkout, and holds back an upload while the service runs", async () => {
    const deploy = async (desk: typeof ann, path: string) => {
      const ContainerSpec = {
        Image: "web",
        Mounts: [{ Type: "bind", Source: desk.path("data"), Target: "/data" }],
      };
      await desk.call("POST", path, {
        Name: "db",
        Labels: { "com.docker.stack.namespace": "wiki" },
        TaskTemplate: { ContainerSpec },
      });
      return JSON.stringify(cluster.services);
    };
    ann.sh(`${REPOSITORY}; ${DATABASE}`);
    expect(await deploy(ann, "/services/create")).toBe(await deploy(bob, "/services/db/update"));
    expect(cluster.volumes.map((volume) => filesAt(`${cluster.dataOf(volume)}/files`))).toEqual([
      { index: "1", table: "1" },
    ]);
    await expect(ann.upload("data")).rejects.toThrow("running containers use it: db");
  });

  test("that was empty follows the workstation if that writes first", async () => {
    ann.sh("mkdir html");
    const app = await ann.run(["html:/www"]);
    for (const version of ["1", "2"]) {
      ann.sh(`echo ${version} > html/index`);
      await vi.waitFor(() => expect(seen(app, "/www")).toEqual({ index: version }), 10_000);
    }
  });
});

describe("an undecided copy", () => {
  test("is never merged, and is replaced only as a whole and while no container uses it", async () => {
    ann.sh(DATABASE);
    const db = await ann.run(["data:/data"]);
    exec(db, "/data", "echo theirs > table; echo theirs > wal");
    ann.sh("echo mine > data/index");
    await expect(ann.create(["data:/data"])).rejects.toThrow(BOTH_COMMANDS);
    await expect(ann.upload("data")).rejects.toThrow("running containers use it: web");
    await expect(ann.download("data")).rejects.toThrow("Stop them first");
    await expect(ann.choose("data", "source")).rejects.toThrow("would mix");
    cluster.stop(db.Id);
    await expect(ann.upload("data/index")).rejects.toThrow("only as a whole");
    const { former = "" } = await ann.download("data");
    expect([filesAt(ann.path("data")), filesAt(former)]).toEqual([
      { index: "1", table: "theirs", wal: "theirs" },
      { index: "mine", table: "1" },
    ]);
    await ann.start(db);
    exec(db, "/data", "echo later > wal2");
    cluster.stop(db.Id);
    ann.sh(`rm -r data; mv ${former} data`);
    await expect(ann.start(db)).rejects.toThrow(BOTH_COMMANDS);
    await ann.upload("data");
    await ann.start(db);
    expect(seen(db, "/data")).toEqual({ index: "mine", table: "1" });
  });

  test("follows edits and a few deletions, but not rm -r", async () => {
    ann.sh("mkdir data; cd data; touch $(seq 300)");
    const app = await ann.run(["data:/data"]);
    ann.sh("rm data/1; echo 2 > data/2");
    await ann.startStopped();
    expect(exec(app, "/data", "ls | wc -l; cat 2")).toBe("299\n2\n");
    ann.sh("cd data; rm $(seq 2 150)");
    await expect(ann.startStopped()).rejects.toThrow("you have deleted 149 of its 299 files");
    ann.sh("rm -r data");
    await expect(ann.restart(app)).rejects.toThrow("does not exist on this machine");
    await ann.restart(app);
    expect(exec(app, "/data", "ls | wc -l")).toBe("299\n");
  });

  test("refuses another machine's different files, until those become a source of their own", async () => {
    for (const desk of [ann, bob]) desk.sh(DATABASE);
    const [first, second] = [await ann.run(["data:/data"]), await bob.run(["data:/data"])];
    ann.sh("echo ann > data/table");
    await ann.restart(first);
    await expect(bob.restart(second)).rejects.toThrow("comes from another machine");
    await bob.choose("data", "source");
    await bob.restart(second);
    expect([seen(first, "/data").table, seen(second, "/data").table]).toEqual(["ann", "1"]);
  });

  test("that no container has written gives way to a private copy for docker run, which is never merged either", async () => {
    for (const desk of [ann, bob]) desk.sh(`${DATABASE}; touch compose.yaml`);
    const [first, second] = [await ann.run(["data:/data"]), await bob.run(["data:/data"], null)];
    ann.sh("echo ann > data/table");
    await ann.restart(first);
    await bob.restart(second);
    expect([seen(first, "/data").table, seen(second, "/data").table]).toEqual(["ann", "1"]);
    exec(second, "/data", "echo theirs > table");
    bob.sh("echo mine > data/index");
    await expect(bob.restart(second)).rejects.toThrow("never merged");
    bob.sh("echo 1 > data/index");
    await bob.run(["data:/data"]);
    expect((await ann.create(["data:/data"])).Warnings.join()).toContain("has another copy");
  });

  test("that a container has written refuses other files also after a download, until those become a source", async () => {
    for (const desk of [ann, bob]) desk.sh(`${DATABASE}; touch compose.yaml`);
    const [first, second] = [await ann.run(["data:/data"]), await bob.run(["data:/data"], null)];
    exec(first, "/data", "echo theirs > table");
    for (const { Id } of [first, second]) cluster.stop(Id);
    await ann.download("data");
    await expect(bob.start(second)).rejects.toThrow("comes from another machine");
    await bob.choose("data", "source");
    await Promise.all([ann.start(first), bob.start(second)]);
    expect([seen(first, "/data").table, seen(second, "/data").table]).toEqual(["theirs", "1"]);
  });

  test("that another machine fills between create and start is not used, and the private copy is collected", async () => {
    ann.sh("echo ann > main");
    bob.sh("echo bob > main; touch compose.yaml");
    const [first, second] = [await ann.create([".:/src"]), await bob.create([".:/src"], null)];
    await ann.start(first);
    await bob.start(second);
    expect([seen(first, "/src").main, seen(second, "/src").main]).toEqual(["ann", "bob"]);
    await bob.remove(second);
    cluster.nowMs += MIRROR_UNUSED_MS;
    await collectUnusedMirrors(cluster.engine);
    expect(cluster.volumes).toHaveLength(1);
  });

  test("that refuses a start removes the container of docker run --rm, for which the CLI waits", async () => {
    ann.sh(DATABASE);
    const db = await ann.run(["data:/data"]);
    const { Id } = await ann.create(["data:/data"], null, { HostConfig: { AutoRemove: true } });
    exec(db, "/data", "echo theirs > table");
    ann.sh("echo mine > data/table");
    await expect(ann.start({ Id })).rejects.toThrow(BOTH_COMMANDS);
    expect(() => cluster.container(Id)).toThrow();
  });
});

describe("one local path is one copy", () => {
  const orders = ["created first", "started first", "created last"];
  test.each(orders.flatMap((order) => ["rw", "ro"].map((mode) => [order, mode])))(
    "if a file in a directory is %s and mounted %s",
    async (order, mode) => {
      ann.sh("mkdir data; echo 1 > data/app.db");
      const createFile = () => ann.create([`data/app.db:/app.db:${mode}`]);
      const early = order === "created last" ? undefined : await createFile();
      if (early !== undefined && order === "started first") await ann.start(early);
      const directory = await ann.create(["data:/data"]);
      const file = early ?? (await createFile());
      await ann.start(directory);
      writeFileSync(cluster.pathIn(directory.Id, "/data/app.db"), "written\n");
      await ann.restart(file);
      expect(readFileSync(cluster.pathIn(file.Id, "/app.db"), "utf8")).toBe("written\n");
      await ann.download("data", "backup");
      expect(filesAt(ann.path("backup"))).toEqual({ "app.db": "written" });
    },
  );

  test("if the outer directory ignores the inner one, and is downloaded", async () => {
    ann.sh(`${DATABASE}; echo data > .tepuiignore`);
    const db = await ann.run(["data:/data"]);
    exec(db, "/data", "echo theirs > table");
    await ann.remove(await ann.run([".:/app"]));
    cluster.stop(db.Id);
    await ann.download(".");
    await ann.start(db);
    for (const files of [filesAt(ann.path("data")), seen(db, "/data")])
      expect(files).toEqual({ index: "1", table: "theirs" });
  });

  test("if docker run precedes Compose", async () => {
    exec(await ann.run(["data:/data"], null), "/data", "echo 1 > table");
    expect(seen(await ann.run(["data:/data"]), "/data")).toEqual({ table: "1" });
    expect(seen(await bob.run(["data:/data"]), "/data")).toEqual({ table: "1" });
  });

  test("if the project's data lies in each member's source", async () => {
    for (const desk of [ann, bob]) desk.sh(`${REPOSITORY}; echo .git > .tepuiignore; mkdir data`);
    const [app, db] = [await ann.run([".:/app"]), await ann.run(["data:/data"])];
    exec(db, "/data", "echo 1 > table");
    bob.sh("echo bob > src/main");
    const other = await bob.run([".:/app"]);
    for (const each of [app, other]) expect(seen(each, "/app/data")).toEqual({ table: "1" });
    expect([seen(app, "/app/src").main, seen(other, "/app/src").main]).toEqual(["1", "bob"]);
    for (const each of [app, other]) cluster.remove(each.Id);
    await ann.upload(".");
    expect(seen(db, "/data")).toEqual({ table: "1" });
  });
});

test("unused mirrors are collected, unless containers have written to them", async () => {
  ann.sh(
    `${REPOSITORY}; for name in used written clean chosen; do cp -r src $name; done; git add .; ${DATABASE}; mkdir other; touch other/a`,
  );
  await ann.choose("chosen", "source");
  await ann.run(["used:/a"]);
  const gone = await ann.run(["written:/a", "clean:/b", "chosen:/c", "data:/d", "other:/e"]);
  exec(gone, "/a", "touch only-here");
  await ann.remove(gone);
  const names = () => cluster.volumes.map((volume) => volume.split("_").at(-2)).toSorted();
  await collectUnusedMirrors(cluster.engine);
  expect(names()).toHaveLength(6);
  cluster.nowMs += MIRROR_UNUSED_MS;
  await collectUnusedMirrors(cluster.engine);
  expect(names()).toEqual(["data", "other", "used", "written"]);
  expect((await ann.kinds()).chosen).toBe("source");
  await ann.remove(await ann.run(["clean:/b"]));
  expect(await ann.call("POST", "/volumes/prune")).toMatchObject({
    VolumesDeleted: [expect.stringContaining("clean")],
  });
});
