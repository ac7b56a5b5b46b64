// Updates the cgroup limits of a running container in either runtime.
import { access, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { ContainerLimits } from "../../runtime.ts";
import { detectHierarchies } from "./cgroups.ts";
import { appliesToPods, podCgroup } from "./pods.ts";
import { updateSettingsFor } from "./settings.ts";
import { cgroupsOf } from "./statistics.ts";

/**
 * Rejects if the kernel rejects a limit. A no-op for a container without its own cgroups.
 * @param pid any of the container's processes; 0 for a pod
 */
export async function resizeContainer(id: ContainerId, pid: number, limits: ContainerLimits): Promise<void> {
  const cgroups = pid === 0 ? null : await cgroupsOf(id, pid);
  for (const hierarchy of await detectHierarchies()) {
    const dir =
      cgroups === null
        ? join(hierarchy.mount, podCgroup(id))
        : cgroups.get(hierarchy.version === 2 ? "" : (hierarchy.controllers[0] ?? ""));
    if (dir === undefined || !(await exists(dir))) continue;
    const changes = updateSettingsFor(hierarchy, limits);
    const settings = cgroups === null ? changes.filter(appliesToPods) : changes;
    const write = ({ file, value }: (typeof settings)[number]) =>
      writeFile(join(dir, file), value, { flag: "r+" });
    // cgroup v1 requires the memory+swap limit to be raised first and lowered last. Writing twice handles both cases.
    for (const setting of settings) await write(setting).catch(() => undefined);
    for (const setting of settings) {
      const isWritten = !setting.optional || (await exists(join(dir, setting.file)));
      if (isWritten) await write(setting);
    }
  }
}

function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
