// The cgroup paths of an agent's containerd containers.
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import { detectHierarchies } from "../cgroups/cgroups.ts";
import type { Hierarchy } from "../cgroups/mounts.ts";
import { podCgroup } from "../cgroups/pods.ts";

/**
 * Distinguishes this agent from others on the host.
 * @param directory absolute path of the runtime's state directory
 */
export function agentKeyOf(directory: string): string {
  return createHash("sha256").update(directory).digest("hex").slice(0, 12);
}

/** Relative to the hierarchy root, without a leading slash. */
export function cgroupParent(directory: string): string {
  return `tepui/${agentKeyOf(directory)}`;
}

export async function memoryHierarchy(): Promise<Hierarchy | undefined> {
  return (await detectHierarchies()).find(({ controllers }) => controllers.includes("memory"));
}

/** @param pod the container's pod, if any */
export function containerCgroup(
  { mount }: Hierarchy,
  directory: string,
  id: string,
  pod: ContainerId | undefined,
): string {
  return join(mount, pod === undefined ? cgroupParent(directory) : podCgroup(pod), id);
}
