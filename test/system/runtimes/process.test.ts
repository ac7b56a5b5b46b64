import { execFileSync } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { describeRuntime } from "./conformance.ts";
import { makeRuntime } from "./make-runtime.ts";
import { createWorkspace, readOutput, startWatched } from "./support.ts";

const directory = await mkdtemp(join(tmpdir(), "tepui-process-"));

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

async function parentOf(pid: number): Promise<number> {
  return Number(/^PPid:\s*(\d+)$/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1]);
}

afterAll(() => rm(directory, { recursive: true }));
