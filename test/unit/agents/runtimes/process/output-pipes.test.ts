// The output of real shims and cleanup commands, without cgroups or root.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { ProcessTable } from "../../../../../src/agents/runtimes/proc.ts";
import { Cleanups, saveCleanup } from "../../../../../src/agents/runtimes/process/cleanup.ts";
import { waitUntilCopied } from "../../../../../src/agents/runtimes/process/output-pipes.ts";
import { findShimPerl } from "../../../../../src/agents/runtimes/process/perl-shim.ts";
import { parseStarted } from "../../../../../src/agents/runtimes/process/records.ts";
import { ShimLauncher } from "../../../../../src/agents/runtimes/process/shim-launcher.ts";
import { type ShimOptions, shimScript } from "../../../../../src/agents/runtimes/process/shim-script.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { asMillis } from "../../../../../src/kernel/ids.ts";
import { type Clock, type Logger, silentLogger } from "../../../../../src/kernel/ports.ts";

const PERL = await findShimPerl();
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
const readState = (name: string) => readFileSync(join(dir, name), "utf8");

/** Time stops after a second, so that the timeout cannot end a wait. */
function clockWithoutTimeout(): Clock {
  const endMs = nodeClock.monotonicMs() + 1_000;
  return { ...nodeClock, monotonicMs: () => asMillis(Math.min(nodeClock.monotonicMs(), endMs)) };
}

/** Resolves when the agent would report the exit. */
async function runShim(
  perl: string | undefined,
  command: string,
  changes: Partial<ShimOptions> = {},
): Promise<void> {
  const script = join(dir, "run.sh");
  const argv = ["/bin/sh", "-c", command];
  const shim = { ...OPTIONS, id: "c1", dir, cgroups: [], pipesOutput: true, argv, ...changes };
  if (perl === undefined) writeFileSync(script, shimScript(shim));
  writeFileSync(join(dir, "exit"), "---\n");
  await new Promise((onExit, reject) => {
    const launcher = new ShimLauncher({ setsid: "setsid", perl, clock: nodeClock, onExit });
    onTestFinished(() => launcher.stop());
    launcher.launch({ shim, script, sandbox }).catch(reject);
  });
  const session = parseStarted(readState("started"))?.shim.pid ?? 0;
  const table = new ProcessTable();
  await waitUntilCopied(dir, () => table.sessionMembers(session), clockWithoutTimeout());
}

describe.each(PERL === undefined ? ["shell"] : ["shell", "Perl"])("a %s shim", (kind) => {
  const run = (command: string, changes?: Partial<ShimOptions>) =>
    runShim(kind === "Perl" ? PERL : undefined, command, changes);

  test("a task that reopens its streams keeps its earlier output", async () => {
    await run(REOPENS);
    expect([read("stdout"), read("stderr")]).toEqual(["1\n2\n3\n", "a\nb\n3\n"]);
  });

  test("output arrives at once, and what others append to the files stays", async () => {
    await run("printf 1; until [ -s stdout ]; do sleep 0.01; done; echo 2 >>stdout; echo pull >>stderr");
    expect([read("stdout"), read("stderr")]).toEqual(["12\n", "pull\n"]);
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

  test("a process that has escaped can still write after the exit", async () => {
    const late = "echo >escaped; until [ -e go ]; do sleep 0.01; done; echo late";
    await run(`setsid timeout 60 sh -c '${late}' & until [ -s escaped ]; do sleep 0.01; done`);
    writeFileSync(join(sandbox, "go"), "");
    await expect.poll(() => read("stdout"), { timeout: 30_000 }).toBe("late\n");
  });

  test.each([
    ["exit 7", "007\n"],
    ["kill -s KILL $$", "137\n"],
    ["exec >&- 2>&-; sleep 0.05; exit 3", "003\n"],
    ["kill -s TERM $PPID; sleep 600 & exit 0", "000\n"],
  ])("records the exit of `%s`", async (command, code) => {
    await run(command);
    expect(readState("exit")).toBe(code);
  });

  test("records a program that cannot be executed", async () => {
    await run("", { argv: [join(sandbox, "missing")] });
    expect([readState("exit"), read("stderr")]).toEqual(["127\n", expect.stringContaining("No such file")]);
  });

  test("the command leads a session, reads no input and ignores no signal", async () => {
    await run("cat; cut -d ' ' -f 6 /proc/$$/stat; echo $PPID; grep SigIgn /proc/$$/status");
    const started = parseStarted(readState("started"));
    expect(read("stdout")).toBe(
      `${started?.command.pid}\n${started?.shim.pid}\nSigIgn:\t${"0".repeat(16)}\n`,
    );
  });

  test("the command gets exactly its environment", async () => {
    await run("", { argv: ["/usr/bin/env", "-0"], environment: { A: "", B: "é\n'$x", "a.b": "0" } });
    expect(read("stdout").split("\0").sort()).toEqual(["", "A=", "B=é\n'$x", "a.b=0"]);
  });

  test("has the argument by which a restarted agent finds it", async () => {
    await run("cat /proc/$PPID/cmdline");
    expect(read("stdout").split("\0")).toContain(join(dir, "run.sh"));
    expect(read("stdout")).not.toContain("  ");
  });

  test("joins a cgroup as a thread where the kernel allows that", async () => {
    const cgroups = ["v1", "v2"].map((name) => join(sandbox, name));
    const files = ["v1/tasks", "v1/cgroup.procs", "v2/cgroup.procs"];
    for (const cgroup of cgroups) mkdirSync(cgroup);
    for (const file of files) writeFileSync(join(sandbox, file), "");
    await run("true", { cgroups });
    expect(files.map((file) => read(file).trim())).toEqual(["0", "", "0"]);
  });

  test("does not run a command that cannot join its cgroup", async () => {
    await expect(run("echo ran", { cgroups: [join(sandbox, "missing")] })).rejects.toThrow("exited with 125");
    expect(read("stdout")).toBe("");
  });
});

test.skipIf(PERL === undefined)(
  "a NUL byte is refused, because it would shift the fields of a request to Perl",
  async () => {
    await expect(runShim(PERL, "true", { environment: { A: "\0" } })).rejects.toThrow("NUL");
  },
);

test("a task without pipes, like those of earlier releases, ends", async () => {
  await runShim(undefined, "echo old", { pipesOutput: false });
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
