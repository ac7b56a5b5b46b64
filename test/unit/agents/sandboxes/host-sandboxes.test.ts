// Sandboxes on the real file system, and detection of the machine's resources.

import {
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readlink,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { detectedResources, detectMachine } from "../../../../src/agents/detect-machine.ts";
import { logToSandbox } from "../../../../src/agents/fetcher/sandbox-files.ts";
import { SandboxWriter } from "../../../../src/agents/fetcher/sandbox-writer.ts";
import { createHostSandboxes } from "../../../../src/agents/sandboxes/host-sandboxes.ts";
import { visitContents } from "../../../../src/agents/sandboxes/untrusted-tree.ts";

const dirs: string[] = [];
afterEach(async () => {
  for (const dir of dirs.splice(0)) await rm(dir, { recursive: true });
});

async function workDir(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-sandboxes-"));
  dirs.push(dir);
  return dir;
}

test("creates a sandbox with its parents and points `latest` at the newest", async () => {
  const work = await workDir();
  const sandboxes = createHostSandboxes(work);
  const runs = join(work, "slaves/S0/frameworks/F/executors/E/runs");
  await mkdir(runs, { recursive: true });
  await writeFile(join(runs, "latest"), "no link");
  for (const run of ["run-1", "run-2", "run-2"]) {
    const path = await sandboxes.create(`slaves/S0/frameworks/F/executors/E/runs/${run}`, null);
    expect(path).toBe(join(work, `slaves/S0/frameworks/F/executors/E/runs/${run}`));
    expect((await stat(path)).isDirectory()).toBe(true);
    expect(await readlink(join(path, "../latest"))).toBe(path);
  }
  expect((await readdir(runs)).sort()).toEqual(["latest", "run-1", "run-2"]);
});

test("creates a shared sandbox for several containers concurrently", async () => {
  const work = await workDir();
  const sandboxes = createHostSandboxes(work);
  for (let round = 0; round < 20; round++) {
    const all = Array.from({ length: 8 }, () => sandboxes.create(`runs/${round}`, null));
    expect(new Set(await Promise.all(all))).toEqual(new Set([join(work, `runs/${round}`)]));
    expect(await readlink(join(work, "runs/latest"))).toBe(join(work, `runs/${round}`));
  }
  expect((await readdir(join(work, "runs"))).filter((name) => name.startsWith("."))).toEqual([]);
});

test("removes a sandbox idempotently and rejects paths outside the work directory", async () => {
  const work = await workDir();
  const sandboxes = createHostSandboxes(work);
  const path = await sandboxes.create("a/runs/1", null);
  for (let i = 0; i < 2; i++) await sandboxes.remove("a/runs/1");
  await expect(lstat(path)).rejects.toThrow("ENOENT");
  expect(() => sandboxes.absolute("../outside")).toThrow("a sandbox must be inside the work directory");
});

test("offers memory minus the system's reserve, and Mesos' default port range", async () => {
  const machine = await detectMachine(await workDir());
  const totalMb = Math.floor(totalmem() / 1024 / 1024);
  expect(machine.memMb).toBe(totalMb > 2048 ? totalMb - 1024 : Math.floor(totalMb / 2));
  expect(machine.cpus).toBeGreaterThanOrEqual(1);
  expect(machine.diskMb).toBeGreaterThan(0);
  expect(machine.ip).toMatch(/^\d+\.\d+\.\d+\.\d+$/);
  expect(detectedResources(machine).map(({ name }) => name)).toEqual(["cpus", "mem", "disk", "ports"]);
  expect(detectedResources(machine)[3]?.ranges).toEqual({ range: [{ begin: 31_000, end: 32_000 }] });
});

test("a removal stays in a directory that is replaced with a symlink meanwhile", async () => {
  const [sandbox, outside] = [await workDir(), await workDir()];
  await mkdir(join(sandbox, "dir"));
  for (const dir of [join(sandbox, "dir"), outside]) await writeFile(join(dir, "file"), "");
  await visitContents(sandbox, async (path, isDirectory) => {
    if (isDirectory) return;
    await rename(join(sandbox, "dir"), join(sandbox, "moved"));
    await symlink(outside, join(sandbox, "dir"));
    await rm(path);
  });
  expect([await readdir(outside), await readdir(join(sandbox, "moved"))]).toEqual([["file"], []]);
});

test("an archive's hard link cannot make a symlink lead out of the sandbox", async () => {
  const writer = new SandboxWriter(await workDir(), { reserve: async () => undefined } as never);
  await writer.link("dir/link", "../file");
  await expect(writer.hardLink("stderr", "dir/link")).rejects.toThrow("leads out of the sandbox");
});

test("the agent does not log through a symlink", async () => {
  const [sandbox, outside] = [await workDir(), await workDir()];
  await symlink(join(outside, "file"), join(sandbox, "stderr"));
  await logToSandbox(sandbox, "line");
  expect(await readdir(outside)).toEqual([]);
});

test("the directories of an executor and a framework go with their last sandbox", async () => {
  const work = await workDir();
  const [sandboxes, frameworks] = [createHostSandboxes(work), "slaves/S0/frameworks"];
  const path = (framework: string, run: number) => `${frameworks}/${framework}/executors/E/runs/${run}`;
  for (const each of [path("F", 1), path("F", 2), path("old", 1)]) await sandboxes.create(each, null);
  await rm(join(work, path("old", 1)), { recursive: true });
  await sandboxes.removeLeftovers?.(() => false);
  await sandboxes.remove(path("F", 1));
  expect((await readdir(join(work, path("F", 2), ".."))).sort()).toEqual(["2", "latest"]);
  await sandboxes.remove(path("F", 2));
  expect(await readdir(join(work, frameworks))).toEqual([]);
});
