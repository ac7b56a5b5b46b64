// Global setup of the suites that need root. On cgroup v1, the tasks of all agents on this host share one cgroup, which
// by default has the CPU weight of a single daemon. With several clusters, tasks such as CoreDNS then wait for seconds.
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import { detectHierarchies } from "../../src/agents/runtimes/cgroups/cgroups.ts";
import { canWrite, TEPUI_CGROUP } from "../../src/agents/runtimes/cgroups/placement.ts";
import { cpuShares } from "../../src/agents/runtimes/cgroups/settings.ts";
import { CONCURRENT_FILES } from "./workers.ts";

/** Gives each file's tasks the weight that they have when the file runs alone. A much higher one starves the daemons. */
export async function setup() {
  const cpu = (await detectHierarchies()).find(({ controllers }) => controllers.includes("cpu"));
  // On cgroup v2, the tree may belong to systemd.
  if (cpu?.version !== 1 || !canWrite(cpu.mount)) return undefined;
  const tasks = join(cpu.mount, TEPUI_CGROUP);
  // An agent that stops removes the cgroup if it is empty.
  const placeholder = join(tasks, `tests-${process.pid}`);
  // Vitest calls this once for each project.
  if (existsSync(placeholder)) return undefined;
  const setWeight = (cpus: number) => writeFileSync(join(tasks, "cpu.shares"), `${cpuShares(1_000 * cpus)}`);
  mkdirSync(placeholder, { recursive: true });
  setWeight(CONCURRENT_FILES);
  return async () => {
    setWeight(1);
    await rmdir(placeholder);
    await rmdir(tasks).catch(() => undefined);
  };
}
