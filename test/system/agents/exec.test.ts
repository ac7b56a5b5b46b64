// `tepui exec` on real processes: streams, exit codes, terminals.
// Guards: nothing.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startTestCluster, TEPUI_COMMAND, type TestCluster } from "../../support/cluster.ts";
import { startTepui, tepui } from "../../support/tepui.ts";

let cluster: TestCluster;
let task: ReturnType<typeof startTepui>;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1 });
  await cluster.ready();
  const args = ["run", "--master", cluster.apis.join(), "--name", "web", "--", "exec sleep 1000"];
  task = startTepui(args);
  await eventually("the task to run", async () => {
    const tried = await exec(["true"]);
    if (tried.code !== 0) throw new Error(`${tried.stderr}${task.stderr()}`);
    return true;
  });
});

afterAll(async () => {
  task.child.kill("SIGTERM");
  await cluster.destroy();
});

const exec = (args: readonly string[], flags: readonly string[] = []) =>
  tepui(["exec", "--master", cluster.apis.join(), ...flags, "web", ...args]);

test("forwards the command's output and exit code", async () => {
  const done = await exec(["sh", "-c", 'echo "$NAME"; echo wrong >&2; exit 7'], ["-e", "NAME=a value"]);
  expect(done).toMatchObject({ code: 7, stdout: "a value\n", stderr: "wrong\n" });
  expect(await exec(["no-such-program"])).toMatchObject({ code: 1, stdout: "" });
});

test("forwards all of stdin", async () => {
  const [program = "", ...before] = TEPUI_COMMAND;
  const child = spawn(program, [...before, "exec", "-i", "--master", cluster.apis.join(), "web", "wc", "-c"]);
  let output = "";
  child.stdout.on("data", (bytes) => {
    output += bytes;
  });
  child.stdin.end("x".repeat(3_000_000));
  expect((await once(child, "exit"))[0]).toBe(0);
  expect(output.trim()).toBe("3000000");
});

test("allocates a terminal and forwards its size and input", async () => {
  const args = [
    "exec",
    "-it",
    "--master",
    cluster.apis.join(),
    "web",
    "sh",
    "-c",
    "tty; stty size; read x; exit $x",
  ];
  const session = inTerminal(args);
  await eventually("the size of the terminal", () => session.screen().includes("31 97"));
  expect(session.screen()).toContain("/dev/pts/");
  session.type("5\r");
  expect(await session.ended).toBe(5);
});

/** Runs `tepui` in a terminal with 31 rows and 97 columns. */
function inTerminal(args: readonly string[]) {
  const line = [...TEPUI_COMMAND, ...args].map((word) => `'${word}'`).join(" ");
  const inner = `stty rows 31 cols 97; exec ${line}`;
  const child = spawn("script", ["-qefc", inner, "/dev/null"], { env: { ...process.env, SHELL: "/bin/sh" } });
  let output = "";
  child.stdout.on("data", (bytes) => {
    output += bytes;
  });
  return {
    screen: () => output,
    type: (keys: string) => void child.stdin.write(keys),
    ended: once(child, "exit").then(([code]) => code as number),
  };
}

test("run -it gives the task a terminal that supports attach and detach and survives an agent restart", async () => {
  const master = ["--master", cluster.apis.join()];
  const script = 'stty size; printf "name: "; while read x; do echo "<$x>"; [ "$x" = end ] && exit 6; done';
  const first = inTerminal(["run", "-it", "--name", "shell", ...master, "--", script]);
  await eventually("the prompt", () => first.screen().includes("name: "));
  expect(first.screen()).toContain("31 97");
  const second = inTerminal(["attach", ...master, "shell"]);
  await eventually("the replayed prompt", () => second.screen().includes("name: "));
  second.type("two\r");
  await eventually("the echo in both terminals", () =>
    [first, second].every(({ screen }) => screen().includes("<two>")),
  );
  second.type("\x10\x11");
  expect(await second.ended).toBe(0);
  const [agent] = cluster.agents;
  await agent?.stop("SIGKILL");
  await eventually("the disconnect message", () =>
    first.screen().includes("lost the connection to the agent"),
  );
  agent?.start();
  await eventually("the final echo", async () => {
    first.type("end\r");
    return first.screen().includes("<end>");
  });
  expect(await first.ended).toBe(6);
});

test("cp copies files to and from a task under the given names", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-cp-"));
  const copy = (from: string, to: string) => tepui(["cp", "--master", cluster.apis.join(), from, to]);
  await mkdir(join(dir, "site/deep"), { recursive: true });
  await writeFile(join(dir, "site/deep/a & b.txt"), "content\n");
  expect(await copy(join(dir, "site"), "web:.")).toMatchObject({ code: 0, stderr: "" });
  expect(await copy("web:site/deep/a & b.txt", join(dir, "back.txt"))).toMatchObject({
    code: 0,
    stderr: "",
  });
  expect(await readFile(join(dir, "back.txt"), "utf8")).toBe("content\n");
  expect(await copy("web:nothing", dir)).toMatchObject({ code: 1 });
  await rm(dir, { recursive: true });
});

test("run -i forwards stdin to a new task and exits with its exit code", async () => {
  const [program = "", ...before] = TEPUI_COMMAND;
  const args = ["run", "-i", "--master", cluster.apis.join(), "--", "cat; exit 4"];
  const child = spawn(program, [...before, ...args]);
  let output = "";
  child.stdout.on("data", (bytes) => {
    output += bytes;
  });
  child.stdin.end("piped\n");
  expect((await once(child, "exit"))[0]).toBe(4);
  expect(output).toBe("piped\n");
});

test("stop kills the task", async () => {
  const stopped = await tepui(["stop", "--master", cluster.apis.join(), "web"]);
  expect(stopped).toMatchObject({ code: 0, stderr: "" });
  expect(await task.ended).toMatchObject({ stderr: expect.stringContaining("TASK_KILLED") });
  expect(await exec(["true"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("is no longer running"),
  });
});
