// A container whose namespace binds its members to Unix users. The runtime mounts host paths and enters the working
// directory as root, so none of these paths may lead through a directory that the user could not enter. The rules
// depend only on what the user cannot change, because a symlink could be replaced after the check.
import { realpath, stat } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { unavailableWithUnixUsers } from "../../../../access/unix-users.ts";
import { capabilitiesOf } from "../../../../contract/container-options/capabilities.ts";
import type { LinuxOptions } from "../../../../contract/container-options/types.ts";
import { type ContainerSpec, RuntimeFailure } from "../../../runtime.ts";
import { findHostUser, type HostUser } from "../../host-users.ts";
import type { Mount } from "../client/methods.ts";
import { resolveInImage } from "./image-paths.ts";
import { pathInContainer } from "./mounts.ts";

/** A program with file capabilities keeps them at the container's start, even with no_new_privs. */
const HARMLESS_CAPABILITIES: readonly string[] = ["CAP_NET_BIND_SERVICE", "CAP_NET_RAW"];
const WRITABLE_BY_OTHERS = 0o022;
const SEARCHABLE_BY_ALL = 0o001;

export function linuxOptionsOf({ linux = {}, policy }: ContainerSpec): LinuxOptions {
  if (policy?.boundUser === undefined) return linux;
  const bounding = capabilitiesOf(linux).filter((name) => HARMLESS_CAPABILITIES.includes(name));
  return { ...linux, capabilities: { bounding } };
}

/**
 * Returns the account of the container's bound user, if it has one. Rejects if the container could act as another.
 * @param root the mounts of the container's root file system
 */
export async function admitBoundUser(
  spec: ContainerSpec,
  root: readonly Mount[],
  workingDir: string,
): Promise<HostUser | undefined> {
  if (spec.policy?.boundUser === undefined) return undefined;
  const { boundUser, namespace, hostPaths } = spec.policy;
  const refusals = await Promise.all([
    ...hostPaths.map((path) => checkSource(path, namespace.policy.hostMounts)),
    spec.mounts?.some(({ kind }) => kind === "host") && checkTargets(spec, root, workingDir),
  ]);
  const refusal = refusals.find(Boolean);
  if (refusal) throw new Error(unavailableWithUnixUsers(namespace.name, refusal));
  const account = await findHostUser(boundUser);
  if (account === undefined)
    throw new RuntimeFailure("unknown-user", `this agent has no user "${boundUser}"`);
  return account;
}

async function checkSource(given: string, allowed: readonly string[]): Promise<string | undefined> {
  if (given.split("/").includes("..")) return "host paths with '..'";
  const path = resolve(given);
  if (allowed.includes(path)) return undefined;
  const real = await realpath(path).catch(() => undefined);
  for (const parent of [...parentsOf(path, allowed), ...parentsOf(real ?? path, allowed)]) {
    const stats = await stat(parent).catch(() => undefined);
    if (stats === undefined) break;
    if (stats.uid !== 0 || (stats.mode & (WRITABLE_BY_OTHERS | SEARCHABLE_BY_ALL)) !== SEARCHABLE_BY_ALL)
      return `host paths inside '${parent}', which is private or can be changed by users. Mount '${parent}' instead`;
  }
  return real === undefined ? `creating the host path '${path}'` : undefined;
}

/** Outermost first, starting at the directory that the policy lists. */
function parentsOf(path: string, allowed: readonly string[]): readonly string[] {
  return path === "/" || allowed.includes(path) ? [] : [...parentsOf(dirname(path), allowed), dirname(path)];
}

async function checkTargets(
  spec: ContainerSpec,
  root: readonly Mount[],
  workingDir: string,
): Promise<string | undefined> {
  const targets = [...(spec.mounts ?? []), ...(spec.volumes ?? [])].map(({ target }) =>
    pathInContainer(spec, target),
  );
  const mountPoints = [...targets, spec.sandboxMount, "/proc", "/dev"].filter((path) => path !== "/dev/shm");
  for (const path of [workingDir, ...mountPoints]) {
    const steps = await resolveInImage(root, path, false);
    const outer = mountPoints.find((point) => resolve("/", path).startsWith(join(resolve(point), "/")));
    const isIndirect =
      path.split("/").includes("..") || steps.some(({ entry }) => entry?.stats.isSymbolicLink());
    if (outer === undefined && !isIndirect) continue;
    const place = outer === undefined ? "behind a symlink or '..'" : `inside the mount '${outer}'`;
    return path === workingDir
      ? `a host mount together with a working directory ${place}. Change to '${path}' in the command instead`
      : `a host mount together with the mount point '${path}', which is ${place}`;
  }
  return undefined;
}
