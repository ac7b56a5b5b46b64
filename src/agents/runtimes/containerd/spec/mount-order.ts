// runc creates missing mount points as root, also those that no task requests, such as /etc/hosts. If the host's
// directories are not mounted yet, no symlink can lead it there. That matters only for a container that may not be root.

import { realpath, stat } from "node:fs/promises";
import { resolve } from "node:path";
import type { Mount } from "../../../../contract/container-options/types.ts";
import { isWithinAny } from "../../../../contract/workload-policy/host-paths.ts";
import { violation } from "../../../../contract/workload-policy/violation.ts";
import type { ContainerSpec, LaunchPolicy } from "../../../runtime.ts";
import { readMountPoints } from "../../mount-points.ts";
import { type OciMount, pathInContainer } from "./mounts.ts";

/** Returns the destinations to mount after all others. Rejects if runc could still create a file on the host. */
export async function mountedLast(spec: ContainerSpec, all: readonly OciMount[]): Promise<readonly string[]> {
  const { policy, mounts = [] } = spec;
  const targetsOf = (isSelected: (mount: Mount) => boolean) =>
    mounts.filter(isSelected).map(({ target }) => pathInContainer(spec, target));
  // `admitBoundUser` has refused all mount points inside these.
  if (policy?.boundUser !== undefined) return targetsOf(({ kind }) => kind === "host");
  if (policy?.namespace.policy.root !== "none" || policy.namespace.policy.privileged) return [];
  const targets = targetsOf((mount) => isOfHost(mount, policy));
  const directories: string[] = [];
  for (const mount of all)
    if (targets.includes(mount.destination) && !(await isFile(mount)) && (await isWritable(mount)))
      directories.push(resolve(mount.destination));
  const last = all.filter(({ destination }) => isWithinAny(directories, resolve(destination)));
  // A directory is no gain, because the rule host-mounts lets a task create the missing source of a mount.
  for (const mount of last) if (await isFile(mount)) throw fileRefusal(policy, mount);
  return last.map(({ destination }) => destination);
}

function isOfHost(mount: Mount, { hostPaths }: LaunchPolicy): boolean {
  if (mount.kind === "host") return hostPaths.includes(mount.source);
  if (mount.kind === "sandbox") return hostPaths.includes(mount.sandbox);
  return mount.kind === "storage" && mount.storage.type === "bind";
}

/** With an older kernel or runc, the file systems below a read-only mount stay writable. */
async function isWritable({ source, options }: OciMount): Promise<boolean> {
  if (!options.includes("ro")) return true;
  const dir = await realpath(source).catch(() => source);
  const points = await readMountPoints();
  return [...points].some((point) => point !== dir && isWithinAny([dir], point));
}

/** A launch that only creates its layer has not mounted its storage. */
async function isFile({ type, source }: OciMount): Promise<boolean> {
  return type === "bind" && (await stat(source).catch(() => undefined))?.isDirectory() === false;
}

function fileRefusal({ namespace }: LaunchPolicy, { destination }: OciMount): Error {
  const what = `mounting the file '${destination}' inside a writable host mount, where root creates its mount point`;
  const remedy = "Mount the file elsewhere";
  return new Error(violation(namespace.name, { rule: "root", what, value: "containers", remedy }).message);
}
