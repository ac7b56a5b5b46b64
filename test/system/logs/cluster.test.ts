// Task output through the CLI, for containers and plain processes: rotation, an agent crash, timestamps and crashes.
// Guards: nothing.
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { chooseRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { sandboxFile, sandboxOf } from "../../support/sandboxes.ts";
import { startTepui, tepui } from "../../support/tepui.ts";

const MEBIBYTE = 1024 * 1024;
const KINDS = ["container", "process"] as const;
const SMALL = ["--cpus", "0.1", "--mem", "32"];

let directory: string;
let runtime: Awaited<ReturnType<typeof chooseRuntime>>;
let cluster: TestCluster;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-logs-"));
  runtime = await chooseRuntime("containerd", directory);
  const agentFlags = [...runtime.agentFlags, "--task-log-max-size", "100k", "--task-log-max-files", "2"];
  cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags, hasServices: true });
  await cluster.ready();
});

afterAll(async () => {
  await cluster?.destroy();
  await runtime?.close();
  await rm(directory, { recursive: true });
});

const env = () => ({ TEPUI_MASTER: cluster.apis[0] ?? "", TEPUI_SERVICES: cluster.services?.api ?? "" });
const start = (...args: readonly string[]) => startTepui(args, { env: env() });
const cli = (...args: readonly string[]) => tepui(args, { env: env() });
const image = (kind: string) => (kind === "container" ? ["--image", runtime.image ?? ""] : []);
const waitFor = (file: string) => `until [ -e "$MESOS_SANDBOX/${file}" ]; do sleep 0.05; done`;
const diskBytes = async (path: string) => (await stat(path)).blocks * 512;
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => `${from + i}\n`).join("");

function run(name: string, flags: readonly string[], script: string) {
  return start("run", "--name", name, ...SMALL, ...flags, "--", "sh", "-c", script);
}

test("retains 2 MB of 60 MB with max-size=1m and max-file=2, while tepui run prints all", async () => {
  const flags = [...image("container"), "--log-opt", "max-size=1m", "--log-opt", "max-file=2"];
  const line = `${"x".repeat(99)}\n`;
  const result = await run("big", flags, `yes ${line.trim()} | head -c 60000000`).ended;
  expect([result.code, result.stdout.length]).toEqual([0, 60_000_000]);
  const path = await sandboxFile(cluster, "big-*", "stdout");
  await eventually("the rotation", async () => (await diskBytes(path)) <= 2 * MEBIBYTE + 8_192);
  const { stdout } = await cli("logs", "big");
  expect(stdout.length).toBeGreaterThanOrEqual(MEBIBYTE);
  expect(stdout.length).toBeLessThanOrEqual(2 * MEBIBYTE);
  expect(stdout.replaceAll(line, "")).toBe("");
  const download = await fetch(
    `http://${cluster.agents[0]?.api}/files/download?${new URLSearchParams({ path })}`,
  );
  expect((await download.text()) === stdout).toBe(true);
});

test.concurrent("run -i gives a container's own process the input and its end", async () => {
  const args = ["run", "-i", ...SMALL, ...image("container"), "--", "sh", "-c", "cat; echo $$; exit 4"];
  const { code, stdout } = await tepui(args, { env: env(), inside: ["sh", "-c", 'seq 100000 | "$@"', "sh"] });
  expect([code, stdout === `${numbers(1, 100_000)}1\n`]).toEqual([4, true]);
});

test.concurrent.each(KINDS)("prints both streams of a %s in order, with timestamps", async (kind) => {
  const name = `order-${kind}`;
  const task = run(name, image(kind), `echo a; ${waitFor("b")}; echo b >&2; ${waitFor("c")}; echo c`);
  await eventually("the first line", () => task.stdout() === "a\n");
  const sandbox = await sandboxOf(cluster, `${name}-*`);
  await writeFile(join(sandbox, "b"), "");
  await eventually("the second line", () => /^b$/m.test(task.stderr()));
  await writeFile(join(sandbox, "c"), "");
  await task.ended;
  const inside = ["sh", "-c", '"$@" 2>&1', "sh"];
  const { stdout } = await tepui(["logs", "-t", name], { env: env(), inside });
  expect(stdout).toMatch(/^\S+Z a\n\S+Z b\n\S+Z c\n$/);
  const [, second = ""] = stdout.match(/\S+Z/g) ?? [];
  expect(await cli("logs", "--since", second, name)).toMatchObject({ stdout: "c\n", stderr: "b\n" });
});

test.concurrent("an attached terminal misses no line across rotations", async () => {
  const script = `echo ready; ${waitFor("go")}; seq 1 100000; ${waitFor("more")}; seq 100001 200000`;
  const task = run("terminal", ["-t"], script);
  // On a busy machine, the first lines could be rotated before the terminal is attached.
  await eventually("the terminal", () => task.stdout().includes("ready"));
  const sandbox = await sandboxOf(cluster, "terminal-*");
  await writeFile(join(sandbox, "go"), "");
  await eventually("the first lines", () => task.stdout().includes("\n100000\r"));
  await eventually("a rotation", async () => (await diskBytes(join(sandbox, "stdout"))) < 220_000);
  await writeFile(join(sandbox, "more"), "");
  const output = (await task.ended).stdout.replaceAll("\r", "");
  const summary = `${output.length} characters: ${output.slice(0, 40)} … ${output.slice(-40)}`;
  expect(output === `ready\n${numbers(1, 200_000)}`, summary).toBe(true);
});

test.concurrent("an attached terminal repeats no line if its reader is slow", async () => {
  // The second part fills the pipe, so that the third is still queued when the task exits.
  const parts = ["1 9000", "9001 12000", "12001 12003"].map((range) => `seq ${range}; sleep 0.3`);
  const script = `${waitFor("go")}; ${parts.join("; ")}; touch ${directory}/written`;
  const args = ["run", "--name", "slow", "-t", ...SMALL, "--", "sh", "-c", `echo ready; ${script}`];
  const reader = `head -n 1; until [ -e ${directory}/written ]; do sleep 0.05; done; sleep 2; cat`;
  const task = startTepui(args, { env: env(), inside: ["sh", "-c", `"$@" | { ${reader}; }`, "sh"] });
  await eventually("the terminal", () => task.stdout().includes("ready"));
  await writeFile(join(await sandboxOf(cluster, "slow-*"), "go"), "");
  const output = (await task.ended).stdout.replaceAll("\r", "");
  expect(output === `ready\n${numbers(1, 12_003)}`, output.slice(-60)).toBe(true);
});

test.concurrent("service logs includes the crashed instance, and --previous selects it", async () => {
  const flag = join(directory, "crashed");
  const script = `[ -e ${flag} ] && { echo healthy; exec sleep 600; }; touch ${flag}; echo panic; exit 1`;
  await cli("service", "run", "--name", "flaky", ...SMALL, "--", "sh", "-c", script);
  await eventually(
    "both instances",
    async () => (await cli("service", "logs", "flaky")).stdout === "panic\nhealthy\n",
  );
  const results = await Promise.all([
    cli("service", "logs", "--previous", "flaky"),
    cli("logs", "-p", "flaky"),
  ]);
  expect(results.map(({ stdout }) => stdout)).toEqual(["panic\n", "panic\n"]);
});

test.concurrent("job logs --previous prints the run before the latest", async () => {
  const [file, runs] = [join(directory, "job.json"), join(directory, "runs")];
  const cmd = `echo >>${runs}; echo run $(wc -l <${runs})`;
  await writeFile(file, JSON.stringify({ id: "twice", run: { cmd, cpus: 0.1, mem: 32 } }));
  await eventually("the job to be created", async () => (await cli("job", "apply", file)).code === 0);
  for (const number of [1, 2])
    expect((await cli("job", "run", "--name", "twice")).stdout).toBe(`run ${number}\n`);
  expect((await cli("job", "logs", "-p", "-t", "twice")).stdout).toMatch(/^\S+Z run 1\n$/);
});

test("followers miss and repeat no line across rotations and an agent crash", async () => {
  const script = `seq 1 100000; ${waitFor("down")}; seq 100001 200000; touch "$MESOS_SANDBOX/written"; ${waitFor("up")}; seq 200001 300000`;
  const tasks = await Promise.all(
    KINDS.map(async (kind) => {
      const name = `count-${kind}`;
      const task = run(name, image(kind), script);
      await eventually("the first lines", () => task.stdout().endsWith("\n100000\n"));
      const follower = start("logs", "-f", "--tail", "3", name);
      await eventually("the follower's lines", () => follower.stdout().endsWith("\n100000\n"));
      const sandbox = await sandboxOf(cluster, `${name}-*`);
      await eventually("a rotation", async () => (await diskBytes(join(sandbox, "stdout"))) < 220_000);
      return { name, task, follower, sandbox };
    }),
  );
  await cluster.agents[0]?.stop("SIGKILL");
  for (const { name, sandbox } of tasks) {
    await writeFile(join(sandbox, "down"), "");
    await sandboxFile(cluster, `${name}-*`, "written");
  }
  cluster.agents[0]?.start();
  for (const { sandbox } of tasks) await writeFile(join(sandbox, "up"), "");
  for (const { task, follower, sandbox } of tasks) {
    expect((await task.ended).stdout === numbers(1, 300_000)).toBe(true);
    expect((await follower.ended).stdout === numbers(99_998, 300_000)).toBe(true);
    await eventually(
      "a rotation after the crash",
      async () => (await diskBytes(join(sandbox, "stdout"))) < 220_000,
    );
  }
});
