// Finds the limit at which the kernel killed a process of a container. If the kernel's log does not name it, the cgroups'
// counters decide, although they show only that a limit was reached at some time.
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { exhaustedCgroupOf } from "../../../contract/metrics/oom-log.ts";
import type { OutOfMemory } from "../../runtime.ts";
import { OWN_MEMORY_LIMIT_MARGIN_BYTES } from "../limits.ts";
import { outOfMemoryKills, readText } from "./cgroups.ts";
import { isNamespaceDir } from "./namespace-cgroups.ts";
import { TEPUI_CGROUP } from "./placement.ts";

/** Matches the cgroup of a container, a pod or a namespace, but not an agent's parent cgroup. */
const BELOW_AGENT = new RegExp(`/${TEPUI_CGROUP}/(?![0-9a-f]{12}$).`);

/** @param dirs a container's cgroups */
export function outOfMemoryIn(dirs: readonly string[], kernelLog?: readonly string[]): OutOfMemory {
  const dir = dirs.find((each) => outOfMemoryKills([each]) > 0);
  if (dir === undefined) return false;
  const victim = dir.slice(dir.lastIndexOf(`/${TEPUI_CGROUP}/`));
  const exhausted = exhaustedCgroupOf(victim, kernelLog) ?? exhaustedByCounters(dir);
  if (isNamespaceDir(exhausted)) return "namespace";
  return BELOW_AGENT.test(exhausted) ? true : "machine";
}

function exhaustedByCounters(dir: string): string {
  return !BELOW_AGENT.test(dir) || hasReachedLimit(dir) ? dir : exhaustedByCounters(dirname(dir));
}

/** cgroup v1 does not count the OOM events of one cgroup, so its peak usage decides. */
function hasReachedLimit(dir: string): boolean {
  const read = (file: string) => readText(join(dir, file));
  const limit = read("memory.limit_in_bytes");
  if (limit !== "")
    return Number(read("memory.max_usage_in_bytes")) + OWN_MEMORY_LIMIT_MARGIN_BYTES >= Number(limit);
  // Before Linux 5.2, memory.events has the local events.
  return /^oom [1-9]/m.test(
    read(existsSync(join(dir, "memory.events.local")) ? "memory.events.local" : "memory.events"),
  );
}
