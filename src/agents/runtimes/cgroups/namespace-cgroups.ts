// The cgroup that contains a namespace's containers on one agent, and enforces the limits burst and processes. It is a
// sibling of other tasks' cgroups, and has the sum of its containers' CPU weights, so that each keeps its share.
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { groupLimitBytes, type NamespaceGroup } from "../../runtime.ts";
import { CPU_WEIGHT_MAX, MAX_CPU_SHARES, OWN_MEMORY_LIMIT_MARGIN_BYTES } from "../limits.ts";
import { dirsIn, outOfMemoryKills, readText } from "./cgroups.ts";
import type { Hierarchy } from "./mounts.ts";
import { cpuShares, cpuWeight, type Setting } from "./settings.ts";

/** No container ID contains it. */
const PREFIX = "namespace@";
/** The kernel's default weight, which a container without a CPU request has, equals one CPU. */
const DEFAULT_CPU_MILLIS = 1_000;

/** Where the containers of an agent are in one hierarchy. */
export interface Parents {
  readonly mount: string;
  readonly parent: string;
  /** The namespaces that have a cgroup. */
  readonly namespaces: ReadonlySet<string>;
}

export function namespaceDir(parent: string, namespace: string): string {
  return join(parent, PREFIX + namespace);
}

export function isNamespaceDir(dir: string): boolean {
  return basename(dir).startsWith(PREFIX);
}

export function namespacesBelow(parent: string): readonly string[] {
  return dirsIn(parent).flatMap((name) => (isNamespaceDir(name) ? [name.slice(PREFIX.length)] : []));
}

/** The cgroup of a container or a pod. One that belongs into a namespace's cgroup is created there before its launch. */
export function topLevelDir({ parent, namespaces }: Parents, id: string): string {
  for (const namespace of namespaces) {
    const dir = join(namespaceDir(parent, namespace), id);
    if (existsSync(dir)) return dir;
  }
  return join(parent, id);
}

export function namespaceSettings(
  { version, controllers }: Hierarchy,
  { containers, burstBytes, processes }: NamespaceGroup,
): readonly Setting[] {
  const limits = [...containers.values()];
  const weightOf = version === 1 ? cpuShares : cpuWeight;
  const weight = limits.reduce((sum, { cpuMillis }) => sum + weightOf(cpuMillis || DEFAULT_CPU_MILLIS), 0);
  const bytes = groupLimitBytes({ containers, burstBytes });
  const files =
    version === 1
      ? {
          cpu: { "cpu.shares": Math.min(weight, MAX_CPU_SHARES) },
          memory: { "memory.limit_in_bytes": bytes ?? -1, "memory.memsw.limit_in_bytes": bytes ?? -1 },
        }
      : { cpu: { "cpu.weight": Math.min(weight, CPU_WEIGHT_MAX) }, memory: { "memory.max": bytes ?? "max" } };
  const byController = { ...files, pids: { "pids.max": processes ?? "max" } };
  return controllers
    .flatMap((controller) => Object.entries(byController[controller]))
    .map(([file, value]) => ({ file, value: `${value}`, optional: file.includes("memsw") }));
}

/** Whether the kernel has killed a process in one of a container's cgroups, and `namespace` if for the limit burst. */
export function outOfMemoryIn(dirs: readonly string[]): boolean | "namespace" {
  if (outOfMemoryKills(dirs) === 0) return false;
  return dirs.some(isAtNamespaceLimit) ? "namespace" : true;
}

/** True if the container is in a namespace's cgroup, and neither it nor its pod has reached its own memory limit. */
function isAtNamespaceLimit(dir: string): boolean {
  if (isNamespaceDir(dir)) return existsSync(join(dir, "memory.stat"));
  return dir !== dirname(dir) && !hasReachedLimit(dir) && isAtNamespaceLimit(dirname(dir));
}

/** cgroup v1 does not count the OOM events of one cgroup, so its peak usage decides. */
function hasReachedLimit(dir: string): boolean {
  const read = (file: string) => readText(join(dir, file));
  const limit = read("memory.limit_in_bytes");
  if (limit === "") return /^oom [1-9]/m.test(read("memory.events.local"));
  return Number(read("memory.max_usage_in_bytes")) + OWN_MEMORY_LIMIT_MARGIN_BYTES >= Number(limit);
}
