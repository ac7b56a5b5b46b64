// Interleaves local edits and deletions, writes of a container, killed proxies, crashes of the agent and the commands of two
// workstations. No copy may be a mix of two others, lose a container's write, or be out of date without a word.
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { exclusively } from "../../../../../src/agents/volumes/named-data.ts";
import { finishUpload, STAGED } from "../../../../../src/agents/volumes/uploads/journal.ts";
import { errorMessage } from "../../../../../src/kernel/errors.ts";
import { fc } from "../../../../support/seeded.ts";
import { type Desk, filesAt, type Site, startSite } from "./desk.ts";

const STARTS = {
  empty: "mkdir data",
  ignored: "mkdir data; echo 0 | tee data/a data/b data/c; echo /data > .gitignore",
  untracked: "mkdir data; echo 0 | tee data/a data/b data/c",
};
const ACTIONS = {
  edit: 8,
  delete: 1,
  wipe: 1,
  write: 8,
  up: 6,
  restart: 4,
  down: 1,
  kill: 2,
  crash: 2,
  upload: 2,
  download: 2,
};

const STEP = fc.record({
  action: fc.oneof(
    ...Object.entries(ACTIONS).map(([name, weight]) => ({
      weight,
      arbitrary: fc.constant(name as keyof typeof ACTIONS),
    })),
  ),
  user: fc.constantFrom("ann" as const, "ann" as const, "ann" as const, "bob" as const),
  mount: fc.constantFrom("data" as const, "data" as const, "src" as const),
  file: fc.constantFrom("a", "b", "c", "sub/d"),
  bytes: fc.integer({ min: 0, max: 1 }),
});
type Step = typeof STEP extends fc.Arbitrary<infer Value> ? Value : never;

const textAt = (path: string) => JSON.stringify(filesAt(path));

class Model {
  readonly #site: Site;
  #container: { readonly Id: string; readonly desk: Desk } | undefined;
  #count = 0;
  /** The states of the data that one writer has made, and those of them that the cluster has had. */
  readonly #whole = new Set(["{}"]);
  readonly #inCluster = new Set(["{}"]);
  /** The cluster's data, while it has a container's write that no command has taken or given up. */
  #unsaved: string | undefined;
  /** For each workstation, the states of its data about which it was told, and whether its latest command failed with that. */
  readonly #told = new Set<string>();
  readonly #hasJustFailed = new Set<Desk>();
  /** The files of each workstation's mirror that a container wrote last, with what the workstation had then. */
  readonly #written = new Map<string, string | undefined>();

  constructor(site: Site) {
    this.#site = site;
    this.#whole.add(textAt(site.ann.path("data")));
  }

  async apply(step: Step): Promise<void> {
    const { action, user, mount, file } = step;
    const desk = this.#site[user];
    const local = desk.path(`${mount}/${file}`);
    if (action === "edit") this.#write(local);
    else if (action === "delete") rmSync(local, { force: true });
    else if (action === "wipe") rmSync(desk.path("data"), { recursive: true, force: true });
    else if (action === "write") await this.#writeInContainer(step);
    else if (action === "down") await this.#down(desk);
    else if (action === "upload" || action === "download") await this.#replace(desk, action);
    else if (action === "kill" || action === "crash") await this.#interrupt(desk, step);
    else await this.#command(desk, action);
    if (["edit", "delete"].includes(action)) this.#whole.add(textAt(desk.path("data")));
    for (const each of [this.#site.ann, this.#site.bob])
      expect(this.#whole, "a workstation's data is whole").toContain(textAt(each.path("data")));
    await this.#withData((path) => {
      expect(this.#whole, "the cluster's data is whole").toContain(textAt(path));
      if (this.#unsaved !== undefined)
        expect(textAt(path), "no write of a container is lost").toBe(this.#unsaved);
      this.#inCluster.add(textAt(path));
    });
  }

  #write(path: string): void {
    mkdirSync(dirname(path), { recursive: true });
    // All versions have one size, so only their content tells them apart.
    writeFileSync(path, `${++this.#count}`.padStart(200, "v"));
  }

  /** As at a launch, no upload is being moved into place meanwhile. */
  async #withData(use: (path: string) => void): Promise<void> {
    const { cluster } = this.#site;
    for (const directory of cluster.volumes
      .filter((name) => name.includes("_data_"))
      .map((name) => cluster.dataOf(name)))
      await exclusively(directory, () => finishUpload(directory).then(() => use(join(directory, "files"))));
  }

  async #writeInContainer({ mount, file }: Step): Promise<void> {
    const { cluster } = this.#site;
    const { Id = "", desk } = this.#container ?? {};
    if (desk === undefined || cluster.container(Id).status !== "running") return;
    if (mount === "data")
      return await this.#withData((path) => {
        this.#write(join(path, file));
        this.#unsaved = textAt(path);
        this.#whole.add(this.#unsaved);
      });
    const mirror = cluster.pathIn(Id, "/src");
    await exclusively(dirname(mirror), async () => {
      await finishUpload(dirname(mirror));
      const key = desk.path(`src/${file}`);
      if (!this.#written.has(key) || filesAt(mirror)[file] === filesAt(desk.path("src"))[file])
        this.#written.set(key, filesAt(mirror)[file]);
      this.#write(join(mirror, file));
    });
  }

  async #down(desk: Desk): Promise<void> {
    if (this.#container !== undefined) await desk.remove(this.#container);
    this.#container = undefined;
  }

  async #replace(desk: Desk, action: "upload" | "download"): Promise<void> {
    if (this.#container !== undefined) this.#site.cluster.stop(this.#container.Id);
    const error = await desk[action]("data").then(() => undefined, errorMessage);
    if (error !== undefined)
      return expect(error).toMatch(
        /during the download|none of your containers|does not exist|no container has started/,
      );
    await this.#withData((path) => {
      // An edit that was on its way may arrive after a download.
      const expected =
        action === "download" && this.#unsaved === undefined
          ? [textAt(path), ...this.#inCluster]
          : [textAt(path)];
      expect(expected, `both copies are equal after the ${action}`).toContain(textAt(desk.path("data")));
    });
    this.#unsaved = undefined;
  }

  async #restoreSource(desk: Desk): Promise<void> {
    this.#site.cluster.faults = {};
    await desk.restartProxy();
    await this.#down(desk);
    await desk.upload("src");
    for (const key of this.#written.keys()) if (key.startsWith(desk.directory)) this.#written.delete(key);
  }

  async #interrupt(desk: Desk, { action, bytes }: Step): Promise<void> {
    const { cluster } = this.#site;
    const fail = () => {
      if (action === "kill") desk.stopProxy();
      throw new Error("interrupted");
    };
    const hasJournal = () =>
      cluster.volumes.some((name) => existsSync(join(cluster.dataOf(name), STAGED, "discarding")));
    cluster.faults =
      action === "kill"
        ? { onChunk: (at) => at >= bytes * 500 && fail() }
        : { onStep: () => hasJournal() && fail() };
    await this.#command(desk, "up", true);
    cluster.faults = {};
    await desk.restartProxy();
  }

  /** Compose creates a replacement before it removes a container. */
  async #send(desk: Desk, action: "up" | "restart", output: string[]): Promise<void> {
    const former = this.#container;
    if (former?.desk === desk)
      return void (await (action === "up" ? desk.startStopped() : desk.restart(former)));
    const { Id, Warnings } = await desk.create(["src:/src", "data:/data"]);
    output.push(Warnings.join());
    if (former !== undefined) this.#site.cluster.remove(former.Id);
    this.#container = { Id, desk };
    await desk.start({ Id });
  }

  async #command(desk: Desk, action: "up" | "restart", isInterrupted = false): Promise<void> {
    const output: string[] = [];
    const error = await this.#send(desk, action, output).then(() => undefined, errorMessage);
    const data = textAt(desk.path("data"));
    const isReported = /without your version|never merged/.test([...output, error].join());
    if (isReported || this.#hasJustFailed.has(desk)) this.#told.add(desk.directory + data);
    if (error !== undefined) {
      if (isReported) this.#hasJustFailed.add(desk);
      if (!isInterrupted) expect(error, "a refusal names a remedy").toMatch(/tepui docker (upload|download)/);
      if (error.includes("have both changed")) await this.#restoreSource(desk);
      return;
    }
    this.#hasJustFailed.delete(desk);
    const { Id = "" } = this.#container ?? {};
    await this.#withData((path) => {
      expect(this.#site.cluster.pathIn(Id, "/data"), "every member gets the same data").toBe(path);
      const isKnown =
        data === textAt(path) || this.#inCluster.has(data) || this.#told.has(desk.directory + data);
      expect(isKnown, `the local data ${data} has arrived or was reported`).toBe(true);
    });
    const [mine, theirs] = [filesAt(desk.path("src")), this.#site.seen({ Id }, "/src")];
    for (const file of new Set([...Object.keys(mine), ...Object.keys(theirs)])) {
      const key = desk.path(`src/${file}`);
      if (mine[file] === theirs[file]) this.#written.delete(key);
      // A container's version stays until the workstation's changes.
      else
        expect(
          this.#written.has(key) && this.#written.get(key) === mine[file],
          `src/${file} is up to date`,
        ).toBe(true);
    }
  }
}

const FIRST_UP: Step = { action: "up", user: "ann", mount: "data", file: "a", bytes: 0 };

test.each([
  ["empty", 3],
  ["ignored", 3],
  ["untracked", 8],
] as const)(
  "no copy is mixed or silently out of date, if ./data is %s",
  { timeout: 300_000 },
  async (start, numRuns) => {
    const stepsOf = fc.array(STEP, { minLength: 30, maxLength: 30 });
    const property = fc.property(fc.boolean(), stepsOf, async (hasBobData, steps) => {
      const site = await startSite();
      try {
        site.ann.sh(
          `mkdir src; echo 0 | tee src/a src/b src/kept; git init -q; git add src; ${STARTS[start]}`,
        );
        cpSync(site.ann.directory, site.bob.directory, { recursive: true });
        if (!hasBobData) site.bob.sh("rm -r data");
        const model = new Model(site);
        for (const step of [FIRST_UP, ...steps]) await model.apply(step);
      } finally {
        site.close();
      }
    });
    await fc.assert(property, { numRuns, endOnFailure: true, plugins: [fc.unbiased()] });
  },
);
