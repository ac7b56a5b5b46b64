// Tests `tepui job` while the process that launched the tasks is killed.
// Guards: nothing.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { type CommandResult, tepui } from "../../support/tepui.ts";

let cluster: TestCluster;

beforeEach(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1, hasServices: true });
  await cluster.ready();
});

afterEach(() => cluster?.destroy());

function job(...args: readonly string[]): Promise<CommandResult> {
  const services = ["--services", cluster.services?.api ?? "", "--master", cluster.apis[0] ?? ""];
  return tepui(["job", ...args.slice(0, 1), ...services, ...args.slice(1)]);
}

test("runs each task once, starts the dependent job and keeps the output", async () => {
  const inDir = (name: string) => join(cluster.dataDirectory, name);
  const [file, started, go] = [inDir("jobs.yaml"), inDir("begun"), inDir("go")];
  const many = `echo $TEPUI_INDEX >> ${started}; until [ -e ${go} ]; do sleep 0.1; done; echo done $TEPUI_INDEX`;
  await writeFile(
    file,
    `- { id: next, run: { cmd: echo after, cpus: 0.1, mem: 32 }, dependencies: [{ id: many }] } # comes after
- { id: many, run: { cmd: ${JSON.stringify(many)}, cpus: 0.1, mem: 32, instances: 3 } }`,
  );
  await eventually("the jobs to be created", async () => (await job("apply", file)).code === 0);
  expect((await job("run", "--name", "many", "-d")).code).toBe(0);
  const marks = async () => (await readFile(started, "utf8")).trim().split("\n").sort();
  await eventually("all tasks to run", async () => (await marks()).length === 3);
  process.kill(cluster.services?.pid() ?? 0, "SIGKILL");
  await writeFile(go, "");
  await eventually("the next job to have run", async () => /after/.test((await job("logs", "next")).stdout));
  expect((await job("runs", "many")).stdout).toMatch(/ succeeded /);
  expect((await job("logs", "many")).stdout).toBe("done 0\ndone 1\ndone 2\n");
  expect(await marks()).toEqual(["0", "1", "2"]);
});
