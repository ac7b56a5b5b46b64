// The commands that a new user tries without reading the help.
// Guards: nothing.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { captureOutput } from "../../src/cli/output/terminal.ts";
import { loadProgram } from "../../src/cli/program.ts";
import { eventually, startTestCluster, type TestCluster } from "../support/cluster.ts";
import { startTepui, tepui } from "../support/tepui.ts";

const FILES = {
  site: "{ id: site, instances: 2, cpus: 0.1, mem: 32, cmd: 'echo out; echo err >&2; exec sleep 600', upgradeStrategy: { minimumHealthCapacity: 0 } }",
  job: "{ id: sitemap, run: { cmd: echo done, cpus: 0.1, instances: 2 } }",
  invalid: "{ id: bad, run: { cpus: -1 } }",
};

let cluster: TestCluster;
let dir: string;

/** Runs in this process, which is faster. A word that starts with @ is one of FILES. */
async function run(line: string): Promise<string> {
  const args = line.split(" ").map((word) => word.replace(/^@(.*)/, join(dir, "$1.yaml")));
  const { program, resolved } = await loadProgram(args);
  return await captureOutput(async () => void (await program.parseAsync(resolved, { from: "user" })));
}

const logs = (words: string) => ["logs", "--master", cluster.apis.join(), ...words.split(" ")];

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-guessed-"));
  for (const [name, text] of Object.entries(FILES)) await writeFile(join(dir, `${name}.yaml`), text);
  cluster = await startTestCluster({ masters: 1, agents: 1, hasServices: true });
  await cluster.ready();
  vi.stubEnv("TEPUI_MASTER", cluster.apis.join());
  await eventually("the services to start", () => run("services ls").then(() => run("jobs ls")));
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster.destroy();
  await rm(dir, { recursive: true });
});

test("apply takes services and jobs, and applies nothing if one is invalid", async () => {
  await expect(run("apply")).rejects.toThrow("missing required argument 'file'");
  await expect(run("apply -f @site -f @invalid")).rejects.toThrow("invalid.yaml");
  expect(JSON.parse(await run("apply --dry-run --json @site @job"))).toMatchObject({
    services: { changes: [{ id: "/site", kind: "new" }] },
    jobs: { changes: [{ id: "sitemap", kind: "new" }] },
  });
  expect(await run("apply -f @job @site")).toContain(
    "services:\n  /site is running\njobs:\n  /sitemap created\n",
  );
  expect(await run("service apply -f @site")).toBe("no changes\n");
  expect(await run("job apply -f @job")).toBe("no changes\n");
});

test("show prints one object, and version the version", async () => {
  for (const line of ["volume create data --size 10", "quota set eng --limit cpus:1", "weights set eng=2"])
    await run(line);
  expect(await run("agent show S0")).toMatch(
    /^state: +active$.*^allocated: .*cpus:0.2.*^tasks: +site, site$/ms,
  );
  expect(await run("volume show /data")).toMatch(/^size: +10 MB$.*^used by: +no task$/ms);
  expect(JSON.parse(await run("volumes inspect data --json"))).toMatchObject({ name: "data", sizeMb: 10 });
  await expect(run("volume show dtaa")).rejects.toThrow("did you mean data?");
  expect(await run("quotas get eng")).toMatch(/^limits: +cpus:1$/m);
  expect(await run("weight show eng")).toMatch(/^weight: +2$/m);
  expect(await run("master show m1")).toMatch(/^is leader: +true$/m);
  expect(await run("framework describe marathon")).toMatch(/^tasks: +2$/m);
  expect(await run("version")).toMatch(/^\d+\.\d+\.\d+\n$/);
});

test("why suggests a name, in a cluster and in a log", async () => {
  await expect(run("why stie")).rejects.toThrow("did you mean /site?");
  await expect(
    run(`why --log ${join(cluster.dataDirectory, cluster.masters[0]?.name ?? "")} sitmap`),
  ).rejects.toThrow("did you mean /sitemap?");
});

test("logs prints all tasks of one service or job, and follows them until they exit", async () => {
  const following = startTepui(logs("-f site"));
  await eventually("the output of both instances", () => following.stdout() === "out\nout\n");
  await run("service scale site 0");
  const { code, stderr } = await following.ended;
  expect([code, new Set(stderr.match(/==> .* <==/g)).size]).toEqual([0, 2]);
  expect(await tepui(logs("--stderr site"))).toMatchObject({
    stdout: "",
    stderr: expect.stringMatching(/^==> .*\nerr\n[^=]*$/),
  });
  await run("job start sitemap");
  await eventually("the job's output", async () => (await tepui(logs("sitemap"))).stdout === "done\ndone\n");
  await expect(run("logs sit")).rejects.toThrow("matches 4 tasks");
});

test("a daemon's name with a subcommand works in the bundled program", async () => {
  expect((await tepui(["agent", "ls", "--master", cluster.apis.join()])).stdout).toMatch(/-S0 .* active/);
});

test("rollback says what to use in place of a version's number", async () => {
  await expect(run("service rollback site --to v1")).rejects.toThrow("tepui service show site lists");
});
