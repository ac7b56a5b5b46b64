// The policy checks that depend on this machine: symlinks, user ids and download addresses. Each throws an Error with
// the violation's message.

import { BlockList, isIPv6 } from "node:net";
import { dirname } from "node:path";
import { unavailableWithUnixUsers } from "../../access/unix-users.ts";
import { checkRoot } from "../../contract/workload-policy/check-container.ts";
import { isWithinAny } from "../../contract/workload-policy/host-paths.ts";
import { type Denial, violation } from "../../contract/workload-policy/violation.ts";
import type { LaunchPolicy } from "../runtime.ts";
import {
  type PathOptions,
  resolvePath,
  type UsePath,
  withResolvedPath,
  withSandbox,
} from "../sandboxes/untrusted-path.ts";
import { UnresponsiveShare } from "../shares/probes.ts";
import { followTrustedLinks, hostWritersOf, resolveListed } from "./listed-directories.ts";

function deny({ namespace }: LaunchPolicy, denial: Denial): never {
  throw new Error(violation(namespace.name, denial).message);
}

/** Refuses a launch early if a symlink leads out of the allowed directories. Use the paths through `withHostPath`. */
export async function assertHostPaths(
  launch: LaunchPolicy | undefined,
  paths: readonly string[] = launch?.hostPaths ?? [],
): Promise<void> {
  if (launch !== undefined) for (const path of paths) await resolveAllowed(launch, path);
}

/**
 * The directories of host-mounts, without the operator's symlinks. One whose share does not respond is omitted.
 * @throws UnresponsiveShare if that directory contains `wanted`
 */
export async function allowedDirectories(
  { namespace, hostWriters }: LaunchPolicy,
  wanted: string,
): Promise<readonly string[]> {
  const writers = hostWriters ?? hostWritersOf([namespace.policy]);
  const resolve = (path: string) =>
    resolveListed(path, writers).catch((error: unknown) => {
      if (error instanceof UnresponsiveShare && !isWithinAny([path], wanted)) return [];
      throw error;
    });
  return (await Promise.all(namespace.policy.hostMounts.map(resolve))).flat();
}

async function resolveAllowed(launch: LaunchPolicy, path: string): Promise<string> {
  const resolved = await resolvePath(path);
  // A parent of a resolved path has no symlinks, so the usual case touches none of the other directories.
  if (resolved !== null && isWithinAny(launch.namespace.policy.hostMounts, resolved)) return resolved;
  if (resolved !== null && isWithinAny(await allowedDirectories(launch, path), resolved)) return resolved;
  // The message omits the link's target, which the user may not be allowed to know.
  const what = `the host path '${path}', which has a symlink out of the allowed directories`;
  deny(launch, { rule: "host-mounts", what, value: "DIRECTORY" });
}

/** Returns the path without symlinks, or null if it is safe to use by its name. */
export async function resolveHostPath(
  launch: LaunchPolicy | undefined,
  path: string,
): Promise<string | null> {
  if (launch === undefined) return null;
  const { boundUser, namespace } = launch;
  if (boundUser === undefined && isWithinAny(namespace.policy.hostMounts, "/")) return null;
  const resolved = await resolveAllowed(launch, path);
  // Even within the allowed directories, a user's symlink could lead into a colleague's private directory.
  if (
    boundUser !== undefined &&
    resolved !== (await followTrustedLinks(path, { directories: [], hasUsers: true }))
  )
    throw new Error(
      unavailableWithUnixUsers(namespace.name, `the host path '${path}', which has a user's symlink`),
    );
  return resolved === path && dirname(path) === "/" ? null : resolved;
}

/** `use` gets the very file that was checked against the policy, or the path itself if it needs no check. */
export async function withHostPath<T>(
  launch: LaunchPolicy | undefined,
  path: string,
  use: UsePath<T>,
  options?: PathOptions,
): Promise<T> {
  const resolved = await resolveHostPath(launch, path);
  return await (resolved === null ? use(path) : withResolvedPath(resolved, use, options));
}

/** A mount's source is a host path, a sandbox, or a volume's directory, which no task can replace. */
export function withMountSource<T>(
  launch: LaunchPolicy | undefined,
  path: string,
  use: UsePath<T>,
  options?: PathOptions,
): Promise<T> {
  return launch?.hostPaths.includes(path)
    ? withHostPath(launch, path, use, options)
    : withSandbox(path, use, options);
}

/** Checks the ids that a process is about to get. On the host, the group root counts as root too. */
export function assertUser(
  launch: LaunchPolicy | undefined,
  { uid, gid }: { readonly uid: number; readonly gid: number },
  hasImage: boolean,
): void {
  if (launch?.boundUser !== undefined && uid === 0)
    throw new Error(`The bound user ${launch.boundUser} has the user id 0 on this agent`);
  if (launch === undefined || (uid !== 0 && (hasImage || gid !== 0))) return;
  const denial = checkRoot(launch.namespace.policy, hasImage);
  if (denial !== null) deny(launch, denial);
}

/** Loopback and link-local addresses, which include the clouds' metadata services, and Amazon's IPv6 one. */
const HOST_RANGES = [
  ...["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16"],
  ...["::/127", "fe80::/10", "fd00:ec2::/32"],
];

/** The fetcher downloads from the host's network, which reaches addresses that the task's own network does not. */
export function addressCheck(launch: LaunchPolicy | undefined): ((address: string) => void) | undefined {
  if (launch === undefined || launch.namespace.policy.hostNetwork) return undefined;
  const familyOf = (address: string) => (isIPv6(address) ? "ipv6" : "ipv4");
  const denied = new BlockList();
  for (const range of [...HOST_RANGES, ...launch.clusterRanges]) {
    const [address = "", bits] = range.split("/");
    denied.addSubnet(address, Number(bits), familyOf(address));
  }
  return (address) => {
    if (!denied.check(address, familyOf(address))) return;
    deny(launch, { rule: "host-network", what: `downloading from the address ${address}` });
  };
}
