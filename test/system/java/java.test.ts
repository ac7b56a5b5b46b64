// Builds and tests the Java drivers with Maven, then runs an unmodified libmesos framework on them across a leader
// failover.
// Guards: nothing.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { findJavaDriver } from "../../../src/host/java-driver.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";

const run = promisify(execFile);
const root = join(import.meta.dirname, "../../..");
const NUMBERS = 20;
/** Maven may have to fetch its plugins first. Milliseconds. */
const BUILD_MS_MAX = 900_000;
/** The driver's own timeout ends a silent stream no sooner. */
const MISSED_HEARTBEATS_MS_MIN = 30_000;

let cluster: TestCluster;
/** The `java` arguments that precede the class name. */
let program: readonly string[];

beforeAll(async () => {
  const build = await once(
    spawn(process.execPath, [join(root, "scripts/build-java.ts")], { stdio: "inherit" }),
    "exit",
  );
  expect(build, "Maven's output is above").toEqual([0, null]);
  cluster = await startTestCluster({ masters: 3, agents: 2, cpus: 2 });
  await cluster.ready();
  const jar = await findJavaDriver("shaded-protobuf");
  const classes = join(cluster.dataDirectory, "classes");
  const sources = ["Squares.java", "RunOnce.java"].map((name) => join(import.meta.dirname, name));
  await run("javac", ["-cp", jar, "-d", classes, ...sources]);
  program = ["-cp", `${jar}:${classes}`, "-XX:TieredStopAtLevel=1"];
}, BUILD_MS_MAX);

afterAll(() => cluster.destroy());

test("the framework in docs/guides/java-frameworks.md runs a command", async () => {
  const { stdout } = await run("java", [...program, "RunOnce", cluster.apis.join(), "true"]);
  expect(stdout).toContain("TASK_FINISHED");
});

test("a framework that knows only the leader leaves it when it hangs", async () => {
  const leader = await cluster.leader();
  const pid = leader.pid() as number;
  onTestFinished(() => void process.kill(pid, "SIGCONT"));
  await runSquares([leader.api], async (child) => {
    process.kill(pid, "SIGSTOP");
    const timer = setTimeout(() => child.kill(), MISSED_HEARTBEATS_MS_MIN);
    child.stdout?.on("data", (text) => String(text).includes("reregistered") && clearTimeout(timer));
  });
});

test("a framework that uses the Mesos Java API finishes across a leader failover", async () => {
  await runSquares(cluster.apis, async () => (await cluster.leader()).stop("SIGKILL"));
});

async function runSquares(
  masters: readonly string[],
  fail: (child: ChildProcess) => Promise<unknown>,
): Promise<void> {
  const squares = [...program, "Squares"];
  const args = [`zk://${cluster.apis[0]}/mesos`, String(NUMBERS), `java ${squares.join(" ")}`];
  const env = { ...process.env, TEPUI_MASTER: masters.join() };
  const child = spawn("java", [...squares, ...args], { env, stdio: ["ignore", "pipe", "inherit"] });
  const exit = once(child, "exit");
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line);
    if (isResult(line) && lines.filter(isResult).length === NUMBERS / 4) await fail(child);
  }
  expect(await exit).toEqual([0, null]);
  const results = Array.from({ length: NUMBERS }, (_, i) => `${i} squared is ${i * i}`);
  expect(lines.filter(isResult).sort()).toEqual(results.sort());
  // A busy machine may have several elections.
  expect(new Set(lines.filter((line) => !isResult(line)))).toEqual(
    new Set(["registered", "reregistered", "done"]),
  );
}

function isResult(line: string): boolean {
  return line.includes(" squared is ");
}
