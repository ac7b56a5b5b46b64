// Pod cgroups. A pod's cgroup has no processes of its own. It is the parent of its containers' cgroups in either
// runtime, and enforces their combined limits.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { ContainerLimits } from "../../runtime.ts";
import { prepareParent, writeSettings } from "./cgroups.ts";
import { type Hierarchy, parseCgroupMounts } from "./mounts.ts";
import { type Setting, settingsFor } from "./settings.ts";

/** Relative to the hierarchy root. */
export function podCgroup(pod: ContainerId): string {
  return `tepui/${pod}`;
}

/** The pod's directory in every hierarchy, because runc also creates it in unused ones. */
export async function podDirs(pod: ContainerId): Promise<readonly string[]> {
  const mounts = parseCgroupMounts(await readFile("/proc/self/mountinfo", "latin1"));
  return mounts.map(({ path }) => join(path, podCgroup(pod)));
}

export async function createPodCgroup(
  hierarchies: readonly Hierarchy[],
  pod: ContainerId,
  limits: ContainerLimits,
): Promise<void> {
  for (const hierarchy of hierarchies) {
    await prepareParent(hierarchy, podCgroup(pod));
    const dir = join(hierarchy.mount, podCgroup(pod));
    await writeSettings(dir, settingsFor(hierarchy, limits).filter(appliesToPods));
  }
}

/** Excludes memory.oom.group, so that an OOM kill in one container does not kill the whole pod. */
export function appliesToPods({ file }: Setting): boolean {
  return file !== "memory.oom.group";
}
