// The cgroup that contains a namespace's containers on one agent, and enforces the limits burst and processes. It is a
// sibling of other tasks' cgroups, and has the sum of its containers' CPU weights, so that each keeps its share.
// Revocable containers are in a second cgroup beside it, because `cpu.idle` applies only among siblings.
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { groupLimitBytes, type NamespaceGroup } from "../../runtime.ts";
import { CPU_WEIGHT_MAX, MAX_CPU_SHARES } from "../limits.ts";
import { dirsIn } from "./cgroups.ts";
import type { Hierarchy } from "./mounts.ts";
import { cpuShares, cpuWeight, idleSettings, type Setting } from "./settings.ts";

/** No container ID contains it. */
const PREFIX = "namespace@";
const REVOCABLE_SUFFIX = "@revocable";
/** The kernel's default weight, which a container without a CPU request has, equals one CPU. */
const DEFAULT_CPU_MILLIS = 1_000;

/** Where the containers of an agent are in one hierarchy. */
export interface Parents {
  readonly mount: string;
  readonly parent: string;
  /** The names of the namespaces' cgroups. */
  readonly namespaces: ReadonlySet<string>;
}

export function namespaceDir(parent: string, namespace: string): string {
  return join(parent, PREFIX + namespace);
}

/** The names of a namespace's two cgroups, from either of them. The first is also the namespace's name. */
export function cgroupNamesOf(name: string): readonly [regular: string, revocable: string] {
  const regular = isRevocableCgroup(name) ? name.slice(0, -REVOCABLE_SUFFIX.length) : name;
  return [regular, regular + REVOCABLE_SUFFIX];
}

export function isRevocableCgroup(name: string): boolean {
  return name.endsWith(REVOCABLE_SUFFIX);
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
  { name, containers, burstBytes, processes }: NamespaceGroup,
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
  return controllers.flatMap((controller) =>
    controller === "cpu" && isRevocableCgroup(name)
      ? idleSettings(version)
      : Object.entries(byController[controller]).map(([file, value]) => ({
          file,
          value: `${value}`,
          optional: file.includes("memsw"),
        })),
  );
}
