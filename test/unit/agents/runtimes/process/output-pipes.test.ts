// The output of real shims and cleanup commands, without cgroups or root.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { ProcessTable } from "../../../../../src/agents/runtimes/proc.ts";
import { Cleanups, saveCleanup } from "../../../../../src/agents/runtimes/process/cleanup.ts";
import { waitUntilCopied } from "../../../../../src/agents/runtimes/process/output-pipes.ts";
import { parseStarted } from "../../../../../src/agents/runtimes/process/records.ts";
import { ShimLauncher } from "../../../../../src/agents/runtimes/process/shim-launcher.ts";
import { shimScript } from "../../../../../src/agents/runtimes/process/shim-script.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { asId, asMillis } from "../../../../../src/kernel/ids.ts";
import { type Clock, type Logger, silentLogger } from "../../../../../src/kernel/ports.ts";

const OPTIONS = { setsid: "setsid", env: "env", oomScoreAdj: 1000, environment: { PATH: "/usr/bin:/bin" } };
const REOPENS = "echo 1; echo 2 >/dev/stdout; echo a >&2; echo b >/proc/self/fd/2; echo 3 | tee /dev/stderr";

let sandbox: string;
let dir: string;

beforeEach(() => {
  sandbox = mkdtempSync(join(tmpdir(), "output-pipes-"));
  dir = join(sandbox, "it's state");
  mkdirSync(dir);
});

afterEach(() => rmSync(sandbox, { recursive: true }));

const read = (name: string) => readFileSync(join(sandbox, name), "utf8");

/** Time stops after a second, so that the timeout cannot end a wait. */
function clockWithoutTimeout(): Clock {
  const endMs = nodeClock.monotonicMs() + 1_000;
  return { ...nodeClock, monotonicMs: () => asMillis(Math.min(nodeClock.monotonicMs(), endMs)) };
}

/** Resolves when the agent would report the exit. */
async function run(command: string, pipesOutput = true): Promise<void> {
  const script = join(dir, "run.sh");
  const argv = ["/bin/sh", "-c", command];
  writeFileSync(script, shimScript({ ...OPTIONS, id: "c1", dir, cgroups: [], pipesOutput, argv }));
  await new Promise((onExit, reject) => {
    const launcher = new ShimLauncher({ setsid: "setsid", clock: nodeClock, onExit });
    onTestFinished(() => launcher.stop());
    launcher.launch({ id: asId("c1"), script, sandbox }).catch(reject);
  });
  const shim = parseStarted(readFileSync(join(dir, "started"), "utf8"))?.shim.pid ?? 0;
  const table = new ProcessTable();
  await waitUntilCopied(dir, () => table.sessionMembers(shim), clockWithoutTimeout());
}

test("a task that reopens its streams keeps its earlier output", async () => {
  await run(REOPENS);
  expect([read("stdout"), read("stderr")]).toEqual(["1\n2\n3\n", "a\nb\n3\n"]);
});

test("a task inherits none of the shim's other descriptors", async () => {
  await run("ls /proc/$$/fd; true");
  expect(read("stdout").match(/^\d$/gm)).toEqual(["0", "1", "2"]);
});

test("the output is complete at the exit, although a process that has escaped holds the pipes", async () => {
  const escaped =
    "setsid sh -c 'echo $$ >escaped; exec sleep 600' & until [ -s escaped ]; do sleep 0.01; done";
  await run(`${escaped}; head -c 3000000 /dev/zero; printf end >&2`);
  const output = [read("stdout").length, read("stderr")];
  process.kill(Number(read("escaped")), "SIGKILL");
  expect(output).toEqual([3_000_000, "end"]);
});

test("a task without pipes, like those of earlier releases, ends", async () => {
  await run("echo old", false);
  expect(read("stdout")).toBe("old\n");
});

test("a cleanup command keeps the executor's output and its exit code, and does not wait for its children", async () => {
  for (const name of ["stdout", "stderr"]) writeFileSync(join(sandbox, name), "before\n");
  const warnings: unknown[] = [];
  const logger: Logger = { ...silentLogger, warn: (_, fields) => void warnings.push(fields) };
  await saveCleanup(dir, `sleep 600 & ${REOPENS}; exit 7`, sandbox, OPTIONS);
  await new Cleanups(nodeClock, logger).run(dir, "boot");
  expect([read("stdout"), read("stderr")]).toEqual(["before\n1\n2\n3\n", "before\na\nb\n3\n"]);
  expect(warnings).toEqual([{ dir, status: 7 }]);
});
