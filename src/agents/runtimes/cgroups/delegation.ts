// Delegates a cgroup to a task that runs containers of its own. The task's cgroup enforces the limits and has two
// children: a leaf for the task's processes, which cgroup v2 requires, and the delegated cgroup.
import { chownSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { unlessFailed } from "../../expected-errors.ts";
import { readText } from "./cgroups.ts";
import { parseCgroupMounts } from "./mounts.ts";
import { canWrite } from "./placement.ts";

const LEAF = "executor";
const DELEGATED = "delegated";
/** The files that the kernel's documentation of delegation gives to the delegatee, and `tasks` of cgroup v1. */
const DELEGATED_FILES = [".", "cgroup.procs", "cgroup.subtree_control", "cgroup.threads", "tasks"];

/** A task's cgroup in one hierarchy. */
export interface TaskCgroup {
  /** The directory of the highest cgroup that the agent may change. */
  readonly base: string;
  readonly dir: string;
}

export interface Delegation {
  /** The delegated cgroup's path below each mount point. */
  readonly path: string;
  /** The task's cgroup in every writable hierarchy, because runc and the kubelet use all of them. */
  readonly cgroups: readonly TaskCgroup[];
  /** The cgroups of the task's own processes. */
  readonly leaves: readonly string[];
}

/**
 * @param limited the task's cgroups in the hierarchies in which the agent sets limits
 * @param path the task's cgroup, relative to the mount points
 */
export function planDelegation(limited: readonly TaskCgroup[], path: string): Delegation {
  const others = parseCgroupMounts(readText("/proc/self/mountinfo"))
    .filter((mount) => canWrite(mount.path))
    .map((mount) => ({ base: mount.path, dir: join(mount.path, path) }))
    .filter(({ dir }) => !limited.some((cgroup) => cgroup.dir === dir));
  return {
    path: join("/", path, DELEGATED),
    cgroups: [...limited, ...others],
    leaves: limited.map(({ dir }) => join(dir, LEAF)),
  };
}

/** @param owner undefined for the agent's user */
export function createDelegation(
  { cgroups, leaves }: Delegation,
  owner: { readonly uid: number; readonly gid: number } | undefined,
): void {
  for (const { base, dir } of cgroups) {
    const delegated = join(dir, DELEGATED);
    // The agent enables no controllers in a hierarchy that it does not use, such as v2 on a hybrid host.
    createPath(base, delegated, leaves.includes(join(dir, LEAF)));
    if (owner === undefined) continue;
    // On cgroup v2, moving a process needs write access to the common ancestor's cgroup.procs.
    const files = [join(dir, "cgroup.procs"), ...DELEGATED_FILES.map((name) => join(delegated, name))];
    for (const file of files.filter(existsSync)) chownSync(file, owner.uid, owner.gid);
  }
  for (const leaf of leaves) mkdirSync(leaf);
}

function createPath(base: string, dir: string, enablesControllers: boolean): void {
  let parent = base;
  for (const name of relative(base, dir).split("/")) {
    const child = join(parent, name);
    if (enablesControllers) enableAllControllers(parent);
    mkdirSync(child, { recursive: true });
    inheritCpuset(parent, child);
    parent = child;
  }
}

/** Has no effect on cgroup v1. */
function enableAllControllers(dir: string): void {
  // If one fails, the task gets the other controllers. The agent's own are enabled already.
  for (const name of readText(join(dir, "cgroup.controllers")).match(/\S+/g) ?? [])
    unlessFailed(() => writeFileSync(join(dir, "cgroup.subtree_control"), `+${name}`));
}

/** A new cpuset of cgroup v1 is empty, and accepts no process. */
function inheritCpuset(parent: string, child: string): void {
  if (!existsSync(join(child, "tasks"))) return;
  for (const file of ["cpuset.cpus", "cpuset.mems"]) {
    if (readText(join(child, file)) === "\n") writeFileSync(join(child, file), readText(join(parent, file)));
  }
}
