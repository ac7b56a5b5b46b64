// Installs the output of `npm pack` in an empty directory and uses it as a user would. The main package is also
// installed from a git URL.
// Guards: nothing.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { chmod, cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePorts } from "../../support/cluster.ts";

const root = join(import.meta.dirname, "../../..");
const run = promisify(execFile);
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-package-"));
});
afterAll(() => rm(dir, { recursive: true, force: true }));

/** npm and the package's programs run with the Node that runs the test. */
function environment(): NodeJS.ProcessEnv {
  return { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH ?? ""}` };
}

/** Packs the main package, the SDK and create-tepui, and returns the tarball paths. */
async function archives(): Promise<readonly string[]> {
  const packages = [".", "./packages/sdk", "./packages/create-tepui"];
  const args = ["pack", "--silent", "--pack-destination", dir, ...packages];
  const { stdout } = await run("npm", args, { cwd: root, env: environment() });
  const { version } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
  const names = [`tepui-${version}.tgz`, `tepui-sdk-${version}.tgz`, `create-tepui-${version}.tgz`];
  expect(stdout.trim().split("\n").slice(-names.length)).toEqual(names);
  return names.map((name) => join(dir, name));
}

/** Creates a git repository from the working tree, including uncommitted changes. */
async function repository(): Promise<string> {
  const made = join(dir, "repository");
  await run("git", ["init", "--quiet", made]);
  const git = [
    "--git-dir",
    join(made, ".git"),
    "--work-tree",
    root,
    "-c",
    "user.name=t",
    "-c",
    "user.email=t@t",
  ];
  await run("git", [...git, "add", "--all"]);
  await run("git", [...git, "commit", "--quiet", "--message", "all"], { maxBuffer: 1 << 26 });
  return `git+file://${made}`;
}

/** Creates a project with only this package installed. */
async function projectWith(source: string): Promise<string> {
  const user = await mkdtemp(join(dir, "user-"));
  const project = { name: "user", private: true, type: "module" };
  await writeFile(join(user, "package.json"), JSON.stringify(project));
  await install(user, source);
  return user;
}

/** Scaffolds a project with a scheduler and its test. */
async function newProject(): Promise<string> {
  const [tepui = "", sdk = "", creator = ""] = await archives();
  const args = ["exec", "--yes", "--package", creator, "--", "create-tepui", "my-framework"];
  await run("npm", args, { cwd: dir, env: environment() });
  const user = join(dir, "my-framework");
  await install(user, tepui, sdk);
  return user;
}

async function install(user: string, ...sources: readonly string[]): Promise<void> {
  const args = ["install", "--silent", "--no-audit", "--no-fund", ...sources];
  await run("npm", args, { cwd: user, env: environment() });
}

/**
 * Returns a hash of each installed file, excluding runtime caches and the Java drivers, which are included only if they
 * were built. The commit differs too, because the test makes a repository of its own.
 */
async function contentOf(user: string): Promise<ReadonlyMap<string, string>> {
  const installed = join(user, "node_modules", "tepui");
  const all = await readdir(installed, { recursive: true, withFileTypes: true });
  const paths = all
    .filter((each) => each.isFile())
    .map(({ parentPath, name }) => relative(installed, join(parentPath, name)));
  const contents = paths
    .filter((path) => !/^dist\/(\.cache\/|java\/|COMMIT$)/.test(path))
    .map(async (path) => {
      const bytes = await readFile(join(installed, path));
      return [path, createHash("sha256").update(bytes).digest("hex")] as const;
    });
  return new Map((await Promise.all(contents)).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

describe("installed from the packed archive", () => {
  let user: string;
  const inUser = (program: string, ...args: string[]) =>
    run(program, args, { cwd: user, env: environment() });

  beforeAll(async () => {
    user = await newProject();
  }, 400_000);

  test("the CLI prints its version and help and runs the example job", async () => {
    const { stdout: version } = await inUser("npx", "tepui", "--version");
    expect(version).toMatch(/^\d+\.\d+\.\d+\n$/);
    const { stdout: help } = await inUser("npx", "tepui", "master", "--help");
    expect(help).toContain("--data-dir");
    expect((await inUser("npx", "tepui", "agent", "ls", "--help")).stdout).toContain("tepui agents list");
    const port = String(await freePorts());
    const args = ["--once", "--port", port, "--runtime", "process"];
    const { stdout } = await inUser("npx", "tepui", "up", ...args);
    expect(stdout).toContain("all 40 tasks finished");
  }, 300_000);

  test("the agent client can be imported", async () => {
    const program = 'import { connectToAgents } from "tepui/sdk/agent"; console.log(typeof connectToAgents);';
    await writeFile(join(user, "agents.js"), program);
    expect((await inUser(process.execPath, "agents.js")).stdout).toBe("function\n");
  });

  test("the SDK can be imported and has type declarations", async () => {
    const program =
      'import { Framework, runTasks } from "tepui/sdk"; console.log(typeof Framework, typeof runTasks);';
    await writeFile(join(user, "framework.js"), program);
    const { stdout } = await inUser(process.execPath, "framework.js");
    expect(stdout).toBe("function function\n");
    const wrong = 'import { Framework } from "tepui/sdk"; new Framework({ masters: [5050], name: "typed" });';
    await writeFile(join(user, "typed.ts"), wrong);
    const compiler = join(root, "node_modules/typescript-7/bin/tsc");
    const args = ["--noEmit", "--module", "nodenext", "--types", "", "--skipLibCheck", "typed.ts"];
    const refused = await inUser(process.execPath, compiler, ...args).catch((error: unknown) => error);
    expect(refused).toMatchObject({
      stdout: expect.stringMatching(/^typed\.ts\(1,\d+\): error TS2322: [^\n]*\n$/),
    });
  });

  test("the scheduler of a new project passes its test", async () => {
    const { stdout } = await inUser("npm", "test", "--", "--test-reporter=tap", "--test-name-pattern=seed 1");
    expect(stdout).toMatch(/^ok \d+ - each item runs once, seed 1$/m);
  }, 120_000);

  test("the guide's simulation test finds the scheduler's bug, and passes with the fix", async () => {
    const page = await readFile(join(root, "docs", "guides", "testing-a-framework.md"), "utf8");
    const [copies = "", program = "", fixed = ""] = [...page.matchAll(/^```js\n([\s\S]*?)^```$/gm)].map(
      ([, code = ""]) => code,
    );
    const run = async (scheduler: string): Promise<string> => {
      await writeFile(join(user, "copies.js"), scheduler);
      await writeFile(
        join(user, "copies.test.js"),
        program.replace("[1, 2, 3]", "[3]").replace("seed }", "seed, shrinkFor: 0 }"),
      );
      const ended = inUser(process.execPath, "--test", "--test-reporter=tap", "copies.test.js");
      return (await ended.catch((error: { readonly stdout: string }) => error)).stdout;
    };
    const found = await run(copies);
    expect(found).toMatch(/\d !== 3/);
    expect(found).toMatch(/simulation: seed "3", \d+ faults?.*\n\s+\{ fault: "/);
    const old = / {2}async #updated\(status\) \{[\s\S]*?\n {2}\}\n/;
    expect(copies).toMatch(old);
    expect(await run(copies.replace(old, () => fixed))).toContain("\nok 1 ");
  }, 120_000);

  test("the guide's application test fails for a lost zone and passes with the fix, without root", async () => {
    const page = await readFile(join(root, "docs", "guides", "testing-an-application.md"), "utf8");
    const [shop = "", program = ""] = [...page.matchAll(/^```(?:yaml|js)\n([\s\S]*?)^```$/gm)].map(
      ([, code = ""]) => code,
    );
    // Shrinking has a limit in real time, which a busy machine exceeds.
    await writeFile(join(user, "shop.test.js"), program.replace("seeds: 10,", '$& shrinkFor: "2 minutes",'));
    // Another user may be unable to reach the test's Node, or to write to its temporary directory.
    await cp(process.execPath, join(dir, "node"));
    await chmod(dir, 0o1777);
    const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
    const runWith = async (definition: string): Promise<string> => {
      await writeFile(join(user, "shop.yaml"), definition);
      const options = { cwd: user, env: { TMPDIR: dir }, ...nobody };
      const ended = run(join(dir, "node"), ["--test", "--test-reporter=tap", "shop.test.js"], options);
      return (await ended.catch((error: { readonly stdout: string }) => error)).stdout;
    };
    expect(await runWith(shop)).toMatch(/has 1 healthy.*seed "\d+", 1 fault.*fault: "zone lost"/s);
    expect(await runWith(shop.replace("instances: 3", "instances: 4"))).toContain("\nok 1 ");
  }, 300_000);

  test("the gang example has valid types and passes its simulation test", async () => {
    await cp(join(user, "node_modules/tepui/examples/gang"), join(user, "gang"), { recursive: true });
    const compiler = join(root, "node_modules/typescript-7/bin/tsc");
    const types = ["--types", "node", "--typeRoots", join(root, "node_modules/@types"), "--skipLibCheck"];
    const args = ["--noEmit", "--strict", "--module", "nodenext", "--allowImportingTsExtensions", ...types];
    await inUser(process.execPath, compiler, ...args, "gang/main.ts", "gang/gang.test.ts");
    const { stdout } = await inUser(process.execPath, "--test", "--test-reporter=tap", "gang/gang.test.ts");
    expect(stdout).toContain("\nok 1 ");
  }, 120_000);

  test("installing from a git URL gives identical files", async () => {
    const byGit = await projectWith(await repository());
    expect(await contentOf(byGit)).toEqual(await contentOf(user));
    const { stdout: commit } = await run("git", ["-C", join(dir, "repository"), "rev-parse", "HEAD"]);
    expect(await readFile(join(byGit, "node_modules/tepui/dist/COMMIT"), "utf8")).toContain(commit.trim());
  }, 400_000);

  test("contains no sources, tests or recordings", async () => {
    const held = await readdir(join(user, "node_modules", "tepui"));
    expect(held.sort()).toEqual([
      "CHANGELOG.md",
      "LICENSE",
      "NOTICE",
      "README.md",
      "bin",
      "dist",
      "docs",
      "examples",
      "monitoring",
      "package.json",
    ]);
  });
});
