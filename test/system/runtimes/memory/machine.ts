// An agent's two runtimes on a small machine, for which a limit on the tasks' parent cgroup stands in.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ContainerLimits, ContainerSpec, NamespaceGroup } from "../../../../src/agents/runtime.ts";
import { AgentCgroups } from "../../../../src/agents/runtimes/cgroups/agent-cgroups.ts";
import { dirsIn, writeSettings } from "../../../../src/agents/runtimes/cgroups/cgroups.ts";
import { memoryStat, memoryValue } from "../../../../src/agents/runtimes/cgroups/memory.ts";
import { appliesToPods, settingsFor } from "../../../../src/agents/runtimes/cgroups/settings.ts";
import { createCompositeRuntime } from "../../../../src/agents/runtimes/composite-runtime.ts";
import { createContainerdRuntime } from "../../../../src/agents/runtimes/containerd/containerd-runtime.ts";
import { createProcessRuntime } from "../../../../src/agents/runtimes/process/process-runtime.ts";
import type { ContainerId } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { createWorkspace, eventually, readOutput, realClock, startWatched } from "../support.ts";

export const MB = 1024 * 1024;
const MACHINE_MB = 256;

/** A step of a task's script: one process allocates the memory, prints "ready" and then blocks. */
export function hold(megabytes: number): string {
  return `dd if=/dev/zero bs=${megabytes}M count=1 | (head -c 1 >/dev/null; echo ready; sleep 9999)`;
}

/** A step of a task's script that waits for `resume`. */
export const PAUSE = "until [ -e resume ]; do sleep 0.1; done";

interface TaskOptions extends Partial<ContainerLimits> {
  readonly requestMb: number;
  readonly namespace?: string;
}

export type Task = ContainerSpec & { readonly pid: number };
export type Machine = Awaited<ReturnType<typeof startMachine>>;

/** The kernel's memory.stat can lag behind the usage by two seconds. */
function hasCurrentStatistics(version: 1 | 2, dir: string): boolean {
  const counted = memoryStat(version, dir, ["anon", "shmem", "active_file", "inactive_file"]);
  const usage = memoryValue(version, dir, "usage") ?? 0;
  const children = dirsIn(dir).map((name) => join(dir, name));
  const uncountedMax = 8 * MB * Math.max(1, children.length);
  return usage - counted < uncountedMax && children.every((child) => hasCurrentStatistics(version, child));
}

/** @param image the tasks' image; without one, they run as processes */
export async function startMachine(address: string, image: string | undefined) {
  const workspace = await createWorkspace();
  const cgroups = new AgentCgroups(workspace.directory, silentLogger);
  const options = (name: string) => ({
    directory: join(workspace.directory, name),
    cgroups,
    logger: silentLogger,
    clock: realClock,
  });
  const { runtime, exits, exitOf } = await startWatched(
    createCompositeRuntime(
      createContainerdRuntime({ ...options("containerd"), address }),
      createProcessRuntime(options("process")),
    ),
  );
  const subtree = cgroups.primary;
  assert.ok(subtree !== undefined, "this host has no cgroups");
  const size = { cpuMillis: 0, cpuHard: false, memoryBytes: MACHINE_MB * MB };
  writeSettings(subtree.parent, settingsFor(subtree, size).filter(appliesToPods));

  const limits = new Map<ContainerId, ContainerLimits>();
  const namespaces = new Map<ContainerId, string | undefined>();
  const policy = { burstBytes: 8_192 * MB, processes: 1_000 };
  const groupOf = (name: string): NamespaceGroup => ({
    name,
    containers: new Map([...limits].filter(([id]) => namespaces.get(id) === name)),
    ...policy,
  });
  return {
    runtime,
    cgroups,
    subtree,
    /** The limits of every namespace. */
    policy,
    /** Resolves once the script has printed "ready" that many times, or has exited. */
    async run(
      script: string,
      { requestMb, namespace, ...changes }: TaskOptions,
      readyCount = 1,
    ): Promise<Task> {
      const spec = await workspace.spec({
        argv: ["/bin/sh", "-c", script],
        limits: {
          cpuMillis: 1_000,
          cpuHard: false,
          memoryBytes: 4_096 * MB,
          softMemoryBytes: requestMb * MB,
          ...changes,
        },
        ...(image !== undefined && !changes.delegates && { image }),
      });
      limits.set(spec.id, spec.limits);
      namespaces.set(spec.id, namespace);
      if (namespace !== undefined) await runtime.namespaceGroups?.join(spec.id, () => groupOf(namespace));
      const { pid } = await runtime.launch(spec);
      const printed = async () =>
        (await readOutput(spec, "stdout").catch(() => "")).split("ready").length - 1;
      await eventually(async () => exits.some(({ id }) => id === spec.id) || (await printed()) >= readyCount);
      if (readyCount > 0) await eventually(() => hasCurrentStatistics(subtree.version, subtree.parent));
      return { ...spec, pid };
    },
    resume: ({ sandbox }: Task) => writeFileSync(join(sandbox, "resume"), ""),
    /** What the agent does periodically. */
    async round(): Promise<void> {
      await runtime.namespaceGroups?.update(groupOf);
      await runtime.memoryGuard?.rank(limits);
    },
    /** Waits for a kill, ends the other tasks, and returns the causes of all exits. */
    async causesOf(...tasks: readonly Task[]) {
      await eventually(() => exits.length > 0 || tasks.some(({ id }) => runtime.oomKills?.(id)));
      for (const { id } of tasks) await runtime.signal(id, "SIGKILL");
      return await Promise.all(tasks.map(async ({ id }) => (await exitOf(id)).outOfMemory));
    },
    async stop(): Promise<void> {
      for (const id of await runtime.list()) await runtime.remove(id);
      await runtime.stop();
      await workspace.remove();
    },
  };
}
