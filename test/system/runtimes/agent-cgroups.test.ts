// The cgroups that an agent's two runtimes share: CPU shares, OOM scores, upgrades and agents without root. The VM test
// covers systemd.
// Guards: nothing.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { chmod, chown, mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { ContainerSpec, ContainerStarted, Runtime } from "../../../src/agents/runtime.ts";
import { AgentCgroups } from "../../../src/agents/runtimes/cgroups/agent-cgroups.ts";
import { detectHierarchies, removeCgroups } from "../../../src/agents/runtimes/cgroups/cgroups.ts";
import { cgroupsOf } from "../../../src/agents/runtimes/cgroups/statistics.ts";
import { createContainerdRuntime } from "../../../src/agents/runtimes/containerd/containerd-runtime.ts";
import { type ContainerdDaemon, startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import { readStat } from "../../../src/agents/runtimes/proc.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { buildRuntime } from "../../../src/host/daemons/run-agent.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { cgroupDirs } from "../../support/leftovers.ts";
import { unpackVersion } from "../../support/old-version.ts";
import { ensurePrograms } from "../../support/programs.ts";
import {
  createWorkspace,
  eventually,
  newContainerId,
  readOutput,
  realClock,
  startWatched,
  type Workspace,
} from "./support.ts";

const run = promisify(execFile);
const MIB = 1024 * 1024;
const NOBODY = 65_534;
const SLEEP = ["/bin/sh", "-c", "exec sleep 1000"];

let workspace: Workspace;
let daemon: ContainerdDaemon;
let image: string;

beforeAll(async () => {
  await ensurePrograms(["containerd", "runc", "busybox"]);
  workspace = await createWorkspace();
  await chmod(workspace.directory, 0o755);
  image = join(workspace.directory, "busybox.tar");
  await buildBusyboxArchive(image);
  const directory = join(workspace.directory, "daemon");
  daemon = await startContainerd({ directory, logger: silentLogger, clock: realClock });
});

afterAll(async () => {
  await daemon.stop();
  await workspace.remove();
});

const limitsOf = (cpuMillis: number, memoryBytes = 64 * MIB) => ({ cpuMillis, cpuHard: false, memoryBytes });
const readProc = (pid: number | string, file: string) => readFile(`/proc/${pid}/${file}`, "latin1");

/** Starts the runtimes as an agent does. Removes their containers after the test. */
async function startAgent(directory: string) {
  const runtime = {
    ...({ kind: "containerd", address: daemon.address, namespace: "tepui", snapshotter: null } as const),
    registryHosts: join(directory, "hosts"),
    dockerConfig: "{}",
  };
  const built = await buildRuntime({ runtime, logger: silentLogger, switchUser: true }, directory);
  const watched = await startWatched(built);
  onTestFinished(async () => {
    const ids = await built.list().catch(() => []);
    for (const id of ids) await built.remove(id);
    await built.stop();
  });
  return watched;
}

test("CPU time follows `cpus` among a process task, a container and a pod", async () => {
  const { runtime } = await startAgent(join(workspace.directory, "shares"));
  const argv = ["/bin/sh", "-c", "while :; do :; done"];
  const pod = await workspace.spec({ argv, limits: limitsOf(500) });
  await runtime.preparePod?.(pod);
  const cpu = /Cpus_allowed_list:\s+(\d+)/.exec(await readProc("self", "status"))?.[1] ?? "";
  const pids: number[] = [];
  for (const changes of [
    { limits: limitsOf(100) },
    { image, limits: limitsOf(2000) },
    { image, group: pod.id },
  ]) {
    const { pid } = await runtime.launch(await workspace.spec({ argv, ...changes }));
    // Weights apply only when tasks compete for a CPU.
    await run("taskset", ["--cpu-list", "--pid", cpu, `${pid}`]);
    pids.push(pid);
  }
  const cpuSeconds = () =>
    Promise.all(pids.map(async (pid) => Number.parseInt(await readProc(pid, "schedstat"), 10) / 1e9));
  /** Each task's CPU time as a multiple of the first task's, over a fixed amount of CPU time. */
  const measure = async () => {
    const before = await cpuSeconds();
    const used = async () => (await cpuSeconds()).map((seconds, index) => seconds - (before[index] ?? 0));
    await eventually(async () => (await used()).reduce((sum, seconds) => sum + seconds) > 3);
    const [first = 0, ...others] = await used();
    return others.map((seconds) => seconds / first);
  };
  const near = (ratio: number) => expect.toSatisfy((found: number) => Math.abs(found / ratio - 1) < 0.4);
  expect(await measure()).toEqual([near(20), near(5)]);
  await runtime.resize?.(pod.id, 0, limitsOf(2000));
  expect(await measure()).toEqual([near(20), near(20)]);
}, 120_000);

test.each(["process", "containerd"])(
  "%s: tasks and exec commands have a higher OOM score than the agent and the shim",
  async (name) => {
    const { runtime, exitOf } = await startAgent(join(workspace.directory, `oom-${name}`));
    const task = await workspace.spec({ argv: SLEEP, ...(name === "process" ? {} : { image }) });
    const { pid } = await runtime.launch(task);
    const scoreOf = async (of: number | string) => Number(await readProc(of, "oom_score_adj"));
    const score = await scoreOf(pid);
    expect(score).toBeGreaterThan(Math.max(0, await scoreOf("self")));
    expect(score).toBeGreaterThan(await scoreOf((await readStat(pid))?.parent ?? 0));
    const argv = ["/bin/sh", "-c", "cat /proc/self/oom_score_adj >stdout"];
    const exec = { ...task, id: newContainerId(), argv, inside: task.id };
    await runtime.launch(exec);
    await exitOf(exec.id);
    await runtime.remove(exec.id);
    expect(await readOutput(task, "stdout")).toBe(`${score}\n`);
  },
);

test("tasks of both runtimes and their pod survive an agent restart", async () => {
  const directory = join(workspace.directory, "restart");
  const first = await startAgent(directory);
  const pod = await workspace.spec({ argv: SLEEP });
  await first.runtime.preparePod?.(pod);
  const tasks: ContainerStarted[] = [];
  for (const changes of [{}, { image }, { group: pod.id }, { image, group: pod.id }]) {
    tasks.push(await first.runtime.launch(await workspace.spec({ argv: SLEEP, ...changes })));
  }
  await first.runtime.stop();

  const { runtime, exitOf } = await startAgent(directory);
  for (const task of tasks) expect(await runtime.recover(task.id)).toEqual(task);
  for (const { id, pid } of tasks) {
    expect(await runtime.inspect(id, pid)).toBe("running");
    await runtime.signal(id, "SIGKILL");
    expect(await exitOf(id)).toMatchObject({ waitStatus: 9 });
  }
});

test("the containerd runtime leaves the cgroups of process tasks and pods alone", async () => {
  const directory = join(workspace.directory, "foreign");
  const { runtime } = await startAgent(directory);
  const pod = await workspace.spec({ argv: SLEEP });
  await runtime.preparePod?.(pod);
  const task = await runtime.launch(await workspace.spec({ argv: SLEEP }));
  const member = await runtime.launch(await workspace.spec({ argv: SLEEP, group: pod.id }));
  const { runtime: other } = await startWatched(
    createContainerdRuntime({
      address: daemon.address,
      logger: silentLogger,
      clock: realClock,
      directory: join(directory, "other"),
      cgroups: new AgentCgroups(join(directory, "process"), silentLogger),
    }),
  );
  for (const id of [task.id, pod.id]) {
    expect(await other.recover(id)).toBe("gone");
    await other.signal(id, "SIGKILL");
    await other.remove(id);
  }
  await other.stop();
  for (const { id, pid } of [task, member]) expect(await runtime.inspect(id, pid)).toBe("running");
});

async function startOldRuntimes(directory: string): Promise<Runtime> {
  const sources = await unpackVersion("dc2333f2", join(workspace.directory, "old"));
  const load = (file: string) => import(join(sources, "src/agents/runtimes", file));
  const optionsOf = (name: string) => ({
    directory: join(directory, name),
    tracer: silentLogger,
    clock: realClock,
  });
  const { createContainerdRuntime } = await load("containerd/containerd-runtime.ts");
  const { createProcessRuntime } = await load("process/process-runtime.ts");
  const runtime: Runtime = (await load("by-image.ts")).runtimeByImage(
    createContainerdRuntime({ ...optionsOf("containerd"), address: daemon.address }),
    createProcessRuntime(optionsOf("process")),
  );
  await runtime.start(() => undefined);
  return runtime;
}

test("tasks and pods of the previous release are recovered, measured, resized, killed and removed", async () => {
  const directory = join(workspace.directory, "upgrade");
  const old = await startOldRuntimes(directory);
  const pod = await workspace.spec({ argv: SLEEP, limits: limitsOf(100, 256 * MIB) });
  await old.preparePod?.(pod);
  const tasks: { spec: ContainerSpec; pid: number }[] = [];
  const launch = async (runtime: Runtime, changes: Partial<ContainerSpec>) => {
    const spec = await workspace.spec({ argv: SLEEP, ...changes });
    tasks.push({ spec, pid: (await runtime.launch(spec)).pid });
  };
  for (const changes of [{}, { image }, { group: pod.id }, { image, group: pod.id }])
    await launch(old, changes);
  await old.stop();

  const { runtime, exitOf } = await startAgent(directory);
  for (const { spec, pid } of tasks) expect(await runtime.recover(spec.id)).toEqual({ id: spec.id, pid });
  // New tasks of the old pod must be subject to its limits.
  for (const changes of [{ group: pod.id }, { image, group: pod.id }]) await launch(runtime, changes);
  await runtime.resize?.(pod.id, 0, limitsOf(100, 512 * MIB));
  const dirs: string[] = [];
  for (const { spec, pid } of tasks) {
    const { id, group } = spec;
    dirs.push(...(await cgroupsOf(group ?? id, pid)).values());
    await runtime.resize?.(id, pid, limitsOf(100, 96 * MIB));
    expect(await runtime.statistics?.(id, pid)).toMatchObject({ mem_limit_bytes: 96 * MIB });
    if (group === undefined) continue;
    expect(await runtime.statistics?.(group, pid)).toMatchObject({ mem_limit_bytes: 512 * MIB });
  }
  for (const { spec } of tasks) {
    await runtime.signal(spec.id, "SIGKILL");
    expect(await exitOf(spec.id)).toMatchObject({ waitStatus: 9, outOfMemory: false });
    await runtime.remove(spec.id);
  }
  await runtime.remove(pod.id);
  await runtime.stop();
  expect(dirs.filter(existsSync)).toEqual([]);
  for (const name of ["process", "containerd"]) expect(await cgroupDirs(join(directory, name))).toEqual([]);
}, 120_000);

/** Runs an agent without root in a new cgroup that belongs to `owner`. */
async function runUnprivileged(owner: number): Promise<unknown> {
  const spec = await workspace.spec({ argv: SLEEP });
  await chown(spec.sandbox, NOBODY, NOBODY);
  const cgroups = (await detectHierarchies()).map(({ mount }) => join(mount, `tepui-test-${spec.id}`));
  onTestFinished(() =>
    eventually(() =>
      removeCgroups(cgroups).then(
        () => true,
        () => false,
      ),
    ),
  );
  for (const dir of cgroups) await mkdir(dir);
  await run("chown", ["-R", `${owner}`, ...cgroups]);
  const child = join(import.meta.dirname, "unprivileged-child.ts");
  return JSON.parse(
    (await run(process.execPath, [child, `${NOBODY}`, JSON.stringify(spec), ...cgroups])).stdout,
  );
}

test("an agent without root enforces limits in a delegated cgroup", async () => {
  expect(await runUnprivileged(NOBODY)).toMatchObject({
    limit: 64 * MIB,
    predicted: { missing: [], reason: null },
    warnings: [],
  });
});

test("an agent without a delegated cgroup runs tasks and says once why they have no limits", async () => {
  const reason = expect.stringContaining("cannot write to the cgroup");
  expect(await runUnprivileged(0)).toMatchObject({
    limit: null,
    predicted: { missing: ["cpu", "memory", "pids"], reason },
    warnings: [{ event: "runtime.limits-not-enforced", reason }],
  });
});
