// Checks a container of a namespace that binds its members to Unix users. It must run as one of those users, and have no
// way to become another.
import { hasUnixUsers, unavailableWithUnixUsers } from "../../access/unix-users.ts";
import { DEFAULT_CAPABILITIES } from "../container-options/capabilities.ts";
import type { Mount } from "../container-options/types.ts";
import type { Workload } from "./check-container.ts";
import type { NamespacePolicy } from "./violation.ts";

/** Returns the message of the violation, or null. */
export function checkUnixUser({ name, policy }: NamespacePolicy, workload: Workload): string | null {
  if (!hasUnixUsers(policy)) return null;
  const feature = policy.unixUsers?.some(({ user }) => user === workload.user)
    ? forbiddenOption(workload)
    : "tasks that run as any other user, or that select a group. Set the task's user to a bound one";
  return feature === undefined ? null : unavailableWithUnixUsers(name, feature);
}

function forbiddenOption({ linux = {}, mounts = [] }: Workload): string | undefined {
  const { bounding = [], effective = [] } = linux.capabilities ?? {};
  if (linux.privileged === true) return "privileged containers";
  if (linux.mayGainPrivileges === true) return "setuid programs (no-new-privileges=false)";
  if ((linux.groups ?? []).length > 0) return "additional groups";
  if (effective.length > 0 || bounding.some((each) => !DEFAULT_CAPABILITIES.includes(each)))
    return "added capabilities";
  return mounts.map(forbiddenMount).find(Boolean);
}

/** The agent mounts storage as root, and would pass through directories that the user cannot enter. */
function forbiddenMount(mount: Mount): string | undefined {
  if (mount.kind === "docker-socket") return "Docker's socket";
  return mount.kind === "storage" && mount.storage.type !== "tmpfs"
    ? "volumes on shared storage. Mount the share on the agents, and use its host path"
    : undefined;
}
