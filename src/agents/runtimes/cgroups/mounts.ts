// Finds the mount points of the cgroup controllers. A host may use cgroup v1 (one hierarchy per controller), v2 (the
// unified hierarchy) or both, so each controller is looked up separately.
import { join, relative } from "node:path";
import { unescapeOctal } from "../mount-points.ts";

export type Controller = "cpu" | "memory" | "pids";
export const CONTROLLERS: readonly Controller[] = ["cpu", "memory", "pids"];

export interface Hierarchy {
  readonly version: 1 | 2;
  /** The mount point. */
  readonly mount: string;
  readonly controllers: readonly Controller[];
}

/**
 * Returns the hierarchies that have the cpu, memory or pids controller.
 * @param mountinfo contents of /proc/self/mountinfo
 * @param unifiedControllers returns the contents of cgroup.controllers for a v2 mount
 */
export function findHierarchies(
  mountinfo: string,
  unifiedControllers: (mount: string) => string,
): readonly Hierarchy[] {
  const found: Hierarchy[] = [];
  for (const mount of parseCgroupMounts(mountinfo)) {
    const names = mount.type === "cgroup" ? mount.options : unifiedControllers(mount.path).trim().split(" ");
    const taken = found.flatMap((hierarchy) => hierarchy.controllers);
    const controllers = CONTROLLERS.filter((name) => names.includes(name) && !taken.includes(name));
    if (controllers.length === 0) continue;
    found.push({ version: mount.type === "cgroup" ? 1 : 2, mount: mount.path, controllers });
  }
  return found;
}

export interface CgroupMount {
  readonly type: "cgroup" | "cgroup2";
  readonly path: string;
  /** The cgroup at the mount point. In a container, it may not be the root of the hierarchy. */
  readonly root: string;
  readonly options: readonly string[];
}

/** Parses the cgroup mounts in proc_pid_mountinfo(5) format: `… root path options … - type source superoptions`. */
export function parseCgroupMounts(mountinfo: string): CgroupMount[] {
  // Filter before splitting, because every container adds a long line.
  const lines = mountinfo.split("\n").filter((line) => line.includes(" - cgroup"));
  return lines.flatMap((line) => {
    const [left = "", right = ""] = line.split(" - ", 2);
    const [type, , options = ""] = right.split(" ");
    const [, , , root = "/", path] = left.split(" ");
    if (path === undefined || (type !== "cgroup" && type !== "cgroup2")) return [];
    return [{ type, path: unescapeOctal(path), root: unescapeOctal(root), options: options.split(",") }];
  });
}

/**
 * Returns a process's cgroup directory by controller. The key "" is the v2 cgroup. Omits cgroups that no mount shows.
 * @param text contents of /proc/<pid>/cgroup
 */
export function parseMembership(text: string, mounts: readonly CgroupMount[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  for (const line of text.split("\n")) {
    const [, controllers = "", ...rest] = line.split(":");
    const path = rest.join(":");
    // A path that starts with "/.." is outside this process's cgroup namespace.
    if (path === "" || path.startsWith("/..")) continue;
    for (const controller of controllers.split(",")) {
      const mount = mounts.find(({ type, options }) =>
        controller === "" ? type === "cgroup2" : type === "cgroup" && options.includes(controller),
      );
      if (mount === undefined) continue;
      const below = relative(mount.root, path);
      if (!below.startsWith("..")) found.set(controller, join(mount.path, below));
    }
  }
  return found;
}
