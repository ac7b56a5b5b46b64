// The cgroup paths of an agent's containerd containers.

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import { agentKeyOf, podDir } from "../cgroups/agent-cgroups.ts";
import { type Parents, topLevelDir } from "../cgroups/namespace-cgroups.ts";
import { TEPUI_CGROUP } from "../cgroups/placement.ts";

/**
 * The parent that earlier releases gave to containers, relative to the hierarchy root.
 * @param directory absolute path of the runtime's state directory
 */
export function legacyParent(directory: string): string {
  return join(TEPUI_CGROUP, agentKeyOf(directory));
}

/**
 * The directory of a container's cgroup. A container that survived an upgrade remains below its old parent.
 * @param pod the container's pod, if any
 */
export function containerCgroup(
  subtree: Parents,
  directory: string,
  id: string,
  pod: ContainerId | undefined,
): string {
  if (pod !== undefined) return join(podDir(subtree, pod), id);
  const legacy = join(subtree.mount, legacyParent(directory), id);
  return existsSync(legacy) ? legacy : topLevelDir(subtree, id);
}
