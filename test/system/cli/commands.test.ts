// Tests the output and exit codes of the `tepui` CLI with real processes.
// Guards: nothing.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { eventually, startTestCluster, TEPUI_COMMAND, type TestCluster } from "../../support/cluster.ts";
import { startTepui, tepui } from "../../support/tepui.ts";
import { losingFirstLaunch } from "./losing-proxy.ts";

const COMMANDS = [
  "up",
  "master",
  "agent",
  "state",
  "run",
  "ps",
  "logs",
  "top",
  "members",
  "agents",
  "roles",
  "quota",
  "weights",
  "log",
];
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-cli-"));
});

afterAll(() => rm(dir, { recursive: true, force: true }));

describe("help and usage", () => {
  test("help --all lists every command, and each command documents its flags with defaults and environment variables", async () => {
    const help = await tepui(["help", "--all"]);
    expect(help).toMatchObject({ code: 0, stderr: "" });
    for (const command of COMMANDS) expect(help.stdout).toMatch(new RegExp(`^  ${command}\\b`, "m"));
    const master = (await tepui(["master", "--help"])).stdout.replaceAll(/\s+/g, " ");
    expect(master).toContain("marked unreachable (default: 30, env: TEPUI_AGENT_RECONNECT_TIMEOUT)");
    expect(master).toContain("TEPUI_DATA_DIR");
    const up = (await tepui(["up", "--help"])).stdout.replaceAll(/\s+/g, " ");
    expect(up).toContain("(default: 5050, env: TEPUI_PORT)");
    for (const flag of ["--masters", "--agents", "--port", "--data-dir", "--runtime", "--once"]) {
      expect(up).toContain(flag);
    }
  });

  test.each([
    [["nonsense"], "unknown command 'nonsense'"],
    [["state", "--nonsense"], "unknown option '--nonsense'"],
    [["run"], "missing required argument 'command'"],
    [["up", "--masters", "0"], "It must be a whole number from 1 to 9."],
    [["up", "--runtime", "vm"], "Allowed choices are auto, containerd, process."],
    [["run", "--cpus", "0.0001", "--", "true"], "greater than 0 with at most three decimals"],
  ])("%j exits with 2, explains the error and points to --help", async (args, advice) => {
    const { code, stderr } = await tepui(args);
    expect(stderr).toContain(advice);
    expect(stderr).toContain("--help");
    expect(code).toBe(2);
  });

  test("names the address and suggests a fix when there is no cluster", async () => {
    const { code, stderr } = await tepui(["state", "--master", "127.0.0.1:9"]);
    expect(code).toBe(1);
    expect(stderr).toContain("127.0.0.1:9");
    expect(stderr).toContain("--master");
    const log = await tepui(["log", "cat", dir]);
    expect(log.code).toBe(1);
    expect(log.stderr).toContain("specify a master's data directory");
  });
});

test("a master that fails to start exits even with an open IPC channel to its parent", async () => {
  await writeFile(join(dir, "file"), "");
  const [program = "", ...before] = TEPUI_COMMAND;
  const args = [...before, "master", "--data-dir", join(dir, "file")];
  const child = spawn(program, args, { stdio: ["ignore", "ignore", "pipe", "ipc"] });
  const [code] = await once(child, "exit");
  expect(code).toBe(1);
});

describe("with a cluster", () => {
  let cluster: TestCluster;
  let master: string[];

  beforeAll(async () => {
    cluster = await startTestCluster({ masters: 3, agents: 1 });
    master = ["--master", cluster.apis.join(",")];
    await cluster.ready();
  });

  afterAll(() => cluster.destroy());

  const run = (...args: string[]) => tepui(["run", ...master, "--name", "job", "--", ...args]);

  test("run streams a task's output and reports its states", async () => {
    const args = ["run", ...master, "--name", "slow", "--", "echo one; echo two >&2; sleep 2; echo three"];
    const slow = startTepui(args);
    const firstLines = () => slow.stdout() === "one\n" && slow.stderr().includes("two\n");
    await eventually("the first lines while it runs", firstLines);
    expect(slow.child.exitCode).toBeNull();
    const { code, stdout, stderr } = await slow.ended;
    expect({ code, stdout }).toEqual({ code: 0, stdout: "one\nthree\n" });
    expect(stderr).toContain("TASK_RUNNING");
    expect(stderr).toContain("TASK_FINISHED");
  });

  test("run exits with the task's exit code, or 128 plus its signal", async () => {
    const [three, argv, killed] = await Promise.all([
      run("echo last words >&2; exit 3"),
      run("/bin/sh", "-c", 'echo "$1 $2"', "sh", "a b", "$HOME"),
      run("kill -TERM $$"),
    ]);
    expect(three.code).toBe(3);
    expect(three.stderr).toMatch(/last words\n.*TASK_FAILED: Command exited with status 3\n$/s);
    expect({ code: argv.code, stdout: argv.stdout }).toEqual({ code: 0, stdout: "a b $HOME\n" });
    expect(killed.code).toBe(128 + 15);
  });

  test("run prints every line once, regardless of when the task exits", async () => {
    const ends = [0.1, 0.2, 0.3, 0.4].map((seconds) => run(`echo a; sleep ${seconds}; echo b`));
    for (const { code, stdout } of await Promise.all(ends))
      expect({ code, stdout }).toEqual({ code: 0, stdout: "a\nb\n" });
  });

  test("Ctrl-C on run kills the task", async () => {
    const long = startTepui(["run", ...master, "--name", "long", "--", "echo begun; sleep 1000"]);
    await eventually("the task to run", () => long.stdout().includes("begun"));
    long.child.kill("SIGINT");
    const { code, stderr } = await long.ended;
    expect(code).toBe(130);
    expect(stderr).toContain("TASK_KILLED");
  });

  test("after a lost launch, run prints the output of the next one, and can kill it", async () => {
    const runLosing = async (...args: string[]) => {
      const proxy = await losingFirstLaunch((await cluster.leader()).api);
      onTestFinished(proxy.close);
      return { proxy, ...startTepui(["run", "--master", proxy.address, ...args]) };
    };
    const [short, session, terminal, long] = [
      await runLosing("--", "echo hello; exit 3"),
      await runLosing("--interactive", "--", "echo inside; exit 4"),
      await runLosing("--tty", "--", "echo shown; exit 5"),
      await runLosing("--", "echo begun; sleep 1000"),
    ];
    expect(await short.ended).toMatchObject({ code: 3, stdout: "hello\n" });
    expect(await session.ended).toMatchObject({ code: 4, stdout: "inside\n" });
    expect(await terminal.ended).toMatchObject({ code: 5, stdout: "shown\r\n" });
    await eventually("the task to run", () => long.stdout().includes("begun"));
    long.child.kill("SIGINT");
    expect(await long.ended).toMatchObject({ code: 130, stderr: expect.stringContaining("TASK_KILLED") });
    expect([short, session, terminal, long].map(({ proxy }) => proxy.hasLostLaunch())).toEqual(
      Array(4).fill(true),
    );
  });

  test.each([
    ["is lost and no other offer comes", { isClusterFull: true }],
    ["is rejected and would be repeated", { isRejected: true }],
  ])("Ctrl-C ends run if the launch then %s", async (_, loss) => {
    const meanwhile = () => {
      command.child.kill("SIGINT");
      return eventually("the kill", () => command.stderr().includes("killing the task"));
    };
    const proxy = await losingFirstLaunch((await cluster.leader()).api, { ...loss, meanwhile });
    onTestFinished(proxy.close);
    const command = startTepui(["run", "--master", proxy.address, "--", "sleep 1000"]);
    onTestFinished(() => void command.child.kill("SIGKILL"));
    await expect.poll(() => command.child.exitCode, { timeout: 20_000 }).toBe(130);
  });

  test("state shows members, agents, frameworks and tasks, in tables and as JSON", async () => {
    const long = startTepui([
      "run",
      ...master,
      "--name",
      "shown",
      "--cpus",
      "0.5",
      "--",
      "echo begun; sleep 1000",
    ]);
    await eventually("the task to run", () => long.stdout().includes("begun"));
    const tables = await tepui(["state", ...master]);
    const json = await tepui(["state", ...master, "--json"]);
    long.child.kill("SIGINT");
    await long.ended;

    expect(tables.code).toBe(0);
    for (const name of ["m1", "m2", "m3"])
      expect(tables.stdout).toMatch(new RegExp(`^${name} .*(leader|follower)`, "m"));
    expect(tables.stdout).toMatch(/\bleader\b/);
    expect(tables.stdout).toMatch(/active +0\.5\/4 +32\/1024/);
    expect(tables.stdout).toMatch(/run shown .*connected/);
    expect(tables.stdout).toMatch(/^shown-.*TASK_RUNNING/m);
    const state = JSON.parse(json.stdout) as {
      members: { id: string; status: { role: string } }[];
      leader: string;
      state: { get_state: { get_tasks: { tasks: { name: string; state: string }[] } } };
    };
    expect(state.members.filter(({ status }) => status.role === "leader").map(({ id }) => id)).toEqual([
      state.leader,
    ]);
    expect(state.state.get_state.get_tasks.tasks).toMatchObject([{ name: "shown", state: "TASK_RUNNING" }]);
  });

  test("flags override environment variables, which override the config file", async () => {
    const unreachable = "127.0.0.1:9";
    const right = cluster.apis[0] ?? unreachable;
    const config = join(dir, "config.json");
    await writeFile(config, JSON.stringify({ master: right }));
    const byFile = ["state", "--config", config];
    expect((await tepui(byFile)).code).toBe(0);
    expect((await tepui(["state"], { env: { TEPUI_CONFIG: config } })).code).toBe(0);
    expect((await tepui(byFile, { env: { TEPUI_MASTER: unreachable } })).code).toBe(1);
    expect((await tepui(["state"], { env: { TEPUI_MASTER: right } })).code).toBe(0);
    expect((await tepui(["state", "--master", unreachable], { env: { TEPUI_MASTER: right } })).code).toBe(1);
    await writeFile(config, JSON.stringify({ mastre: right }));
    const unknown = await tepui(byFile);
    expect(unknown.code).toBe(2);
    expect(unknown.stderr).toContain(
      'unknown setting "mastre"; did you mean "master"? valid settings: master, watch, json',
    );
  });

  test("log ls and log cat read the log of a running master, and of a stopped one", async () => {
    await run("true");
    const [follower] = cluster.masters.filter((each) => each.name !== "m1");
    const directory = join(cluster.dataDirectory, follower?.name ?? "");
    const ls = await tepui(["log", "ls", directory]);
    expect(ls).toMatchObject({ code: 0, stderr: "" });
    expect(ls.stdout).toMatch(/^segment .* 1–\d+ +\d+$/m);
    const running = await tepui(["log", "cat", directory]);
    expect(running).toMatchObject({ code: 0, stderr: "" });
    const lines = running.stdout.trimEnd().split("\n");
    expect(lines[0]).toMatch(/^\d+ \d+ \d{4}-\d\d-\d\dT[\d:.]+Z ClusterFounded cluster [0-9a-f-]{36}$/);
    expect(running.stdout).toMatch(/TaskLaunched job-\S+ of \S+ on \S+ with cpus:0\.1; mem:32/);
    await follower?.stop("SIGTERM");
    const stopped = await tepui(["log", "cat", directory]);
    expect(stopped.stdout.startsWith(running.stdout)).toBe(true);
    const some = await tepui(["log", "cat", directory, "--from", "2", "--to", "3", "--json"]);
    const events = some.stdout
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as { index: number; kind: string });
    expect(new Set(events.map(({ index }) => index))).toEqual(new Set([2, 3]));
    expect(events[0]?.kind).toBe("ClusterFounded");
    follower?.start();
  });
});
