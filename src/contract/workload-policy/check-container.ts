// Checks one container against a workload policy. The master passes what it parsed from a task, and the agent passes
// the spec that it is about to launch.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { NetworkSpec } from "../container-options/network-types.ts";
import type { LinuxOptions, Mount, Storage } from "../container-options/types.ts";
import { localPath } from "../container-options/uris.ts";
import type { CommandInfoURI } from "../types.ts";
import { checkHostPath } from "./host-paths.ts";
import { checkImage } from "./images.ts";
import { checkLinuxOptions, needsPrivileged } from "./linux-options.ts";
import { allDenials, type Denial } from "./violation.ts";

export interface Workload {
  /** Undefined for a plain process. */
  readonly image?: string | undefined;
  /** Undefined for the image's user or the agent's, which only the agent can check. */
  readonly user?: string | undefined;
  /** Undefined for the host network. */
  readonly network?: NetworkSpec | undefined;
  readonly mounts?: readonly Mount[];
  readonly linux?: LinuxOptions;
}

export function checkContainer(policy: WorkloadPolicy, workload: Workload): readonly Denial[] {
  const { image, user, network, mounts = [], linux = {} } = workload;
  return allDenials(
    image === undefined ? checkPlainProcess(policy) : checkImage(policy, image),
    // A plain process already shares the host's namespaces and devices, but the agent sets its rlimits as root.
    checkLinuxOptions(
      image === undefined ? { rlimits: linux.rlimits ?? [] } : linux,
      policy,
      network === undefined,
    ),
    checkMounts(policy, mounts),
    isRoot(user) || (image === undefined && namesGroup(user)) ? checkRoot(policy, image !== undefined) : null,
    network === undefined && !policy.hostNetwork ? HOST_NETWORK : null,
  );
}

const HOST_NETWORK: Denial = {
  rule: "host-network",
  what: "the host network",
  remedy: "Give the task a network",
};

const DOCKER_SOCKET: Denial = { rule: "docker-socket", what: "mounting Docker's socket" };

function checkPlainProcess({ plainProcesses }: WorkloadPolicy): Denial | null {
  return plainProcesses
    ? null
    : { rule: "plain-processes", what: "tasks without an image", remedy: "Give the task an image" };
}

/** Matches `root`, `0`, `00` and `0:1000`. Only the agent can tell whether another name has the id 0. */
function isRoot(user: string | undefined): boolean {
  return user !== undefined && /^(?:root|0+)(?::|$)/.test(user.trim());
}

/** A group of the host, such as `disk` or `docker`, can be as powerful as root. */
function namesGroup(user: string | undefined): boolean {
  return user?.includes(":") === true;
}

/** Checks a process that runs as user id 0. */
export function checkRoot({ root }: WorkloadPolicy, hasImage: boolean): Denial | null {
  if (root === "all" || (root === "containers" && hasImage)) return null;
  const denial = { rule: "root", remedy: "Set another user" } as const;
  return hasImage
    ? { ...denial, what: "containers that run as root", value: "containers" }
    : { ...denial, what: "plain processes that run as root", value: "all" };
}

export function checkMounts(policy: WorkloadPolicy, mounts: readonly Mount[]): readonly Denial[] {
  return checkEach(mounts, (mount) => {
    if (mount.kind === "image") return checkImage(policy, mount.image);
    if (mount.kind === "storage") return checkStorage(policy, mount.storage);
    if (mount.kind === "docker-socket") return policy.dockerSocket === true ? null : DOCKER_SOCKET;
    if (mount.kind !== "host") return null;
    return allDenials(
      checkHostPath(policy, "mounting the host path", mount.source),
      needsPrivileged(policy, mount.propagation === "shared", "mount propagation to the host"),
    );
  });
}

/** A server is allowed as a whole, because it follows symlinks in the path of a mount. */
function checkStorage(policy: WorkloadPolicy, { type, device, server }: Storage): Denial | null {
  if (type === "bind") return checkHostPath(policy, "mounting the host path", device);
  const value = type === "tmpfs" ? type : server;
  if (value === undefined) return needsPrivileged(policy, true, `volumes of the type '${type}'`);
  const { sharedStorage = [] } = policy;
  // The name of a server must not match the entry for tmpfs.
  if (sharedStorage.includes("*") || (sharedStorage.includes(value) && server !== "tmpfs")) return null;
  const what = server === undefined ? "tmpfs volumes" : `mounting shares of the server '${server}'`;
  return { rule: "shared-storage", what, value };
}

export function checkUris(policy: WorkloadPolicy, uris: readonly CommandInfoURI[] = []): readonly Denial[] {
  return checkEach(uris, ({ value }) => {
    const path = localPath(value);
    return path === undefined ? null : checkHostPath(policy, "fetching the host path", path);
  });
}

export function checkEach<T>(
  items: readonly T[],
  check: (item: T) => Denial | null | readonly Denial[],
): readonly Denial[] {
  return items.flatMap((item) => check(item) ?? []);
}
