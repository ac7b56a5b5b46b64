// Tests `tepui ps`, `logs` and `top` against a running task.
// Guards: nothing.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../support/cluster.ts";
import { type RunningCommand, startTepui, tepui } from "../support/tepui.ts";

let cluster: TestCluster;
let web: RunningCommand;
let master: readonly string[];
let resumeFile: string;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1 });
  master = ["--master", (await cluster.ready()).api];
  // The task pauses after its third line, so that `logs --tail` reads a file that does not grow.
  resumeFile = join(cluster.dataDirectory, "resume");
  const pause = `while [ $i = 3 ] && [ ! -e ${resumeFile} ]; do sleep 0.1; done`;
  const script = `i=0; while :; do i=$((i + 1)); echo "err $i" >&2; echo "line $i"; ${pause}; sleep 0.1; done`;
  web = startTepui(["run", ...master, "--name", "web", "--", script]);
  await eventually(
    "the task to write",
    () => web.stdout().includes("line 3\n") && web.stderr().includes("err 3\n"),
  );
});

afterAll(async () => {
  web.child.kill("SIGKILL");
  await cluster.destroy();
});

test("ps lists the task, top shows its usage, and logs prints all or the tail of its output", async () => {
  const [ps, none, top, logs, tail] = await Promise.all([
    tepui(["ps", ...master, "web"]),
    tepui(["ps", ...master, "nothing", "--json"]),
    tepui(["top", ...master, "--json"]),
    tepui(["logs", ...master, "web"]),
    tepui(["logs", ...master, "--tail", "1", "--stderr", "web"]),
  ]);
  expect(ps.stdout).toMatch(/^web-\S+ +web +run web +\S+ +running /m);
  expect(none.stdout).toBe("[]\n");
  expect(JSON.parse(top.stdout)).toMatchObject([{ name: "web", memoryLimitBytes: 32 * 1024 * 1024 }]);
  expect(logs.stdout).toMatch(/^line 1\nline 2\n/);
  expect(logs.stderr).toMatch(/^err 1\nerr 2\n/);
  expect(tail).toMatchObject({ code: 0, stdout: "", stderr: "err 3\n" });
});

test("logs -f misses no line across an agent restart and exits with the task", async () => {
  await writeFile(resumeFile, "");
  const [agent] = cluster.agents;
  const logs = startTepui(["logs", ...master, "-f", "web"]);
  await eventually("the first lines", () => logs.stdout().includes("line 3\n"));
  await agent?.stop("SIGKILL");
  await eventually("the disconnect message", () =>
    logs.stderr().includes("lost the connection to the agent"),
  );
  expect((await tepui(["logs", ...master, "web"])).stderr).toContain("tepui: cannot reach agent 127.");
  agent?.start();
  await eventually("the reconnect message", () => logs.stderr().includes("reconnected to the agent"));
  web.child.kill("SIGINT");
  const { code, stdout } = await logs.ended;
  const lines = stdout.trimEnd().split("\n");
  expect(lines).toEqual(lines.map((_, i) => `line ${i + 1}`));
  expect(code).toBe(0);
});
