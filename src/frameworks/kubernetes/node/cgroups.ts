// The cgroup below which the kubelet puts pods, and the killing of a pod's processes.
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { exhaustedCgroupOf } from "../../../contract/metrics/oom-log.ts";
import { hasCode } from "../../../kernel/errors.ts";
import { HOST_POLL_MS } from "./limits.ts";
import { run } from "./run.ts";

const MOUNT = "/sys/fs/cgroup";
/** On cgroup v2, the sibling of the cgroup of the node's programs. */
const PODS_CGROUP = "/pods";
/** Guaranteed pods are directly below `kubepods`. */
const QOS_CGROUPS = ["", "burstable", "besteffort"];

export interface NodeCgroup {
  readonly version: 1 | 2;
  /** The kubelet's `cgroupRoot`. It has only pods, and unlike with `kubepods`, the kubelet leaves its limits alone. */
  readonly root: string;
  /** Its directories in the hierarchies of the pids and the memory controller. */
  readonly pidsDirectory: string;
  readonly memoryDirectory: string;
}

/**
 * On cgroup v2, the kubelet demands every controller of the root cgroup, and enables them in all ancestors of its own. So
 * the executor has started in a cgroup namespace, and here mounts the delegated cgroup as the root.
 */
export async function prepareCgroup(delegated: string): Promise<NodeCgroup> {
  if (!existsSync(join(MOUNT, "cgroup.controllers"))) {
    const directoryIn = (hierarchy: string) => join(MOUNT, hierarchy, delegated);
    return {
      version: 1,
      root: delegated,
      pidsDirectory: directoryIn("pids"),
      memoryDirectory: directoryIn("memory"),
    };
  }
  await run("umount", "--no-mtab", "--lazy", MOUNT);
  await run("mount", "--no-mtab", "--types", "cgroup2", "cgroup2", MOUNT);
  // A cgroup that enables controllers for its children cannot contain processes.
  await mkdir(join(MOUNT, "system"));
  for (const pid of await pidsIn(MOUNT)) await writeFile(join(MOUNT, "system/cgroup.procs"), String(pid));
  const controllers = await readFile(join(MOUNT, "cgroup.controllers"), "utf8");
  const pods = join(MOUNT, PODS_CGROUP);
  await mkdir(pods);
  for (const directory of [MOUNT, pods])
    await writeFile(join(directory, "cgroup.subtree_control"), controllers.replaceAll(/\S+/g, "+$&"));
  return { version: 2, root: PODS_CGROUP, pidsDirectory: pods, memoryDirectory: pods };
}

/** The directories in one hierarchy where the kubelet may put the pod. */
export function podCgroups(root: string, uid: string): readonly string[] {
  return QOS_CGROUPS.map((qos) => join(root, "kubepods", qos, `pod${uid}`));
}

/** Whether the kernel killed the pod at a limit that it shares with others. Kubernetes reports every kill as OOMKilled. */
export function wasKilledBelowLimit(uid: string): boolean {
  return exhaustedCgroupOf(`/pod${uid}`)?.includes(`/pod${uid}`) === false;
}

/** Needs neither the API server nor the kubelet. With `pids.max` at 0, the kubelet cannot restart the containers. */
export async function killPodProcesses({ pidsDirectory }: NodeCgroup, uid: string): Promise<void> {
  for (const directory of podCgroups(pidsDirectory, uid)) {
    await writeFile(join(directory, "pids.max"), "0", { flag: "r+" }).catch(ignoreRemoved);
    for (let pids = await pidsBelow(directory); pids.length > 0; pids = await pidsBelow(directory)) {
      for (const pid of pids) kill(pid);
      await sleep(HOST_POLL_MS);
    }
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    if (!hasCode(error, "ESRCH")) throw error;
  }
}

async function pidsBelow(directory: string): Promise<readonly number[]> {
  const entries = (await readdir(directory, { withFileTypes: true }).catch(ignoreRemoved)) ?? [];
  const children = entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(directory, name));
  return (await Promise.all([pidsIn(directory), ...children.map(pidsBelow)])).flat();
}

/** Skips processes outside this PID namespace, which are listed as 0. */
async function pidsIn(directory: string): Promise<readonly number[]> {
  const text = (await readFile(join(directory, "cgroup.procs"), "utf8").catch(ignoreRemoved)) ?? "";
  return text
    .split("\n")
    .map(Number)
    .filter((pid) => pid > 0);
}

function ignoreRemoved(error: unknown): undefined {
  if (!hasCode(error, "ENOENT", "ENODEV")) throw error;
}
