// Classifies each Linux option of a container under the rule that governs it.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import { DEFAULT_CAPABILITIES, parseCapability } from "../container-options/capabilities.ts";
import {
  type Capabilities,
  type LinuxOptions,
  type ResourceLimit,
  USER_NAMESPACES_PROFILE,
} from "../container-options/types.ts";
import { allDenials, type Denial } from "./violation.ts";

type Check = (
  linux: LinuxOptions,
  policy: WorkloadPolicy,
  hasHostNetwork: boolean,
) => Denial | null | readonly Denial[];

/** The option affects only the container itself. */
const HARMLESS = null;

/** A new option does not compile until it has an entry here. */
const CHECKS: Readonly<Record<keyof LinuxOptions, Check | typeof HARMLESS>> = {
  privileged: ({ privileged }, policy) => needsPrivileged(policy, privileged, "privileged containers"),
  sharesPids: ({ sharesPids }, policy) => needsPrivileged(policy, sharesPids, "the host's PID namespace"),
  sharesIpc: ({ sharesIpc }, policy) => needsPrivileged(policy, sharesIpc, "the host's IPC namespace"),
  // A named profile may be weaker than the agent's default.
  seccomp: ({ seccomp }, policy) =>
    seccomp === USER_NAMESPACES_PROFILE
      ? checkUserNamespaces(policy)
      : needsPrivileged(policy, seccomp !== undefined, `the seccomp profile '${seccomp}'`),
  sysctls: ({ sysctls = {} }, policy, hasHostNetwork) => {
    const name = Object.keys(sysctls).find((each) => !isNamespacedSysctl(each, hasHostNetwork));
    return needsPrivileged(policy, name !== undefined, `the sysctl '${name}'`);
  },
  rlimits: ({ rlimits = [] }, policy) => {
    const limit = rlimits.find(raisesPriority);
    return needsPrivileged(policy, limit !== undefined, `raising ${limit?.type}`);
  },
  // A setuid program would make the user root.
  mayGainPrivileges: ({ mayGainPrivileges }, { root }) =>
    mayGainPrivileges === true && root === "none"
      ? { rule: "root", what: "no-new-privileges=false", value: "containers" }
      : null,
  capabilities: ({ capabilities }, policy) =>
    capabilities ? allDenials(checkSetuid(capabilities, policy), checkAdded(capabilities, policy)) : null,
  devices: ({ devices }, policy) => needsDevices(policy, devices?.[0]?.source),
  cdiDevices: ({ cdiDevices }, policy) => needsDevices(policy, cdiDevices?.[0]),
  hostname: HARMLESS,
  podIpc: HARMLESS,
  shmBytes: HARMLESS,
  hasReadOnlyRoot: HARMLESS,
  hasInit: HARMLESS,
  isBare: HARMLESS,
  groups: HARMLESS,
  hosts: HARMLESS,
  dns: HARMLESS,
};

export function checkLinuxOptions(
  linux: LinuxOptions,
  policy: WorkloadPolicy,
  hasHostNetwork: boolean,
): readonly Denial[] {
  return Object.values(CHECKS).flatMap((check) => check?.(linux, policy, hasHostNetwork) ?? []);
}

export function needsPrivileged(
  policy: WorkloadPolicy,
  isRequested: boolean | undefined,
  what: string,
): Denial | null {
  return isRequested === true && !policy.privileged ? { rule: "privileged", what } : null;
}

function checkUserNamespaces({ userNamespaces, privileged }: WorkloadPolicy): Denial | null {
  return userNamespaces === true || privileged
    ? null
    : { rule: "user-namespaces", what: "containers that create user namespaces, as image builds do" };
}

function needsDevices(policy: WorkloadPolicy, device: string | undefined): Denial | null {
  return device === undefined || policy.devices ? null : { rule: "devices", what: `the device '${device}'` };
}

/** Any user has the effective capabilities, and this one lets it become root. */
function checkSetuid({ effective }: Capabilities, { root }: WorkloadPolicy): Denial | null {
  return root === "none" && effective?.includes("CAP_SETUID") === true
    ? { rule: "root", what: "the effective capability SETUID", value: "containers" }
    : null;
}

function checkAdded({ bounding, isAll }: Capabilities, policy: WorkloadPolicy): readonly Denial[] {
  const allowed = policy.capabilities.map(parseCapability);
  if (allowed.includes("ALL")) return [];
  const added = bounding.filter((name) => !DEFAULT_CAPABILITIES.includes(name) && !allowed.includes(name));
  const names = isAll === true && added.length > 0 ? ["ALL"] : added.map((name) => name.replace(/^CAP_/, ""));
  return names.map((name) => ({ rule: "capabilities", what: `adding the capability ${name}`, value: name }));
}

/** The sysctls that belong to the container's IPC namespace: ipc_namespaces(7). */
const IPC_SYSCTL = /^(?:kernel\.(?:shm(?:all|max|mni|_rmid_forced)|msg(?:max|mnb|mni)|sem)|fs\.mqueue\.\w+)$/;

function isNamespacedSysctl(name: string, hasHostNetwork: boolean): boolean {
  const dotted = name.replaceAll("/", ".");
  return IPC_SYSCTL.test(dotted) || (!hasHostNetwork && /^net(?:\.[\w-]+)+$/.test(dotted));
}

/** Real-time scheduling would starve the other tasks of the machine, whatever their CPU shares. */
function raisesPriority({ type, hard }: ResourceLimit): boolean {
  return type === "RLIMIT_RTPRIO" && hard !== "0";
}
