// Classifies each Linux option of a container under the rule that governs it.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import { DEFAULT_CAPABILITIES, parseCapability } from "../container-options/capabilities.ts";
import {
  type Capabilities,
  type LinuxOptions,
  type ResourceLimit,
  USER_NAMESPACES_PROFILE,
} from "../container-options/types.ts";
import type { Denial } from "./violation.ts";

type Check = (linux: LinuxOptions, policy: WorkloadPolicy, hasHostNetwork: boolean) => Denial | null;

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
  capabilities: ({ capabilities }, policy) => (capabilities ? checkCapabilities(capabilities, policy) : null),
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
): Denial | null {
  for (const check of Object.values(CHECKS)) {
    const denial = check?.(linux, policy, hasHostNetwork) ?? null;
    if (denial !== null) return denial;
  }
  return null;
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

function checkCapabilities(
  { bounding, effective, isAll }: Capabilities,
  policy: WorkloadPolicy,
): Denial | null {
  // Any user has the effective capabilities, and this one lets it become root.
  if (policy.root === "none" && effective?.includes("CAP_SETUID") === true) {
    return { rule: "root", what: "the effective capability SETUID", value: "containers" };
  }
  const allowed = policy.capabilities.map(parseCapability);
  if (allowed.includes("ALL")) return null;
  const added = bounding.find((name) => !DEFAULT_CAPABILITIES.includes(name) && !allowed.includes(name));
  if (added === undefined) return null;
  const name = isAll === true ? "ALL" : added.replace(/^CAP_/, "");
  return { rule: "capabilities", what: `adding the capability ${name}`, value: name };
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
