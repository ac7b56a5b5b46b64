// Runs the tutorial and the example schedulers on an isolated machine. The tutorial kills a master, so it cannot
// share a cluster with the other examples.
// Guards: a main workflow.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Daemon, Machine } from "../../machines/machine.ts";
import { createSite, type Site } from "../../machines/site.ts";
import { eventually } from "../../support/cluster.ts";
import { examplesIn, linkBuiltPackage, ROOT } from "./examples.ts";

const TUTORIAL = "docs/start/tutorial.md";
const START_TIMEOUT_MS = 100_000;
const FRAMEWORK_GUIDE = "docs/guides/writing-a-framework.md";
/** A block of code, and the file name at the end of the sentence before it. */
const NAMED_BLOCK = /`([\w.-]+\.(?:ts|mjs))`:\n\n(?:<!--[^\n]*-->\n)?```[jt]s\n(.*?)^```$/gms;

const [start = "", ...steps] = examplesIn(TUTORIAL, await readFile(join(ROOT, TUTORIAL), "utf8")).flatMap(
  ({ commands }) => commands,
);

let site: Site;
let machine: Machine;
let up: Daemon;

beforeAll(async () => {
  site = await createSite("tutorial", 1);
  machine = assertDefined(site.servers[0], "a server");
  await linkBuiltPackage(machine.home);
  up = machine.start("up", start.replace("npm start --", "tepui up").split(" "));
  const isReady = () => up.log().includes("The cluster is running");
  await eventually("the cluster to start", isReady, START_TIMEOUT_MS, up.log);
});

afterAll(async () => {
  await up?.stop();
  await site?.destroy();
});

test("the tutorial's service survives a killed leader, and the log replays the failover", async () => {
  // `set -e` alone would overlook a failure on the left of `&&`.
  const script = steps.map((step) => `${step}\n[ $? = 0 ]`);
  await writeFile(
    join(machine.home, "tutorial.sh"),
    [`. '${join(import.meta.dirname, "prelude.sh")}'`, ...script].join("\n"),
  );
  const { code, stdout, stderr } = await machine.shell("bash tutorial.sh");
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain("hello\n".repeat(3));
  expect(stdout).toContain("2 squared is 4\n");
  expect(stdout).toContain(`same tasks\n${"hola\n".repeat(3)}`);
  const [, killed] = /(m\d) exited unexpectedly \(SIGKILL\)/.exec(up.log()) ?? [];
  expect(stdout).toMatch(new RegExp(`^4\n.*^> LeaderElected (?!${killed}).*^${killed}\n3\n`, "ms"));
  expect(stdout).toContain("tasks.running >= 3: changed from false to true");

  const [, restart = ""] = /To start it again, run: (.+)/.exec(up.log()) ?? [];
  await machine.run(restart);
  const answers = async () => {
    const { stdout: json } = await machine.shell("tepui members list --json");
    return json.match(/"answers": *true/g)?.length === 3;
  };
  await eventually("the killed master to respond", answers, START_TIMEOUT_MS, up.log);
});

test("the README's scheduler runs its five tasks and exits", async () => {
  await saveFilesOf("README.md");
  const output = await machine.run(`${process.execPath} squares.ts`);
  expect(output.match(/^square-\d.* TASK_FINISHED$/gm)).toHaveLength(5);
});

test("the guide's first framework runs the command that the guide submits", async () => {
  await saveFilesOf(FRAMEWORK_GUIDE);
  const [submit = ""] = /^curl -X PUT .+/m.exec(await readFile(join(ROOT, FRAMEWORK_GUIDE), "utf8")) ?? [];
  const framework = machine.start("once", [process.execPath, "once.mjs"]);
  const isAccepted = async () => (await machine.shell(`${submit} --fail`)).code === 0;
  await eventually("the workload to be accepted", isAccepted, START_TIMEOUT_MS, framework.log);
  const hasFinished = async () =>
    (await machine.run("curl localhost:8090/v1/workloads/hello")).includes('"finished"');
  await eventually("its task to finish", hasFinished, START_TIMEOUT_MS, framework.log);
  await framework.stop();
});

test("the guide's scheduler files pass their simulation test and launch three tasks", async () => {
  await saveFilesOf(FRAMEWORK_GUIDE);
  expect(await machine.run(`${process.execPath} keep-running.test.ts`)).toContain("passed");

  const scheduler = machine.start("scheduler", [process.execPath, "main.ts"]);
  const hasThreeCopies = async () => {
    const tasks = await machine.run("tepui ps --master 127.0.0.1:5050,127.0.0.1:5060");
    return tasks.match(/^copy-.* running /gm)?.length === 3;
  };
  await eventually("three copies to run", hasThreeCopies, START_TIMEOUT_MS, scheduler.log);
  await scheduler.stop();
});

async function saveFilesOf(page: string): Promise<void> {
  for (const [, name = "", code = ""] of (await readFile(join(ROOT, page), "utf8")).matchAll(NAMED_BLOCK))
    await writeFile(join(machine.home, name), code);
}
