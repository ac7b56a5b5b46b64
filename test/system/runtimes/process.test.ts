// Guards: nothing.
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ProcessTable } from "../../../src/agents/runtimes/proc.ts";
import { createProcessRuntime } from "../../../src/agents/runtimes/process/process-runtime.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { unpackVersion } from "../../support/old-version.ts";
import { describeRuntime } from "./conformance.ts";
import { makeRuntime } from "./make-runtime.ts";
import { createWorkspace, readOutput, realClock, startWatched } from "./support.ts";

const directory = await mkdtemp(join(tmpdir(), "tepui-process-"));
const oldSources = await mkdtemp(join(tmpdir(), "tepui-process-sources-"));

describeRuntime({
  title: "process runtime",
  plan: () => ({ name: "process", directory, address: "" }),
  image: () => ({}),
  otherUser: { name: "nobody", uid: 65534 },
});

test("detects the exit of a task whose shim was killed, with and without an agent restart", async () => {
  const workspace = await createWorkspace();
  const plan = { name: "process", directory: join(workspace.directory, "books"), address: "" } as const;
  const specs = await Promise.all([1, 2].map(() => workspace.spec({ argv: ["sleep", "600"] })));
  let { runtime, exitOf } = await startWatched(makeRuntime(plan));
  for (const [restarts, spec] of specs.entries()) {
    const { pid } = await runtime.launch(spec);
    if (restarts > 0) {
      await runtime.stop();
      ({ runtime, exitOf } = await startWatched(makeRuntime(plan)));
      await runtime.recover(spec.id);
    }
    process.kill(await parentOf(pid), "SIGKILL");
    process.kill(pid, "SIGKILL");
    expect(await exitOf(spec.id)).toMatchObject({ waitStatus: 9 });
    await runtime.remove(spec.id);
  }
  await runtime.stop();
  await workspace.remove();
});

test("tasks and exec commands get default SIGINT and SIGPIPE handling, although the launching shell ignores them", async () => {
  const workspace = await createWorkspace();
  const plan = { name: "process", directory: join(workspace.directory, "books"), address: "" } as const;
  const { runtime, exitOf } = await startWatched(makeRuntime(plan));
  const around = await workspace.spec({ argv: ["sleep", "600"] });
  await runtime.launch(around);
  for (const more of [{}, { inside: around.id }]) {
    for (const waitStatus of [2, 13]) {
      const spec = await workspace.spec({
        argv: ["/bin/sh", "-c", `kill -${waitStatus} $$; exit 3`],
        ...more,
      });
      await runtime.launch(spec);
      expect(await exitOf(spec.id)).toMatchObject({ waitStatus });
      await runtime.remove(spec.id);
    }
  }
  await runtime.remove(around.id);
  await runtime.stop();
  await workspace.remove();
});

test("a full disk drops output with a notice, and neither blocks nor kills the task or its cleanup", async () => {
  const workspace = await createWorkspace();
  const plan = { name: "process", directory: join(workspace.directory, "books"), address: "" } as const;
  const { runtime, exitOf } = await startWatched(makeRuntime(plan));
  const cleaned = join(workspace.directory, "cleaned");
  const spec = await workspace.spec({
    argv: ["/bin/sh", "-c", "head -c 3000000 /dev/zero && exit 5"],
    executor: { cleanupCommand: `head -c 3000000 /dev/zero >&2 && echo yes >${cleaned}` },
  });
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", spec.sandbox]);
  try {
    await runtime.launch(spec);
    expect(await exitOf(spec.id)).toMatchObject({ waitStatus: 5 * 256 });
    expect((await readOutput(spec, "stdout")).slice(-100)).toMatch(/bytes of output are missing here\]\n$/);
    expect(await readFile(cleaned, "utf8")).toBe("yes\n");
    await runtime.remove(spec.id);
  } finally {
    execFileSync("umount", ["--lazy", spec.sandbox]);
  }
  await runtime.stop();
  await workspace.remove();
});

test("a task has one other process, which resumes its output when the disk has room again", async () => {
  const workspace = await createWorkspace();
  const plan = { name: "process", directory: join(workspace.directory, "books"), address: "" } as const;
  const { runtime, exitOf } = await startWatched(makeRuntime(plan));
  const command =
    "cat /dev/zero >filler 2>&-; head -c 3000000 /dev/zero; rm filler; echo end; exec sleep 600";
  const spec = await workspace.spec({ argv: ["/bin/sh", "-c", command] });
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=4m", "tmpfs", spec.sandbox]);
  try {
    const { pid } = await runtime.launch(spec);
    expect(await new ProcessTable().sessionMembers(await parentOf(pid))).toHaveLength(1);
    await expect.poll(() => readOutput(spec, "stdout"), { timeout: 30_000 }).toMatch(/end\n$/);
    const output = await readOutput(spec, "stdout");
    const missing = Number(/at least (\d+) bytes/.exec(output)?.[1]);
    expect(missing + output.split("\0").length - 1).toBe(3_000_000);
    await runtime.signal(spec.id, "SIGTERM");
    expect(await exitOf(spec.id)).toMatchObject({ waitStatus: 15 });
  } finally {
    await runtime.remove(spec.id);
    execFileSync("umount", ["--lazy", spec.sandbox]);
  }
  await runtime.stop();
  await workspace.remove();
});

test.each(["an upgrade", "a rollback"])(
  "tasks keep their output, exit codes and signals across %s",
  async (step) => {
    const workspace = await createWorkspace();
    const options = { directory: join(workspace.directory, "books"), logger: silentLogger, clock: realClock };
    const previous = await previousRuntime();
    const [before, after] =
      step === "an upgrade" ? [previous, createProcessRuntime] : [createProcessRuntime, previous];
    const argv = [
      "/bin/sh",
      "-c",
      "echo 1; until [ -e go ]; do sleep 0.05; done; echo 2 >/dev/stdout; exit 7",
    ];
    const [exits, killed] = await Promise.all([workspace.spec({ argv }), workspace.spec({ argv })]);
    const first = await startWatched(before(options));
    const tasks = await Promise.all([exits, killed].map((spec) => first.runtime.launch(spec)));
    await first.runtime.stop();

    const { runtime, exitOf } = await startWatched(after(options));
    for (const task of tasks) expect(await runtime.recover(task.id)).toEqual(task);
    await writeFile(join(exits.sandbox, "go"), "");
    expect(await exitOf(exits.id)).toMatchObject({ waitStatus: 7 * 256 });
    expect(await readOutput(exits, "stdout")).toBe("1\n2\n");
    await runtime.signal(killed.id, "SIGTERM");
    expect(await exitOf(killed.id)).toMatchObject({ waitStatus: 15 });
    for (const { id } of tasks) await runtime.remove(id);
    expect(await runtime.list()).toEqual([]);
    await runtime.stop();
    await workspace.remove();
  },
);

/** The runtime of the last release in which every shim was a shell. */
async function previousRuntime(): Promise<typeof createProcessRuntime> {
  const file = join(oldSources, "src/agents/runtimes/process/process-runtime.ts");
  if (!existsSync(file)) await unpackVersion("f4763dd8", oldSources);
  return createRequire(import.meta.url)(file).createProcessRuntime;
}

async function parentOf(pid: number): Promise<number> {
  return Number(/^PPid:\s*(\d+)$/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1]);
}

afterAll(() => Promise.all([directory, oldSources].map((path) => rm(path, { recursive: true }))));
