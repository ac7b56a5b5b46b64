import { execFileSync } from "node:child_process";
import { mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { ContainerSpec } from "../../../../../src/agents/runtime.ts";
import { parseExit, parseStarted } from "../../../../../src/agents/runtimes/process/records.ts";
import { ShimLauncher } from "../../../../../src/agents/runtimes/process/shim-launcher.ts";
import { startShim } from "../../../../../src/agents/runtimes/process/shim-process.ts";
import { quote, shimScript } from "../../../../../src/agents/runtimes/process/shim-script.ts";
import { SpawnThrottle } from "../../../../../src/agents/runtimes/spawn-throttle.ts";
import { assertValidSpec } from "../../../../../src/agents/runtimes/validate-spec.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { asId } from "../../../../../src/kernel/ids.ts";
import { fc } from "../../../../support/seeded.ts";

const options = {
  id: "c1",
  dir: "/records/it's",
  oomScoreAdj: 100,
  pipesOutput: true,
  cgroups: ["/sys/fs/cgroup/cpu/tepui/a"],
  setsid: "/usr/bin/setsid",
  env: "/usr/bin/env",
  environment: { PATH: "/bin", "a.b": "c", PWD: "/x" },
  argv: ["/bin/echo", "hi there"],
};

describe("shimScript", () => {
  test("is valid shell syntax", () => {
    expect(() => execFileSync("/bin/sh", ["-n", "-c", shimScript(options)])).not.toThrow();
  });
  test("sets shell-reserved variables through env and exports the rest", () => {
    const script = shimScript(options);
    expect(script).toContain("export PATH='/bin'\n");
    expect(script).toContain(
      "exec '/usr/bin/setsid' '/usr/bin/env' 'a.b=c' 'PWD=/x' '/bin/echo' 'hi there'\n",
    );
  });
  test("switches to another user with that user's groups", () => {
    const account = { uid: 7, gid: 8, groups: [8, 9] };
    const script = shimScript({ ...options, environment: {}, runAs: { setpriv: "/sp", account } });
    expect(script).toContain("'/sp' '--reuid=7' '--regid=8' '--groups=8,9' '--' '/bin/echo'");
  });
  test("quote passes any string through the shell unchanged", async () => {
    const text = fc.string({ unit: "grapheme", maxLength: 40 }).filter((value) => !value.includes("\0"));
    await fc.assert(
      fc.property(fc.array(text, { maxLength: 20 }), (words) => {
        const output = execFileSync("/bin/sh", ["-c", `printf '%s\\0' begin ${words.map(quote).join(" ")}`]);
        expect(output.toString("utf8").split("\0").slice(1, -1)).toEqual(words);
      }),
      { numRuns: 50 },
    );
  });
});

test("writes a task's output to its own files and does not follow symlinks", async () => {
  const sandbox = await mkdtemp(join(tmpdir(), "output-"));
  await symlink(join(sandbox, "other"), join(sandbox, "stdout"));
  const shimLauncher = new ShimLauncher({ setsid: "setsid", clock: nodeClock, onExit: () => undefined });
  const start = { shim: options, script: "true", sandbox, owner: undefined };
  const context = { clock: nodeClock, spawnThrottle: new SpawnThrottle(), shimLauncher };
  await expect(startShim(start, context)).rejects.toThrow(`cannot write ${sandbox}/stdout`);
  expect(await readdir(sandbox)).toEqual(["stdout"]);
  await rm(sandbox, { recursive: true });
});

test("a launch succeeds even if the helper shell is killed while starting the shim", async () => {
  const sandbox = await mkdtemp(join(tmpdir(), "shim-launcher-"));
  const [setsid, script] = [join(sandbox, "setsid"), join(sandbox, "run.sh")];
  // Except during the feature probe, its parent is the shell.
  const kill = `[ "$2" = true ] || { echo "$PPID" >shell; kill -s KILL "$PPID"; }`;
  await writeFile(setsid, `#!/bin/sh\n${kill}\nexec setsid "$@"\n`, { mode: 0o700 });
  const shimLauncher = new ShimLauncher({ setsid, clock: nodeClock, onExit: () => undefined });
  for (const id of ["c1", "c2"]) {
    await writeFile(
      script,
      `read -r shell <shell; while kill -0 "$shell"; do :; done; echo ready ${id} >&3\n`,
    );
    await shimLauncher.launch({ shim: { ...options, id }, script, sandbox });
  }
  shimLauncher.stop();
  await rm(sandbox, { recursive: true });
});

describe("shim files", () => {
  const stat = (pid: number) => `${pid} (sh) S 1 ${pid} ${pid} 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 5${pid} 0 0`;
  test("started identifies the command and the shim once it is complete", () => {
    const text = `${stat(12)}\n${stat(11)}\n`;
    expect(parseStarted(text)).toEqual({
      command: { pid: 12, startTicks: "512" },
      shim: { pid: 11, startTicks: "511" },
    });
    expect(parseStarted(text.slice(0, -1))).toBeUndefined();
    expect(parseStarted("")).toBeUndefined();
    expect(parseStarted(undefined)).toBeUndefined();
  });
  test("exit contains the exit code", () => {
    expect(parseExit("137\n")).toBe(137);
    for (const text of ["137", "", "x\n", undefined]) expect(parseExit(text)).toBeUndefined();
  });
});

describe("assertValidSpec", () => {
  const good: ContainerSpec = {
    id: asId("a-1"),
    argv: ["true"],
    environment: { A: "b" },
    sandbox: "/s",
    sandboxMount: "/m",
    limits: { cpuMillis: 0, cpuHard: false, memoryBytes: 0 },
  };
  test("accepts a valid spec", () => {
    expect(() => assertValidSpec(good)).not.toThrow();
  });
  test.each<[string, Partial<ContainerSpec>]>([
    ["an id that escapes its directory", { id: asId("../x") }],
    ["an empty command", { argv: [] }],
    ["a relative sandbox", { sandbox: "s" }],
    ["a variable name with =", { environment: { "A=B": "" } }],
    ["a NUL byte", { argv: ["a\0b"] }],
    ["an oversized command", { argv: ["x".repeat(2_000_000)] }],
  ])("rejects %s", (_title, change) => {
    expect(() => assertValidSpec({ ...good, ...change })).toThrow(
      expect.objectContaining({ code: "launch-failed" }),
    );
  });
});
