// Tests cgroup v2 against the kernel. On a hybrid host whose controllers are in v1, only membership, nesting and
// removal are tested, not limits.
// Guards: nothing.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { access, constants, mkdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  cgroupPids,
  enableControllers,
  moveProcesses,
  removeCgroups,
  writeSettings,
} from "../../../src/agents/runtimes/cgroups/cgroups.ts";
import { createDelegation, planDelegation } from "../../../src/agents/runtimes/cgroups/delegation.ts";
import {
  CONTROLLERS,
  type Hierarchy,
  parseCgroupMounts,
} from "../../../src/agents/runtimes/cgroups/mounts.ts";
import { settingsFor } from "../../../src/agents/runtimes/cgroups/settings.ts";
import { eventually, newContainerId } from "./support.ts";

const LIMITS = { cpuMillis: 500, cpuHard: true, memoryBytes: 64 * 1024 * 1024, pids: 50 } as const;
const WRITTEN = [
  ["cpu", "cpu.max", "50000 100000"],
  ["memory", "memory.max", String(LIMITS.memoryBytes)],
  ["pids", "pids.max", "50"],
] as const;

async function versionTwo(): Promise<Hierarchy | null> {
  const mounts = parseCgroupMounts(await readFile("/proc/self/mountinfo", "latin1"));
  const mount = mounts.find(({ type }) => type === "cgroup2")?.path;
  if (mount === undefined) return null;
  const isOurs = await access(mount, constants.W_OK).then(
    () => true,
    () => false,
  );
  const names = (await readFile(join(mount, "cgroup.controllers"), "latin1")).trim().split(" ");
  return isOurs
    ? { version: 2, mount, controllers: CONTROLLERS.filter((name) => names.includes(name)) }
    : null;
}

const hierarchy = await versionTwo();

test.runIf(hierarchy !== null)(
  "cgroup v2 applies a container's limits, tracks its processes and can be removed",
  async () => {
    if (hierarchy === null) return;
    const parent = `tepui-test-${newContainerId()}`;
    const [above, dir] = [join(hierarchy.mount, parent), join(hierarchy.mount, parent, "c")];
    await mkdir(dir, { recursive: true });
    for (const inner of [hierarchy.mount, above]) enableControllers(hierarchy, inner);
    writeSettings(dir, settingsFor(hierarchy, LIMITS));
    const processes = [dir, join(dir, "inside")].map((place) => ({
      place,
      process: spawn("sleep", ["1000"]),
    }));
    try {
      for (const [controller, file, value] of WRITTEN) {
        if (!hierarchy.controllers.includes(controller)) continue;
        expect((await readFile(join(dir, file), "latin1")).trim()).toBe(value);
      }
      for (const { place, process } of processes) {
        await mkdir(place, { recursive: true });
        await writeFile(join(place, "cgroup.procs"), String(process.pid));
      }
      const pids = processes.map(({ process }) => process.pid);
      expect((await cgroupPids([dir])).toSorted()).toEqual(pids.toSorted());
      moveProcesses(dir, join(dir, "leaf"));
      expect(await readFile(join(dir, "cgroup.procs"), "latin1")).toBe("");
      expect(await cgroupPids([join(dir, "leaf")])).toEqual([pids[0]]);
      await expect(removeCgroups([dir])).rejects.toThrow("EBUSY");
    } finally {
      await Promise.all(
        processes.map(({ process }) => {
          const ended = once(process, "exit");
          process.kill("SIGKILL");
          return ended;
        }),
      );
      // The kernel releases the cgroup asynchronously.
      await eventually(() =>
        removeCgroups([above]).then(
          () => true,
          () => false,
        ),
      );
    }
    await expect(access(above)).rejects.toThrow("ENOENT");
  },
);

test.runIf(hierarchy !== null)(
  "a delegated cgroup gets every controller, and its parent has a leaf",
  async () => {
    if (hierarchy === null) return;
    const name = `tepui-test-${newContainerId()}`;
    const [base, dir] = [join(hierarchy.mount, name), join(hierarchy.mount, name, "task")];
    const read = async (...path: string[]) => (await readFile(join(...path), "latin1")).trim();
    await mkdir(base);
    onTestFinished(() => removeCgroups([base]));
    enableControllers(hierarchy, hierarchy.mount);
    const planned = planDelegation([{ base, dir }], join(name, "task"));

    createDelegation({ ...planned, cgroups: [{ base, dir }] }, { uid: 65_534, gid: 65_534 });
    writeSettings(dir, settingsFor(hierarchy, { ...LIMITS, delegates: true }));

    const delegated = join(hierarchy.mount, planned.path);
    expect(await read(delegated, "cgroup.controllers")).toBe(await read(base, "cgroup.controllers"));
    expect(await read(delegated, "cgroup.subtree_control")).toBe("");
    expect((await stat(join(delegated, "cgroup.subtree_control"))).uid).toBe(65_534);
    expect(await read(planned.leaves[0] ?? "", "cgroup.type")).toBe("domain");
    if (hierarchy.controllers.includes("memory")) expect(await read(dir, "memory.oom.group")).toBe("0");
  },
);
